# Generated data with known answers.
mtps_library(synth
  SOURCES
    synth.c synth_config.c synth_mmoe.c synth_rows.c synth_stream.c synth_tasks.c
  PUBLIC mtps::base
  PRIVATE mtps::store mtps::math)
