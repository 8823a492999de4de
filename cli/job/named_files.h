/* How to read the data files that a command names for a trained model: their decimal sign, order of dates and
 * markers of missing values (struct named_files). */
#ifndef MTPS_CLI_JOB_NAMED_FILES_H
#define MTPS_CLI_JOB_NAMED_FILES_H

#include "common/config/settings.h"

/* Makes the command's data.decimal and data.dates apply only to the files that it scores, by moving them to
 * now->data.eval.named. The model, its side tables and its training files keep the values of `trained`. */
void named_files_take_keys(const struct settings *trained, struct settings *now);

/* Sets source->named, which says how the files from the command line write numbers and dates. The source must have
 * its files and its delimiter. */
void named_files_describe(const struct settings *s, struct source_cfg *source);

/* Chooses which texts count as missing values in files that are named on the command line. Files of data.eval use
 * its key `missing`. Other files use that of data.train, as requests do, unless the command sets the key. */
void named_files_choose_markers(const struct settings *s, struct source_cfg *source);

#endif
