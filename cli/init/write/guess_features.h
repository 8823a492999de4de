/* Warnings about the features that guess_features() writes. */
#ifndef MTPS_CLI_INIT_WRITE_GUESS_FEATURES_H
#define MTPS_CLI_INIT_WRITE_GUESS_FEATURES_H

#include "cli/init/guess.h"

/* Warns of each column that is read as a number although its name has the word "version". */
void guess_warn_of_versions(const struct guess *g);
/* Warns of each list feature that is long enough to slow training. The draft does not truncate such a list, because
 * it is not known which end has the newest items. */
void guess_warn_of_long_lists(const struct guess *g);
/* Names the columns that are not features, with their reasons, for the Python package (log_cause.h). */
void guess_tell_left_out(const struct guess *g);
/* A list's separator as YAML, in double quotes. */
const char *guess_split_text(struct guess *g, const char *separator);

#endif
