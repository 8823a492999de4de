/* Tells common/base/os/privacy.h which logs, side tables and vectors a command reads, so that their permissions limit
 * those of its outputs. Objects, the output of a command and stored data frames set no limit. */
#ifndef MTPS_DATA_RAW_LISTING_PRIVATE_LOGS_H
#define MTPS_DATA_RAW_LISTING_PRIVATE_LOGS_H

#include "common/base/os/privacy.h"
#include "common/config/settings.h"

/* Registers the files of one source as inputs whose permissions limit those of the command's outputs
 * (common/base/os/privacy.h). Missing files are skipped here, and reported when they are read. */
void private_logs_note_source(const struct source_cfg *source);
/* Returns the users who may read the cached rows of one source, for privacy_limit_to(). Colleagues can thus share
 * that cache even if another input is private. The result is written to `room`. It is NULL if counters bring data
 * from other inputs into the rows. */
const struct readers *private_logs_of_rows(const struct settings *s, const struct source_cfg *source,
                                           struct readers *room);
/* Tells common/base/os/privacy.h that all sources are inputs, and so are the run or the vectors of a hot start. */
void private_logs_note(const struct settings *s);
/* Registers all inputs as private_logs_note() does. If this process then creates the run directory or the folder of
 * published versions, it is closed to users who cannot read those inputs. Colleagues may share the cache, so its
 * entries are closed one by one. */
void private_logs_guard(const struct settings *s);

#endif
