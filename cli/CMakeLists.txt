# What commands share, apart from main, so that tests can link it.
mtps_library(cli
  SOURCES cli.c cmd_config.c cmd_version.c step_advice.c step_model.c
  PUBLIC mtps::base mtps::config
  PRIVATE mtps::raw mtps::math PkgConfig::JANSSON)
add_dependencies(mtps_cli mtps_build_id)

add_executable(mtps main.c ckpt_diff.c ckpt_table.c cmd_bench.c cmd_ckpt.c cmd_compare.c cmd_data.c cmd_data_synth.c cmd_eval.c cmd_export.c cmd_hotstart.c cmd_importance.c cmd_init.c cmd_launch.c cmd_plan.c cmd_predict.c cmd_report.c cmd_serve.c cmd_top.c cmd_train.c cmd_verify_export.c estimate.c job.c layout.c predict_bundle.c scoring.c start_check.c step_trial.c verify_onnx.c)
target_link_libraries(mtps PRIVATE
  mtps::compare mtps::report mtps::init mtps::launch mtps::cli mtps::export mtps::http mtps::worker mtps::ps mtps::synth mtps::prepared mtps::model mtps::store mtps::net mtps::math PkgConfig::JANSSON)
add_dependencies(mtps mtps_build_id)
