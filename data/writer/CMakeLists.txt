# Rows to files, in the format of their name.
mtps_library(writer
  SOURCES row_encoder.c row_file.c row_form.c
  PUBLIC mtps::base
  PRIVATE mtps::raw mtps::store PkgConfig::ARCHIVE)
