mtps_e2e(random_graphs random_graphs ARGS 0..9 COST 15)
mtps_e2e(random_graphs_onnx random_graphs ARGS 10..29 --onnx EXTENDED "needs ONNX Runtime" COST 40 ROOMS serve)
mtps_e2e(random_graphs_torch random_graphs ARGS 30..999 --torch THOROUGH TIMEOUT 3600)
mtps_e2e(papers papers THOROUGH)
