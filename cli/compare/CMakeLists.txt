# What compare is made of, apart from its command line, so that tests can link it.
mtps_library(compare
  SOURCES
    compare_batch.c compare_halving.c compare_overview.c compare_page.c compare_plan.c compare_plots.c compare_read.c
    compare_stats.c compare_summary.c compare_svg.c compare_train.c compare_vary.c compare_verdict.c
    compare_command.c compare_memory.c compare_metric.c compare_starts.c compare_widths.c compare_write.c
  PUBLIC mtps::base mtps::config PkgConfig::JANSSON
  PRIVATE mtps::stored mtps::cli mtps::from_rows mtps::job mtps::report mtps::worker mtps::model mtps::raw mtps::store mtps::math)
add_dependencies(mtps_compare mtps_build_id)
