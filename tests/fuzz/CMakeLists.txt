# Fuzz targets. By default each is a test that replays its corpus (tests/fuzz/corpus/NAME);
# with MTPS_FUZZ (clang) they are libFuzzer programs, bin/fuzz_NAME (docs/testing.md).
add_library(mtps_fuzzlib STATIC fuzz.c)
target_link_libraries(mtps_fuzzlib PUBLIC mtps_options)

add_custom_target(fuzz) # all of them

# mtps_fuzz(NAME SOURCE-FOLDER LINK targets [MORE folders of seeds])
function(mtps_fuzz name room)
  cmake_parse_arguments(ARG "" "" "LINK;MORE" ${ARGN})
  add_executable(fuzz_${name} fuzz_${name}.c)
  target_link_libraries(fuzz_${name} PRIVATE mtps_fuzzlib ${ARG_LINK})
  add_dependencies(fuzz fuzz_${name})
  set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name} ${ARG_MORE})
  if(MTPS_FUZZ)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    return()
  endif()
  target_sources(fuzz_${name} PRIVATE replay.c)
  add_test(NAME fuzz.${name} COMMAND fuzz_${name} ${corpus})
  mtps_test_properties(fuzz.${name} LABELS fuzz ${room})
endfunction()

mtps_fuzz(batch data/raw LINK mtps::raw)
mtps_fuzz(body serve LINK mtps::http mtps::math)
target_compile_definitions(fuzz_body PRIVATE FUZZ_BUNDLE="${CMAKE_CURRENT_SOURCE_DIR}/corpus/bundle/whole")
mtps_fuzz(bundle serve LINK mtps::infer_core mtps::math)
mtps_fuzz(config common/config LINK mtps::config MORE ${CMAKE_SOURCE_DIR}/configs)
mtps_fuzz(delta_log data/raw LINK mtps::raw)
mtps_fuzz(expression data/feature LINK mtps::feature)
mtps_fuzz(sample cli/init LINK mtps::init)
mtps_fuzz(segment data/prepared LINK mtps::prepared)
mtps_fuzz(value data/feature LINK mtps::feature m)
mtps_fuzz(wire common/net LINK mtps::net)
