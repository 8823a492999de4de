/* Tells the user of the values that have no effect (common/config/needs/unmet.h). */
#ifndef MTPS_CLI_CONFIG_IDLE_KEYS_H
#define MTPS_CLI_CONFIG_IDLE_KEYS_H

#include "cli/options.h"
#include "common/config/settings.h"

/* Adds a warning to the settings for each ineffective key that deserves one. With `retrains`, the command is `mtps
 * retrain`. */
enum status idle_keys_warn(struct settings *s, bool retrains, struct error *err) MUST_USE;

/* Logs, as details, the ineffective keys that deserve no warning. */
enum status idle_keys_log(const struct settings *s, struct error *err) MUST_USE;

/* Logs the keys of the configuration file that a rule (common/config/rules/rules.h) makes the job ignore. Such keys
 * on the command line get a warning instead. */
enum status idle_keys_log_skipped(const struct settings *s, struct error *err) MUST_USE;

/* Warns, on the first rank, of keys on the command line that a scoring command does not read. The command scores
 * `source`, such as "data.eval", or else the named files. */
enum status idle_keys_warn_in_scoring(const struct settings *s, const struct common_args *args, const char *source,
                                      const char **files, size_t n_files, struct error *err) MUST_USE;

/* Warns, on the first rank, of keys on the command line that --test and --publish of `mtps retrain` replace. The
 * loaded settings never have these keys. */
void idle_keys_warn_in_retraining(const struct common_args *args);

#endif
