/* How to read the data files that a command names for a trained model: their decimal sign, order of dates and
 * markers of missing values (struct named_files). */
#ifndef MTPS_CLI_JOB_NAMED_FILES_H
#define MTPS_CLI_JOB_NAMED_FILES_H

#include "common/config/settings.h"

/* Makes a command's data.decimal and data.dates describe the files that it scores. The model, its side tables and its
 * training files keep those of `trained`. */
void named_files_take_keys(const struct settings *trained, struct settings *now);

/* Sets source->named, which says how the files from the command line write numbers and dates. The source must have
 * its files and its delimiter. */
void named_files_describe(const struct settings *s, struct source_cfg *source);

/* Chooses the markers of missing values for the named files. The `missing` of data.eval holds for its own files.
 * Others get that of the training files, as requests do, unless the command itself sets the key. */
void named_files_choose_markers(const struct settings *s, struct source_cfg *source);

#endif
