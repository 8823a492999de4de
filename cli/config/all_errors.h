/* Tells all independent errors of a configuration, once a command has met the first. A command that
 * succeeds pays nothing for this. */
#ifndef MTPS_CLI_CONFIG_ALL_ERRORS_H
#define MTPS_CLI_CONFIG_ALL_ERRORS_H

#include "cli/options.h"

/* Reports the configuration's further errors after a command has ended with `st` and *err. All but the last are
 * printed in the order of their lines, and *err becomes the last one, for cli_finish(). A missing data file is an
 * error only for a command that `needs_files`. */
void all_errors_tell(const struct common_args *args, bool needs_files, enum status st, struct error *err);

#endif
