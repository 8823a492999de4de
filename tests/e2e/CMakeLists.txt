# The program as a user runs it.

# One test of each main use, which tests/run.sh runs after the quick start.
set(quick train golden_digests mpirun resume hot_start page_init page_compare page_deployment
          page_follow recommend python)

# mtps_e2e(NAME SCRIPT [ARGS argument...] [ROOMS folder...] [options of mtps_test_properties]):
# SCRIPT.sh of the calling folder becomes the test e2e.NAME. ROOMS names the source folders that
# it checks, in place of those that its folder has below. `ARGS new+0..99` gives it the first hundred
# of the thorough set's new seeds.
function(mtps_e2e name script)
  cmake_parse_arguments(ARG "THOROUGH" "TIMEOUT;COST;ALONE;ON_DISK;EXTENDED" "ARGS;ROOMS" ${ARGN})
  if(NOT ARG_ROOMS)
    set(ARG_ROOMS ${rooms})
  endif()
  if(NOT ARG_COST AND NOT ARG_TIMEOUT)
    set(ARG_COST 4) # before the unit tests, most of which take a moment
  endif()
  if(name IN_LIST quick)
    list(APPEND ARG_ROOMS quick)
    set_property(GLOBAL APPEND PROPERTY MTPS_QUICK_TESTS ${name})
  endif()
  mtps_add_test(e2e.${name} bash ${CMAKE_CURRENT_SOURCE_DIR}/${script}.sh ${ARG_ARGS})
  mtps_pass_test_options(e2e.${name} e2e ${ARG_ROOMS})
  set_tests_properties(e2e.${name} PROPERTIES
    ENVIRONMENT "MTPS=$<TARGET_FILE:mtps>;TOP=${CMAKE_SOURCE_DIR};BUILD=${CMAKE_BINARY_DIR}")
endfunction()

mtps_test_folder(blocks model)
mtps_test_folder(bucket serve)
mtps_test_folder(calibration worker)
mtps_test_folder(changes data/counters worker)
mtps_test_folder(ckpt common/store worker)
mtps_test_folder(cluster common/net ps worker)
mtps_test_folder(combinations common/config model serve worker)
mtps_test_folder(compare cli/compare)
mtps_test_folder(data data/raw)
mtps_test_folder(export serve)
mtps_test_folder(follow data/prepared worker)
mtps_test_folder(hot common/store worker)
mtps_test_folder(init cli/init)
mtps_test_folder(mirror common/store worker)
mtps_test_folder(model model)
mtps_test_folder(objects common/remote data/raw)
mtps_test_folder(oracles data/counters data/raw model ps worker)
mtps_test_folder(outcomes data/prepared worker)
mtps_test_folder(packages cmake launch)
mtps_test_folder(pages docs)
mtps_test_folder(prepared data/prepared data/raw worker)
mtps_test_folder(python serve/python)
mtps_test_folder(released common/store worker)
mtps_test_folder(replies model serve)
mtps_test_folder(retrain common/store worker)
mtps_test_folder(retrieval data/prepared worker)
mtps_test_folder(serve serve)
mtps_test_folder(train worker)
mtps_test_folder(vectors common/store worker)

get_property(found GLOBAL PROPERTY MTPS_QUICK_TESTS)
list(REMOVE_ITEM quick ${found})
if(quick)
  message(FATAL_ERROR "the quick set names tests that do not exist: ${quick}")
endif()
