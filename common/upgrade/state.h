/* The reader of what earlier releases have left in a run's folder, a published folder or the cache. */
#ifndef MTPS_UPGRADE_STATE_H
#define MTPS_UPGRADE_STATE_H

#include <stdbool.h>
#include <stddef.h>

/* If `name` is an earlier release's temporary file, returns the length of the final name with which it begins;
 * otherwise 0. Releases up to 0.2.0 appended ".tmp-" and a random number or a process id. */
size_t upgrade_temp_target_length(const char *name);
/* Whether this is an earlier release's temporary file in a folder of checkpoints. */
bool upgrade_is_checkpoint_temp(const char *name);
/* Whether this is a file of the cache that only releases up to 0.2.0 wrote. */
bool upgrade_is_cache_file(const char *name);

/* A note that `mtps retrain` leaves in a run begins with a hash and a space. Returns a pointer to that space, or
 * NULL. In release 0.7.0 the hash was the output of cksum, two numbers with a space of their own between them. */
const char *upgrade_end_of_hash(const char *note, size_t hash_length);
/* Whether a run was made by another build of mtps than this one. The hash of its settings that `mtps retrain` has
 * noted may then differ from today's, even if the settings are the same. */
bool upgrade_is_other_build(const char *stored, const char *own);

#endif
