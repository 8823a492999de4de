mtps_test(unit synth LINK mtps::synth mtps::config mtps::store)
