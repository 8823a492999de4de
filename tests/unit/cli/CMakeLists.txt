mtps_test(unit step_model LINK mtps::cli PkgConfig::JANSSON)
mtps_test(unit run_summary LINK mtps::report mtps::worker PkgConfig::JANSSON)
mtps_test(unit cli LINK mtps::cli)
mtps_test(unit restart_policy LINK mtps::launch)
