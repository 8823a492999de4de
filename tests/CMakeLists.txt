# Tests keep their own assertions beside a release build.
add_compile_options(-UNDEBUG)

# What tests/run.sh builds. Each unit test adds itself to unit_tests, unless it is LONG.
add_custom_target(unit_tests)
add_custom_target(quick_tests)
add_dependencies(quick_tests mtps mtps_infer mtps_faults mtps_site)

# gold links the hundreds of test programs in a third of the time. It is used only beside gcc 12, whose
# binutils still have it. The product keeps the default linker.
add_library(mtps_quick_link INTERFACE)
if(CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_C_COMPILER_VERSION MATCHES "^12[.]"
   AND CMAKE_HOST_SYSTEM_PROCESSOR STREQUAL x86_64 AND NOT CMAKE_CROSSCOMPILING AND NOT MTPS_SANITIZE)
  include(CheckLinkerFlag)
  check_linker_flag(C -fuse-ld=gold MTPS_HAS_GOLD)
  target_link_options(mtps_quick_link INTERFACE $<$<BOOL:${MTPS_HAS_GOLD}>:-fuse-ld=gold>)
endif()

# testlib: what test programs share (tests/lib).
add_library(mtps_testlib STATIC lib/tmpdir.c)
add_library(mtps::testlib ALIAS mtps_testlib)
target_link_libraries(mtps_testlib PUBLIC mtps_options mtps_quick_link mtps::base cmocka::cmocka)
# cmocka 2 deprecates assert_in_range, whose successors cmocka 1 lacks. Tests join strings in tables,
# and compare counts with fractions.
target_compile_options(mtps_testlib PUBLIC
  $<$<VERSION_GREATER_EQUAL:${CMOCKA_VERSION},2>:-Wno-deprecated-declarations>
  "$<$<C_COMPILER_ID:Clang>:-Wno-string-concatenation;-Wno-implicit-int-float-conversion>")

# The plain reference of every model, and ranks that are threads of one process.
mtps_library(reference SOURCES lib/reference.c PUBLIC mtps::model)
mtps_library(loopback SOURCES lib/transport_loop.c PUBLIC mtps::net)
mtps_library(team_run SOURCES lib/team_run.c PUBLIC mtps::loopback PRIVATE mtps::worker cmocka::cmocka)

# An object store in memory. Its functions are linked in place of those of common/remote.
add_library(mtps_memory_store OBJECT lib/memory_store.c)
target_link_libraries(mtps_memory_store PUBLIC mtps_options mtps::base)

# A library that tests preload: calls that are slow or fail.
add_library(mtps_faults MODULE lib/faults.c)
target_link_libraries(mtps_faults PRIVATE mtps_options Threads::Threads ${CMAKE_DL_LIBS})
set_target_properties(mtps_faults PROPERTIES C_VISIBILITY_PRESET default)
# Another one: the habits of NFS and UCX, and a clock that runs fast.
add_library(mtps_site MODULE lib/site.c)
target_link_libraries(mtps_site PRIVATE mtps_options Threads::Threads ${CMAKE_DL_LIBS})
set_target_properties(mtps_site PROPERTIES C_VISIBILITY_PRESET default)
# Another one: a qsort and a libm that give other results.
add_library(mtps_other_libc MODULE lib/other_libc.c)
target_link_libraries(mtps_other_libc PRIVATE mtps_options ${CMAKE_DL_LIBS})
set_target_properties(mtps_other_libc PROPERTIES C_VISIBILITY_PRESET default)

# mtps_test_folder(FOLDER [room...]): adds a folder of tests. `rooms` are the source folders that
# they check, and become their labels (docs/internals/testing.md).
function(mtps_test_folder folder)
  set(rooms ${ARGN})
  add_subdirectory(${folder})
endfunction()

# Each kind of test has a folder and a label of the same name.
mtps_test_folder(unit)
mtps_test_folder(cluster common/net ps worker)
mtps_test_folder(mpi common/net)
mtps_test_folder(golden model)
mtps_test_folder(e2e)
mtps_test_folder(sim data/prepared worker)
mtps_test_folder(gpu common/cuda)
mtps_test_folder(bench)
mtps_test_folder(fuzz)
if(MTPS_MPI) # tests/machines compiles it itself; this target tells the linters how.
  add_executable(plain_mpi EXCLUDE_FROM_ALL machines/plain_mpi.c)
  target_link_libraries(plain_mpi PRIVATE mtps::base MPI::MPI_C)
endif()

mtps_add_test(unit.upgrade_outcomes python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/upgrade/test_outcomes.py)
mtps_test_properties(unit.upgrade_outcomes LABELS unit)

mtps_add_test(lint.includes
  ${CMAKE_COMMAND} -DROOT=${CMAKE_SOURCE_DIR} -P ${CMAKE_SOURCE_DIR}/cmake/CheckIncludes.cmake)
mtps_test_properties(lint.includes LABELS lint)
mtps_add_test(lint.model_type
  ${CMAKE_COMMAND} -DROOT=${CMAKE_SOURCE_DIR} -P ${CMAKE_SOURCE_DIR}/cmake/CheckModelType.cmake)
mtps_test_properties(lint.model_type LABELS lint)
mtps_add_test(lint.kinds
  ${CMAKE_COMMAND} -DROOT=${CMAKE_SOURCE_DIR} -P ${CMAKE_SOURCE_DIR}/cmake/CheckKinds.cmake)
mtps_test_properties(lint.kinds LABELS lint)
mtps_add_test(lint.releases
  ${CMAKE_COMMAND} -DROOT=${CMAKE_SOURCE_DIR} -P ${CMAKE_SOURCE_DIR}/cmake/CheckReleases.cmake)
mtps_test_properties(lint.releases LABELS lint)
mtps_add_test(lint.paths
  ${CMAKE_COMMAND} -DROOT=${CMAKE_SOURCE_DIR} -P ${CMAKE_SOURCE_DIR}/cmake/CheckPaths.cmake)
mtps_test_properties(lint.paths LABELS lint docs)
mtps_add_test(lint.comparisons ${CMAKE_CURRENT_SOURCE_DIR}/lint/comparisons.py ${CMAKE_CURRENT_SOURCE_DIR})
mtps_test_properties(lint.comparisons LABELS lint)
mtps_add_test(lint.python_phrases ${CMAKE_CURRENT_SOURCE_DIR}/lint/python_phrases.py)
mtps_test_properties(lint.python_phrases LABELS lint serve/python)
mtps_add_test(lint.run_dir ${CMAKE_CURRENT_SOURCE_DIR}/lint/run_dir.py)
mtps_test_properties(lint.run_dir LABELS lint)
mtps_add_test(lint.rules ${CMAKE_CURRENT_SOURCE_DIR}/lint/test_rules.py)
mtps_test_properties(lint.rules LABELS lint)
mtps_add_test(lint.thorough_arguments ${CMAKE_CURRENT_SOURCE_DIR}/lint/test_thorough.py)
mtps_test_properties(lint.thorough_arguments LABELS lint)
mtps_add_test(lint.clean_up env MTPS=$<TARGET_FILE:mtps> TOP=${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/lint/test_clean_up.sh)
mtps_test_properties(lint.clean_up LABELS lint)
mtps_add_test(lint.chosen_files ${CMAKE_CURRENT_SOURCE_DIR}/lint/test_lint.py)
mtps_test_properties(lint.chosen_files LABELS lint)
mtps_add_test(lint.tidy_passes ${CMAKE_CURRENT_SOURCE_DIR}/lint/test_tidy.py)
mtps_test_properties(lint.tidy_passes EXTENDED "needs clang-tidy" LABELS lint)
mtps_add_test(lint.shell_passes ${CMAKE_CURRENT_SOURCE_DIR}/lint/test_shell.py)
mtps_test_properties(lint.shell_passes EXTENDED "needs shellcheck" LABELS lint)
mtps_add_test(lint.headers
  ${CMAKE_COMMAND} -DROOT=${CMAKE_SOURCE_DIR} -DCC=${CMAKE_C_COMPILER}
  -DGENERATED=${CMAKE_BINARY_DIR}/generated -DMPI_HEADERS=${MPI_C_HEADER_DIR}
  -P ${CMAKE_SOURCE_DIR}/cmake/CheckHeaders.cmake)
mtps_test_properties(lint.headers EXTENDED "it compiles each header alone" COST 30 LABELS lint)
mtps_add_test(lint.new_files ${CMAKE_SOURCE_DIR}/tests/lint.sh)
mtps_test_properties(lint.new_files EXTENDED "clang-tidy takes minutes" TIMEOUT 1500 COST 300 LABELS lint)
mtps_add_test(lint.released_files ${CMAKE_SOURCE_DIR}/tests/lint.sh --all)
mtps_test_properties(lint.released_files THOROUGH TIMEOUT 3000 COST 900 LABELS lint)
set_tests_properties(lint.new_files lint.released_files PROPERTIES ENVIRONMENT BUILD=${CMAKE_BINARY_DIR})
if(NOT MTPS_SANITIZE)
  mtps_add_test(lint.hardening
    ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:mtps> -DLIBRARY=$<TARGET_FILE:mtps_infer>
    "-DOBJECTS=$<JOIN:$<TARGET_OBJECTS:mtps_base>,|>" -DREADELF=${CMAKE_READELF} -DFORTIFY=${MTPS_FORTIFY}
    -DCF_PROTECTION=$<BOOL:${MTPS_HAS_CF_PROTECTION}> -P ${CMAKE_SOURCE_DIR}/cmake/CheckHardening.cmake)
  mtps_test_properties(lint.hardening LABELS lint)
endif()
