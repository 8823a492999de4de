# The typed settings without a YAML library: what scoring needs.
mtps_library(config_core
  SOURCES
    auto_epochs.c auto_weight.c decisions.c device.c large_batch.c linear_defaults.c name_match.c names.c problems.c same_meaning.c settings.c shape.c small_batch.c stray_split.c unquoted_date.c
    check/splits.c check/check_calibration.c table/option_calibration.c
    check/check.c check/check_bias.c check/check_columns.c check/check_features.c check/check_funnel.c check/check_hot_start.c
    check/check_vectors.c check/hot_words.c check/stop_rule.c
    check/check_metrics.c check/check_values.c check/check_blocks.c check/command.c
    rules/rules.c
    presets/check_keys.c presets/check_sides.c presets/check_wide.c presets/define.c presets/interactions.c
    check/check_retrieve.c check/check_sequences.c check/check_seen.c check/check_candidates.c table/option_retrieve.c
    check/check_counters.c check/check_paths.c check/check_ranking.c table/option_ranking.c
    table/key_search.c table/option_data.c table/option_features.c table/option_guard.c table/option_hot_start.c
    table/option_follow.c table/option_model.c table/option_pretrain.c table/option_table.c table/options.c
    tree/bind.c tree/block_kind.c tree/flow.c tree/node.c tree/read.c tree/settings_flow.c tree/yaml_quote.c
  PUBLIC mtps::base mtps::kinds)
mtps_library(config
  SOURCES
    load/derived.c load/dims.c load/elements.c load/holdout.c load/include.c load/merge.c load/pretrain.c
    load/constants.c load/earlier_name.c load/open_keys.c load/short_forms.c presets/model_sizes.c
    load/ranges.c load/retrieval_defaults.c load/set.c load/settings_load.c load/vars.c load/yaml.c
    load/hot_mode.c load/hot_stop.c load/kept_weights.c load/own_dim.c load/vector_features.c
    needs/conditions.c needs/unmet.c needs/writers.c
    print/diff.c print/docs.c print/docs_entries.c print/docs_schema.c print/flat.c print/print.c
  PUBLIC mtps::base mtps::config_core
  PRIVATE PkgConfig::FYAML PkgConfig::JANSSON)
