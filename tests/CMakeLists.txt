# testlib: what test programs share (tests/lib).
add_library(mtps_testlib STATIC lib/tmpdir.c)
add_library(mtps::testlib ALIAS mtps_testlib)
target_link_libraries(mtps_testlib PUBLIC mtps_options mtps::base cmocka::cmocka)

# The plain reference of every model, and ranks that are threads of one process.
mtps_library(reference SOURCES lib/reference.c PUBLIC mtps::model)
mtps_library(loopback SOURCES lib/transport_loop.c PUBLIC mtps::net)

# A library that tests preload: calls that are slow or fail.
add_library(mtps_faults MODULE lib/faults.c)
target_link_libraries(mtps_faults PRIVATE mtps_options)
set_target_properties(mtps_faults PROPERTIES C_VISIBILITY_PRESET default)

# Kinds of tests, each a CTest label (docs/testing.md). A kind has a folder.
foreach(kind unit cluster mpi golden e2e bench fuzz)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${kind}/CMakeLists.txt)
    add_subdirectory(${kind})
  endif()
endforeach()

add_test(NAME lint.includes
         COMMAND ${CMAKE_COMMAND} -DROOT=${CMAKE_SOURCE_DIR} -P ${CMAKE_SOURCE_DIR}/cmake/CheckIncludes.cmake)
set_tests_properties(lint.includes PROPERTIES LABELS lint TIMEOUT 30)
add_test(NAME lint.paths
         COMMAND ${CMAKE_COMMAND} -DROOT=${CMAKE_SOURCE_DIR} -P ${CMAKE_SOURCE_DIR}/cmake/CheckPaths.cmake)
set_tests_properties(lint.paths PROPERTIES LABELS lint TIMEOUT 30)
add_test(NAME lint.headers
         COMMAND ${CMAKE_COMMAND} -DROOT=${CMAKE_SOURCE_DIR} -DCC=${CMAKE_C_COMPILER}
                 -DGENERATED=${CMAKE_BINARY_DIR}/generated -P ${CMAKE_SOURCE_DIR}/cmake/CheckHeaders.cmake)
set_tests_properties(lint.headers PROPERTIES LABELS lint TIMEOUT 300)
add_test(NAME lint.new_files COMMAND ${CMAKE_SOURCE_DIR}/tests/lint.sh)
set_tests_properties(lint.new_files PROPERTIES
  LABELS lint TIMEOUT 900 PROCESSORS 2 SKIP_RETURN_CODE 77 ENVIRONMENT BUILD=${CMAKE_BINARY_DIR})
if(NOT MTPS_SANITIZE)
  add_test(NAME lint.hardening
           COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:mtps> -DLIBRARY=$<TARGET_FILE:mtps_infer>
                   "-DOBJECTS=$<JOIN:$<TARGET_OBJECTS:mtps_base>,|>" -DREADELF=${CMAKE_READELF} -DFORTIFY=${MTPS_FORTIFY}
                   -DCF_PROTECTION=$<BOOL:${MTPS_HAS_CF_PROTECTION}> -P ${CMAKE_SOURCE_DIR}/cmake/CheckHardening.cmake)
  set_tests_properties(lint.hardening PROPERTIES LABELS lint TIMEOUT 30)
endif()
