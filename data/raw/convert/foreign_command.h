/* Refuses a command that is stored in another user's run or checkpoint, since it would run with the rights of
 * somebody who has never seen it. The user allows it by giving it, in a configuration or with --set. */
#ifndef MTPS_DATA_RAW_CONVERT_FOREIGN_COMMAND_H
#define MTPS_DATA_RAW_CONVERT_FOREIGN_COMMAND_H

#include <stdbool.h>

#include "common/config/settings.h"

/* Whether the source has a command that another user has stored, and that foreign_command_adopt() has not allowed. */
bool foreign_command_is(const struct source_cfg *source);
/* ST_USAGE if the source has another user's command that is not allowed. The message shows the command. */
enum status foreign_command_check(const struct source_cfg *source, struct error *err) MUST_USE;

/* Checks the data.command of each source in these settings. One that the user has given is allowed from now on, even
 * where another user's run or checkpoint stores the same one. One that only another user has stored is refused. It
 * is for an mtps command that saves the settings in a run of its own. Call it before threads read data. */
enum status foreign_command_adopt(const struct settings *s, struct error *err) MUST_USE;

#endif
