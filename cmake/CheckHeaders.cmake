# Compiles alone every header that the build does not compile alone: run by CTest as lint.headers.
#
#   cmake -DROOT=<top of the tree> -DCC=<C compiler> -DGENERATED=<dir> -DMPI_HEADERS=<dir>
#         -P CheckHeaders.cmake
cmake_minimum_required(VERSION 3.25)

# Sets `built` if the header's own C file begins with it, so that the build has shown the same. That file may
# be compiled with MPI's headers, so this proves nothing for a header that needs them.
function(find_if_built header)
  string(REGEX REPLACE "h$" "c" source "${ROOT}/${header}")
  set(first "")
  if(EXISTS "${source}")
    file(STRINGS "${source}" first REGEX "^#" LIMIT_COUNT 1)
  endif()
  file(STRINGS "${ROOT}/${header}" mpi REGEX "^#.*(mpi|_mpi_impl)\\.h")
  set(built FALSE PARENT_SCOPE)
  if(first STREQUAL "#include \"${header}\"" AND NOT mpi)
    set(built TRUE PARENT_SCOPE)
  endif()
endfunction()

set(problems "")
set(n_headers 0)
foreach(top common data model ps worker serve cli tests)
  file(GLOB_RECURSE headers RELATIVE "${ROOT}" "${ROOT}/${top}/*.h")
  foreach(header IN LISTS headers)
    find_if_built(${header})
    if(built)
      continue()
    endif()
    set(flags "")
    if(header MATCHES "_mpi_impl\\.h$") # no other header may need MPI
      if(NOT MPI_HEADERS)
        continue()
      endif()
      set(flags -isystem ${MPI_HEADERS})
    endif()
    math(EXPR n_headers "${n_headers} + 1")
    execute_process(
      COMMAND ${CC} -std=c11 -D_GNU_SOURCE -Wall -Wextra -Werror -I${ROOT} -I${GENERATED} ${flags}
              -fsyntax-only -x c "${ROOT}/${header}"
      RESULT_VARIABLE code ERROR_VARIABLE text OUTPUT_QUIET)
    if(NOT code EQUAL 0)
      string(APPEND problems "${header} does not compile alone:\n${text}\n")
    endif()
  endforeach()
endforeach()
if(problems)
  message(FATAL_ERROR "${problems}")
endif()
message(STATUS "${n_headers} headers compile alone, and the build checks the others")
