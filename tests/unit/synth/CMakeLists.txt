mtps_test(unit synth OPTIMISED LINK mtps::synth mtps::config mtps::store COST 8)
