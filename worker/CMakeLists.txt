mtps_library(worker
  SOURCES answers.c bench.c bench_cluster.c bench_data.c ckpt_import.c client.c client_control.c client_move.c crew.c curves.c data_warnings.c dense.c dwa.c early_stop.c evaluator.c events.c hot_coverage.c hot_names.c hot_plan.c hot_plan_check.c
    hot_plan_gate.c hot_report.c hot_start.c hot_statistics.c importance.c lanes.c late.c pause.c predictor.c rates.c rebalance.c report.c report_health.c run.c saver.c saver_older.c score_text.c scorer.c session.c session_share.c session_texts.c signals.c slices.c table_csv.c train_state.c trainer.c unseen.c waits.c
  PUBLIC mtps::base mtps::config mtps::net mtps::store mtps::prepared mtps::assemble mtps::model PkgConfig::JANSSON
  PRIVATE mtps::math)
