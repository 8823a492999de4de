/* Tells whether a run of `mtps retrain` from another release has today's settings. Usually a hash of all settings
 * shows that, but it changes when a release adds a key or changes a default. So the configuration in the run's
 * checkpoint is compared instead. */
#ifndef MTPS_CLI_UPGRADE_OLDER_RUN_H
#define MTPS_CLI_UPGRADE_OLDER_RUN_H

#include "cli/retrain/retrain_options.h"

/* Whether this run was trained by another build of mtps, and with the same settings that `c` gives now. False if
 * that cannot be told. */
bool older_run_has_settings(const char *run_dir, struct retrain_config *c);
/* Whether a run of any release has the settings of `c`, but spells one of their paths differently. */
bool older_run_differs_in_spelling(const char *run_dir, struct retrain_config *c);

/* The settings of the run's newest checkpoint, for settings_destroy(); or NULL. */
struct settings *older_run_settings(const char *run_dir);

/* Whether the `mtps retrain` of an earlier release has created this run directory. Such a run lacks the file
 * `train_bytes`, and is recognised by a file `settings` that begins with a checksum. */
bool older_run_is_of_retrain(const char *run_dir);

/* A note that `mtps retrain` leaves in a run begins with a hash and a space. Returns a pointer to that space, or
 * NULL. In release 0.7.0 the hash was the output of cksum, two numbers with a space of their own between them. */
const char *older_run_end_of_hash(const char *note, size_t hash_length);

#endif
