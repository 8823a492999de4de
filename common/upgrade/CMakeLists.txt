# The readers of what earlier releases have stored. Each is a part of the library that opens such data.
target_sources(mtps_config_core PRIVATE cell_rule.c config.c)
