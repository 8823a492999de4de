add_executable(settings_probe settings_probe.c)
target_link_libraries(settings_probe PRIVATE mtps_options mtps::config PkgConfig::JANSSON)

mtps_e2e(forms combinations ARGS forms 0..99 ROOMS common/config)
mtps_e2e(routes combinations ARGS routes 0..7 COST 15 TIMEOUT 300)
mtps_e2e(routes_more combinations ARGS routes 8..15 EXTENDED "more seeds" COST 15 TIMEOUT 300)
mtps_e2e(routes_onnx combinations ARGS routes 16..21 --onnx EXTENDED "needs ONNX Runtime" COST 15)
mtps_e2e(forms_long combinations ARGS forms 100..4999 THOROUGH TIMEOUT 1800 ROOMS common/config)
mtps_e2e(routes_long combinations ARGS routes 22..1999 --onnx THOROUGH TIMEOUT 7200)
