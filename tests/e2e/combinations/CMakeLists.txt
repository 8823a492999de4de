add_executable(settings_probe settings_probe.c)
target_link_libraries(settings_probe PRIVATE mtps_options mtps::config PkgConfig::JANSSON)

mtps_e2e(forms combinations ARGS forms 0..99 ROOMS common/config)
mtps_e2e(guarantees combinations ARGS guarantees 0..4 COST 15 TIMEOUT 600)
mtps_e2e(refusals combinations ARGS refusals 0..1 COST 4 ROOMS common/config cli)
mtps_e2e(refusals_long combinations ARGS refusals new+0..119 THOROUGH COST 300)
mtps_e2e(guarantees_onnx combinations ARGS guarantees 15..22 --onnx --only same_scores COST 15 THOROUGH)
mtps_e2e(guarantees_store combinations ARGS guarantees 3..4 --store --only equal_parts COST 15 THOROUGH)
mtps_e2e(forms_long combinations ARGS forms new+0..1999 THOROUGH COST 200 ROOMS common/config)
# One test keeps only one core busy, so the longest has two halves.
mtps_e2e(guarantees_long combinations ARGS guarantees new+0..119 --onnx --store THOROUGH COST 500)
mtps_e2e(guarantees_long_more combinations ARGS guarantees new+120..239 --onnx --store THOROUGH COST 500)
# With release 0.13.0, every route disagrees in one of these seeds.
mtps_e2e(readings combinations ARGS readings 32..47 COST 5 ROOMS common/config data/feature data/raw serve)
# This seed has JSON Lines with `items` and `trim`.
# Its counters read only ids of a file with another decimal sign.
mtps_e2e(readings_foreign combinations ARGS readings 242 --parquet --onnx THOROUGH ROOMS data/raw serve)
mtps_e2e(readings_items combinations ARGS readings 63504 --parquet --onnx THOROUGH ROOMS data/raw serve)
mtps_e2e(readings_long combinations ARGS readings new+0..999 --onnx --parquet THOROUGH COST 300
  ROOMS common/config data/feature data/raw serve)
mtps_e2e(rules combinations ARGS pairs rules COST 5 ROOMS common/config docs)
mtps_e2e(pairs combinations ARGS pairs 0 COST 20 TIMEOUT 300 THOROUGH ROOMS common/config)
mtps_e2e(pairs_long combinations ARGS pairs new+0..2 THOROUGH COST 150)
mtps_e2e(needs combinations ARGS needs 0 120 COST 8 ROOMS common/config)
mtps_e2e(needs_long combinations ARGS needs all THOROUGH TIMEOUT 1800 ROOMS common/config)

# mtps with emulated AMX. Only the arithmetic within the tiles goes without sanitizers.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_executable(mtps_with_amx with_amx.c ../../unit/math/bf16_tiles.c $<TARGET_OBJECTS:mtps>)
  get_target_property(libraries mtps LINK_LIBRARIES)
  target_link_libraries(mtps_with_amx PRIVATE ${libraries} mtps_quick_link -Wl,--wrap=bf16_pick)
  add_dependencies(mtps_with_amx mtps)
  set_source_files_properties(../../unit/math/bf16_tiles.c PROPERTIES COMPILE_OPTIONS "-O3;-fno-sanitize=all")
else()
  add_custom_target(mtps_with_amx)
endif()
# These seeds include wide embeddings in a short lane, lists of 2,000 and AMX; and then retrieval and experts.
mtps_e2e(sizes combinations ARGS sizes 1365..1369 COST 20 TIMEOUT 600 ROOMS common/math model ps serve)
mtps_e2e(more_sizes combinations ARGS sizes 135..140 COST 20 TIMEOUT 600 THOROUGH ROOMS common/math model ps serve)
# DLRM with 15 wide fields, and with 14 fields of different dims.
mtps_e2e(pairs_sizes combinations ARGS sizes 14044 TIMEOUT 600 ROOMS model)
mtps_e2e(mixed_pairs_sizes combinations ARGS sizes 175 TIMEOUT 600 ROOMS model)
mtps_e2e(wide_sizes combinations ARGS sizes 100036 TIMEOUT 600 ROOMS common/math model)
mtps_e2e(wide_sizes_long combinations ARGS sizes new+100000..100005 THOROUGH COST 200)
mtps_e2e(sizes_long combinations ARGS sizes new+0..49 THOROUGH COST 400)
