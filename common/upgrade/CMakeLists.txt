# The readers of what earlier releases have stored. Each is a part of the library that opens such data.
target_sources(mtps_config_core PRIVATE cell_rule.c config.c)
target_sources(mtps_feature PRIVATE misread_counters.c)
target_sources(mtps_infer_core PRIVATE bundle.c)
target_sources(mtps_raw PRIVATE checkpoint_counts.c checkpoint_snapshots.c)
target_sources(mtps_prepared PRIVATE checkpoint_joins.c)
target_sources(mtps_worker PRIVATE checkpoint_data.c checkpoint_guard.c)
target_sources(mtps_base PRIVATE state.c)
