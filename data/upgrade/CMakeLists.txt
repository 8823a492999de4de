# The readers of what earlier releases have stored. Each is a part of the library that opens such data.
target_sources(mtps_feature PRIVATE misread_counters.c)
target_sources(mtps_raw PRIVATE counters.c)
target_sources(mtps_prepared PRIVATE cache.c fit_states.c follow_events.c follow_files.c learnt.c learnt_weights.c retrieval.c)
