/* A run of `mtps retrain` is known by a hash of all keys, which a release with another key or default
 * cannot compute again. Such a run is known by the configuration of its checkpoint instead. */
#ifndef MTPS_CLI_RETRAIN_OLDER_RUN_H
#define MTPS_CLI_RETRAIN_OLDER_RUN_H

#include "cli/retrain/retrain_options.h"

/* Whether another build has trained this run, with the settings that it would get today. False
 * if that cannot be told. */
bool older_run_has_settings(const char *run_dir, struct retrain_config *c);
/* Whether a run of any release has the settings of `c`, but spells one of their paths differently. */
bool older_run_differs_in_spelling(const char *run_dir, struct retrain_config *c);

/* The settings of the run's newest checkpoint, for settings_destroy(); or NULL. */
struct settings *older_run_settings(const char *run_dir);

#endif
