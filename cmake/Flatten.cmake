# Joins source files and the project's headers that they include into one text, for a compiler that runs elsewhere:
#
#   cmake -DROOT= -DINPUTS=a.h,b.inc -DOUTPUT= -P Flatten.cmake
#
# A header is inserted where it is first included, and a table (.def) everywhere. OUTPUT.d lists all these files.
cmake_minimum_required(VERSION 3.25)

function(insert path)
  get_property(seen GLOBAL PROPERTY seen)
  if("${ROOT}/${path}" IN_LIST seen AND NOT path MATCHES "\\.def$")
    return()
  endif()
  set_property(GLOBAL APPEND PROPERTY seen "${ROOT}/${path}")
  file(READ "${ROOT}/${path}" text)
  while(text MATCHES "\n#include \"([^\"]+)\"")
    set(included "${CMAKE_MATCH_1}")
    string(FIND "${text}" "${CMAKE_MATCH_0}" at)
    string(LENGTH "${CMAKE_MATCH_0}" length)
    string(SUBSTRING "${text}" 0 ${at} before)
    math(EXPR at "${at} + ${length}")
    string(SUBSTRING "${text}" ${at} -1 text)
    file(APPEND "${OUTPUT}" "${before}\n")
    insert("${included}")
  endwhile()
  file(APPEND "${OUTPUT}" "${text}")
endfunction()

file(WRITE "${OUTPUT}" "")
string(REPLACE "," ";" inputs "${INPUTS}")
foreach(path IN LISTS inputs)
  insert("${path}")
endforeach()
get_property(seen GLOBAL PROPERTY seen)
list(TRANSFORM seen REPLACE " " "\\\\ ")
list(JOIN seen " " seen)
string(REPLACE " " "\\ " target "${OUTPUT}")
file(WRITE "${OUTPUT}.d" "${target}: ${seen}\n")
