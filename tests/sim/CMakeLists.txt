# The simulation of a followed job in a faulty world (docs/internals/testing.md).

# A library that the simulation preloads: time that jumps ahead.
add_library(mtps_sim_clock MODULE clock.c)
target_link_libraries(mtps_sim_clock PRIVATE mtps_options Threads::Threads ${CMAKE_DL_LIBS})
set_target_properties(mtps_sim_clock PROPERTIES C_VISIBILITY_PRESET default)

# Python loads the serving library, and lacks a sanitizer's runtime.
if(NOT MTPS_SANITIZE)
  mtps_add_test(sim.rules python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_rules.py ${CMAKE_BINARY_DIR})
  mtps_test_properties(sim.rules COST 3 LABELS sim)
  mtps_add_test(sim.seeds python3 ${CMAKE_CURRENT_SOURCE_DIR}/run.py --build ${CMAKE_BINARY_DIR} --jobs 2
                1-8 22810 41001 63341 92033 92752)
  mtps_test_properties(sim.seeds COST 10 TIMEOUT 400 LABELS sim ${rooms})
  mtps_add_test(sim.new_seeds python3 ${CMAKE_CURRENT_SOURCE_DIR}/run.py --build ${CMAKE_BINARY_DIR} --jobs 2 --brief new+0..39)
  mtps_test_properties(sim.new_seeds THOROUGH COST 100 LABELS sim ${rooms})
endif()
