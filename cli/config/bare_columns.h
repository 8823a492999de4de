/* Looks for the columns of bare tasks (common/config/load/bare_tasks.h) in data.train. */
#ifndef MTPS_CLI_CONFIG_BARE_COLUMNS_H
#define MTPS_CLI_CONFIG_BARE_COLUMNS_H

#include "common/config/settings.h"

/* Takes settings that were just loaded. If the columns cannot be read, the tasks stay, and whatever
 * reads the data next reports the error. */
enum status bare_columns_settle(struct settings *s, struct error *err) MUST_USE;

#endif
