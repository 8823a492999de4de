# The typed settings without a YAML library: what scoring needs.
mtps_library(config_core
  SOURCES bind.c buffer.c check.c check_columns.c check_features.c check_funnel.c check_hot_start.c check_metrics.c check_values.c check_wide.c command.c flow.c key_search.c names.c nearest.c
          node.c option_data.c option_hot_start.c option_pretrain.c option_table.c options.c read.c settings.c settings_flow.c sides.c value.c
  PUBLIC mtps::base)
mtps_library(config
  SOURCES diff.c docs.c docs_schema.c elements.c flat.c merge.c pretrain.c print.c set.c settings_load.c vars.c yaml.c
  PUBLIC mtps::base mtps::config_core
  PRIVATE PkgConfig::FYAML PkgConfig::JANSSON)
