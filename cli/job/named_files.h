/* How to read the data files that a command names for a trained model: their decimal sign, order of dates and
 * markers of missing values (struct named_files). */
#ifndef MTPS_CLI_JOB_NAMED_FILES_H
#define MTPS_CLI_JOB_NAMED_FILES_H

#include "common/config/settings.h"

/* Makes data.decimal and data.dates from the command line apply only to the files to be scored, by moving these keys
 * to now->data.eval.named. For the model, its side tables and its training files, the two keys keep the values from
 * `trained`, the settings of the training. */
void named_files_take_keys(const struct settings *trained, struct settings *now);

/* Sets source->named, which says how the files from the command line write numbers and dates. The source must have
 * its files and its delimiter. */
void named_files_describe(const struct settings *s, struct source_cfg *source);

/* Chooses which texts count as missing values in files that are named on the command line. Files that belong to
 * data.eval use data.eval.missing. Other files use data.train.missing, as serving requests do, unless the command
 * line sets data.eval.missing. */
void named_files_choose_markers(const struct settings *s, struct source_cfg *source);

#endif
