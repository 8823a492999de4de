# Scripts that look at no clock and send no signal run beside one another. All others have the
# machine alone, or deadlines mean nothing.
set(untimed admit balance formulas checkpoint ckpt_table configs cross delta each_epoch export file_order formats funnel
  typing_habits health hot_start importance keys lists members members_hot models onnx optimizers options precision released
  max_rows same_bits score synth top_k two_tower validation warnings watch)

# The program as a user runs it. mtps_e2e(NAME [args]): NAME.sh as test e2e.NAME.
function(mtps_e2e name script)
  cmake_parse_arguments(ARG "THOROUGH" "TIMEOUT" "ARGS" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 180)
  endif()
  get_filename_component(room ${CMAKE_CURRENT_SOURCE_DIR} NAME)
  set(labels e2e ${room})
  if(ARG_THOROUGH)
    list(APPEND labels thorough)
  endif()
  add_test(NAME e2e.${name} COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/${script}.sh ${ARG_ARGS})
  if(script IN_LIST untimed)
    math(EXPR ARG_TIMEOUT "2 * ${ARG_TIMEOUT}")
    # Two mpiruns would race to make and remove one session folder.
    set(apart OMPI_MCA_orte_tmpdir_base=${CMAKE_CURRENT_BINARY_DIR}/${name}.mpi)
  else()
    set_tests_properties(e2e.${name} PROPERTIES PROCESSORS 2 RUN_SERIAL TRUE)
  endif()
  set_tests_properties(e2e.${name} PROPERTIES
    LABELS "${labels}" TIMEOUT ${ARG_TIMEOUT} SKIP_RETURN_CODE 77
    ENVIRONMENT "MTPS=$<TARGET_FILE:mtps>;TOP=${CMAKE_SOURCE_DIR};BUILD=${CMAKE_BINARY_DIR};${apart}")
endfunction()

foreach(room ckpt cluster compare data export init model pages python serve train)
  add_subdirectory(${room})
endforeach()
