/* Tells common/base/os/privacy.h which logs and side tables a command reads. Objects, the output of a command
 * and stored data frames impose nothing. */
#ifndef MTPS_DATA_RAW_LISTING_PRIVATE_LOGS_H
#define MTPS_DATA_RAW_LISTING_PRIVATE_LOGS_H

#include "common/config/settings.h"

/* Files that are not there are reported where they are read. */
void private_logs_note_source(const struct source_cfg *source);
/* Notes all sources, and the run that a hot start reads. */
void private_logs_note(const struct settings *s);
/* Notes these, and guards the run directory, the cache and the folder of published versions. */
void private_logs_guard(const struct settings *s);

#endif
