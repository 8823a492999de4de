mtps_e2e(calibration held_out COST 15 ROOMS worker/calibrate)
mtps_e2e(calibration_paths paths COST 10 ROOMS worker/calibrate serve)
mtps_e2e(calibration_onnx paths ARGS runtime EXTENDED "needs ONNX Runtime" COST 15 ROOMS worker/calibrate serve)
mtps_e2e(calibration_follow follow COST 10 ROOMS worker/calibrate worker/follow)
