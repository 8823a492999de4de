/* Tells common/base/os/privacy.h which logs and side tables a command reads, so that their permissions limit those
 * of its outputs. Objects, the output of a command and stored data frames set no limit. */
#ifndef MTPS_DATA_RAW_LISTING_PRIVATE_LOGS_H
#define MTPS_DATA_RAW_LISTING_PRIVATE_LOGS_H

#include "common/base/os/privacy.h"
#include "common/config/settings.h"

/* Tells common/base/os/privacy.h that the files of one source are inputs. Those that are not there are reported
 * where they are read. */
void private_logs_note_source(const struct source_cfg *source);
/* Gives the users who may read the prepared rows of one source, for privacy_limit_to(). Colleagues may share those
 * rows even if another input is private. The result is `room`, or NULL if counters bring other inputs into the rows. */
const struct readers *private_logs_of_rows(const struct settings *s, const struct source_cfg *source,
                                           struct readers *room);
/* Tells common/base/os/privacy.h that all sources are inputs, and so is the run that a hot start reads. */
void private_logs_note(const struct settings *s);
/* Notes all inputs as private_logs_note() does, and guards the run directory, the cache and the folder of published
 * versions. */
void private_logs_guard(const struct settings *s);

#endif
