# Targets of this project. One library per folder; PUBLIC and PRIVATE links are
# the dependency table of docs/internals/architecture.md.

add_library(mtps_options INTERFACE)
target_include_directories(mtps_options INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR}/generated)
target_compile_definitions(mtps_options INTERFACE _GNU_SOURCE)
target_compile_options(mtps_options INTERFACE
  -ffp-contract=off -fno-math-errno -fno-trapping-math
  -Wall -Wextra -Wshadow -Wconversion -Wno-sign-conversion -Wstrict-prototypes
  -Wmissing-prototypes -Wvla -Wformat=2 $<$<C_COMPILER_ID:GNU>:-Wno-format-truncation> -Werror=format-security
  -ffunction-sections -fdata-sections
  $<$<CONFIG:Release>:-O3>
  $<$<BOOL:${MTPS_WERROR}>:-Werror>)
# Text is parsed and compared as on x86-64. A plain char is unsigned on aarch64.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  target_compile_options(mtps_options INTERFACE -fsigned-char)
endif()

# clang also warns of what is meant here: `#pragma GCC target` (see mtps_vector_file), enumerators
# as plain numbers, doubles as conditions, `|` to call both sides, and fields left at zero.
if(CMAKE_C_COMPILER_ID STREQUAL Clang)
  target_compile_options(mtps_options INTERFACE
    -Wno-unknown-pragmas -Wno-enum-float-conversion -Wno-enum-enum-conversion -Wno-float-conversion
    -Wno-bitwise-instead-of-logical -Wno-missing-field-initializers)
endif()

# Hardening, in every binary (docs/internals/reasons.md; lint.hardening checks those that ship). What the
# compiler does not know is left out.
include(CheckCCompilerFlag)
include(CheckCSourceCompiles)
include(CheckPIESupported)
check_pie_supported(LANGUAGES C) # links programs with -pie; all code is compiled for it
target_compile_options(mtps_options INTERFACE -fstack-protector-strong)
target_link_options(mtps_options INTERFACE -Wl,-z,relro -Wl,-z,now -Wl,-z,noexecstack)
check_c_compiler_flag(-fstack-clash-protection MTPS_HAS_STACK_CLASH)
check_c_compiler_flag(-fcf-protection=full MTPS_HAS_CF_PROTECTION) # x86 alone
if(MTPS_HAS_STACK_CLASH)
  target_compile_options(mtps_options INTERFACE -fstack-clash-protection)
endif()
if(MTPS_HAS_CF_PROTECTION)
  target_compile_options(mtps_options INTERFACE -fcf-protection=full)
endif()
# Checked copies need an optimiser, and hide accesses from sanitizers. Headers of the C
# library warn of a level that they or the compiler do not have.
set(CMAKE_REQUIRED_FLAGS "-O2 -Werror -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3")
check_c_source_compiles("#include <string.h>\nint main(void) { return 0; }" MTPS_HAS_FORTIFY_3)
unset(CMAKE_REQUIRED_FLAGS)
set(MTPS_FORTIFY 2)
if(MTPS_HAS_FORTIFY_3)
  set(MTPS_FORTIFY 3)
endif()
if(MTPS_SANITIZE OR CMAKE_BUILD_TYPE STREQUAL "Debug")
  set(MTPS_FORTIFY 0)
else()
  target_compile_options(mtps_options INTERFACE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=${MTPS_FORTIFY})
endif()

if(MTPS_SANITIZE)
  target_compile_options(mtps_options INTERFACE -fsanitize=${MTPS_SANITIZE} -fno-omit-frame-pointer)
  target_link_options(mtps_options INTERFACE -fsanitize=${MTPS_SANITIZE})
  # Function multiversioning resolves before a sanitizer runtime is set up.
  target_compile_definitions(mtps_options INTERFACE MTPS_NO_CLONES)
endif()

# Before version 19, clang gives a function with several variants a name that other files do not find.
if(CMAKE_C_COMPILER_ID STREQUAL Clang AND CMAKE_C_COMPILER_VERSION VERSION_LESS 19)
  target_compile_definitions(mtps_options INTERFACE MTPS_NO_CLONES)
endif()

# The folders that no profile of training or scoring shows. They are compiled with -O1, which takes less time.
set(MTPS_COLD_FOLDERS
  cli/cmd cli/compare cli/config cli/data cli/hints cli/init/import cli/init/write cli/job cli/launch cli/passes cli/plan
  cli/report cli/retrain cli/upgrade cli/verify_export common/config common/remote common/store/mirror
  serve/export/onnx serve/versions worker/hot/plan worker/report)

# mtps_lower_cold_files(TARGET): gives -O1 to the target's sources in those folders, unless the build optimises less.
function(mtps_lower_cold_files target)
  string(TOUPPER "${CMAKE_BUILD_TYPE}" type)
  if(NOT CMAKE_C_FLAGS_${type} MATCHES "-O[23]")
    return()
  endif()
  list(JOIN MTPS_COLD_FOLDERS "|" folders)
  get_target_property(sources ${target} SOURCES)
  foreach(source IN LISTS sources)
    cmake_path(ABSOLUTE_PATH source NORMALIZE OUTPUT_VARIABLE path)
    cmake_path(RELATIVE_PATH path BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
    if(path MATCHES "^(${folders})/")
      set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS -O1)
    endif()
  endforeach()
endfunction()

# mtps_library(NAME SOURCES a.c ... [PUBLIC targets] [PRIVATE targets])
function(mtps_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;PUBLIC;PRIVATE" ${ARGN})
  add_library(mtps_${name} STATIC ${ARG_SOURCES})
  add_library(mtps::${name} ALIAS mtps_${name})
  target_link_libraries(mtps_${name} PUBLIC mtps_options ${ARG_PUBLIC} PRIVATE ${ARG_PRIVATE})
  mtps_lower_cold_files(mtps_${name})
endfunction()

# mtps_vector_file(FILE flags...): for files with `#pragma GCC target`, which clang ignores.
function(mtps_vector_file file)
  if(CMAKE_C_COMPILER_ID MATCHES Clang AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    set_source_files_properties(${file} PROPERTIES COMPILE_OPTIONS "${ARGN}")
  endif()
endfunction()

# mtps_hot_files(FILE...): the files in which a step spends its time. With MTPS_SANITIZE_QUICK they get
# AddressSanitizer alone and little optimisation, so that they both compile and run fast. The variables
# of a kernel get no red zones, because its sums would then leave the registers.
function(mtps_hot_files)
  if(NOT MTPS_SANITIZE OR NOT MTPS_SANITIZE_QUICK)
    return()
  endif()
  set_property(SOURCE ${ARGN} APPEND PROPERTY COMPILE_OPTIONS
    -O1 -fno-sanitize=undefined -fno-sanitize-address-use-after-scope)
  list(FILTER ARGN INCLUDE REGEX _kernel)
  set_property(SOURCE ${ARGN} APPEND PROPERTY COMPILE_OPTIONS $<$<C_COMPILER_ID:GNU>:--param=asan-stack=0>)
endfunction()

# mtps_add_test(NAME PROGRAM argument... [WORKING_DIRECTORY folder]): adds a test whose output ends with its
# CPU time. PROGRAM may be a target.
function(mtps_add_test name program)
  # CMake allows one name in two folders, and CTest then gives each test the labels of both.
  get_property(other GLOBAL PROPERTY MTPS_FOLDER_OF_${name})
  if(other)
    message(FATAL_ERROR "${other} already has a test named ${name}. Rename one of the two.")
  endif()
  set_property(GLOBAL PROPERTY MTPS_FOLDER_OF_${name} ${CMAKE_CURRENT_SOURCE_DIR})
  if(TARGET ${program})
    set(program ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:${program}>)
  endif()
  add_test(NAME ${name} COMMAND ${CMAKE_SOURCE_DIR}/tests/lib/run_test.sh ${program} ${ARGN})
endfunction()

# mtps_test_properties(TEST LABELS label... [TIMEOUT seconds] [COST seconds] [ALONE "why"]
#                      [ON_DISK "why"] [EXTENDED "why" | THOROUGH])
#
# Says how CTest schedules a test. The functions that add tests pass these options on.
#   LABELS    the kind of the test, and the source folders whose changes it checks
#   TIMEOUT   the time after which the test counts as hung if it has the machine to itself;
#             by default ten times COST, and at least 180
#   COST      its usual duration, roughly; long tests start first, so that none is left for the end
#   ALONE     the reason why no other test may run beside it
#   ON_DISK   the reason why its temporary files must not be in memory (tests/lib/run_test.sh)
#   EXTENDED  the reason why it belongs to tests/extended.sh instead of tests/full.sh
#   THOROUGH  it belongs to tests/thorough.sh
function(mtps_test_properties test)
  cmake_parse_arguments(ARG "THOROUGH" "TIMEOUT;COST;ALONE;ON_DISK;EXTENDED" "LABELS" ${ARGN})
  if(ARG_UNPARSED_ARGUMENTS OR ARG_KEYWORDS_MISSING_VALUES)
    message(FATAL_ERROR "${test}: unknown option, or option without a value: "
                        "${ARG_UNPARSED_ARGUMENTS} ${ARG_KEYWORDS_MISSING_VALUES}")
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 180)
    if(ARG_COST GREATER 18)
      math(EXPR ARG_TIMEOUT "10 * ${ARG_COST}") # room for a slow machine
    endif()
  elseif(NOT ARG_COST)
    math(EXPR ARG_COST "${ARG_TIMEOUT} / 20") # a test with a limit of its own is a long one
  endif()
  if(ARG_COST)
    set_tests_properties(${test} PROPERTIES COST ${ARG_COST})
  endif()
  if(ARG_ALONE)
    set_tests_properties(${test} PROPERTIES RUN_SERIAL TRUE)
  else()
    math(EXPR ARG_TIMEOUT "3 * ${ARG_TIMEOUT}") # tests/lib/sets.sh runs three tests on each core
  endif()
  if(ARG_ON_DISK)
    set_tests_properties(${test} PROPERTIES ENVIRONMENT_MODIFICATION MTPS_TEST_ON_DISK=set:1)
  endif()
  if(ARG_THOROUGH)
    list(APPEND ARG_LABELS thorough)
  elseif(ARG_EXTENDED)
    list(APPEND ARG_LABELS extended)
  endif()
  set_tests_properties(${test} PROPERTIES LABELS "${ARG_LABELS}" TIMEOUT ${ARG_TIMEOUT} SKIP_RETURN_CODE 77)
endfunction()

# mtps_pass_test_options(TEST label...): calls mtps_test_properties with the options that the
# calling function has parsed into ARG_TIMEOUT, ARG_COST and so on.
function(mtps_pass_test_options test)
  set(options "")
  foreach(option TIMEOUT COST ALONE ON_DISK EXTENDED)
    if(ARG_${option})
      list(APPEND options ${option} "${ARG_${option}}")
    endif()
  endforeach()
  if(ARG_THOROUGH)
    list(APPEND options THOROUGH)
  endif()
  mtps_test_properties(${test} ${options} LABELS ${ARGN})
endfunction()

# mtps_test_objects(OUT source...): the object files of sources that tests share, each compiled once.
function(mtps_test_objects out)
  set(objects "")
  foreach(source IN LISTS ARGN)
    get_filename_component(name ${source} NAME_WE)
    if(NOT TARGET test_part_${name})
      add_library(test_part_${name} OBJECT ${source})
      target_link_libraries(test_part_${name} PRIVATE mtps::testlib PkgConfig::JANSSON)
    endif()
    list(APPEND objects $<TARGET_OBJECTS:test_part_${name}>)
  endforeach()
  set(${out} ${objects} PARENT_SCOPE)
endfunction()

# mtps_test(KIND NAME LINK targets [SOURCES more.c] [OPTIMISED] [LONG] [options of mtps_test_properties]):
# test_NAME.c of the calling folder becomes the test KIND.NAME. Its labels are KIND and the folder's
# `rooms`. Optimising most tests takes longer than running them; OPTIMISED marks the others.
# tests/run.sh neither builds nor runs a LONG unit test, which has the label `long`.
function(mtps_test kind name)
  cmake_parse_arguments(ARG "THOROUGH;OPTIMISED;LONG" "TIMEOUT;COST;ALONE;ON_DISK;EXTENDED" "LINK;SOURCES" ${ARGN})
  set(target test_${kind}_${name})
  mtps_test_objects(objects ${ARG_SOURCES})
  add_executable(${target} test_${name}.c ${objects})
  target_link_libraries(${target} PRIVATE mtps_options ${ARG_LINK} mtps::testlib cmocka::cmocka)
  if(NOT ARG_OPTIMISED)
    set_property(SOURCE test_${name}.c APPEND PROPERTY COMPILE_OPTIONS -O0 -U_FORTIFY_SOURCE)
  endif()
  if(ARG_LONG)
    list(APPEND rooms long)
  elseif(kind STREQUAL "unit")
    add_dependencies(unit_tests ${target})
  endif()
  mtps_add_test(${kind}.${name} ${target} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  mtps_pass_test_options(${kind}.${name} ${kind} ${rooms})
endfunction()
