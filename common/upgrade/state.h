/* The reader of what earlier releases have left in a run's folder or a published folder. */
#ifndef MTPS_UPGRADE_STATE_H
#define MTPS_UPGRADE_STATE_H

#include <stdbool.h>
#include <stddef.h>

/* If `name` is an earlier release's temporary file, returns the length of the final name with which it begins;
 * otherwise 0. Releases up to 0.2.0 appended ".tmp-" and a random number or a process id. */
size_t upgrade_temp_target_length(const char *name);
/* Whether this is an earlier release's temporary file in a folder of checkpoints. */
bool upgrade_is_checkpoint_temp(const char *name);

#endif
