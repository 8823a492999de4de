/* Guards commands that are given a run's own config.yaml. If the run was moved or copied, that file still names the
 * run directory that it came from. */
#ifndef MTPS_CLI_JOB_STORED_CONFIG_H
#define MTPS_CLI_JOB_STORED_CONFIG_H

#include "cli/job/training_options.h"
#include "cli/options.h"
#include "common/base/mem.h"

/* Checks, on the first rank, a command that is given a run's stored config.yaml. The file's run_dir may name another
 * folder than the file's own, as after the run was copied. That gives ST_MISMATCH if the folder holds a run with
 * other settings, and otherwise a warning. A command that sets run_dir or name gets neither. ST_USAGE if a copy of
 * the file, with an edited run_dir, would publish over the model of another run. */
enum status stored_config_check(const struct common_args *args, const struct training_options *options,
                                const struct settings *s, struct error *err) MUST_USE;

/* Switches publishing off (follow.publish) if the command trains a run's stored config.yaml in another run
 * directory, unless it sets that key itself. Otherwise an experiment would publish over the original's versions.
 * `args` then borrows from the arena. With `tells`, as on a job's first rank, this is logged. */
enum status stored_config_unpublish(struct common_args *args, struct arena *arena, bool tells,
                                    struct error *err) MUST_USE;

/* Whether the run's config.yaml has the former defaults of counters (common/upgrade/config.h). */
bool stored_config_has_old_counters(const char *run);

/* Loads the command's configuration. A config.yaml that a run has stored is adapted in two ways. Its relative data
 * paths are resolved against the folder in which the run was started (stored/run_home.h). And a value that it stores
 * only because it was the default of an older release is replaced by today's default. */
enum status stored_config_load(const struct common_args *args, struct settings **out, struct error *err) MUST_USE;

#endif
