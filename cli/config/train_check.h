/* Finds what `mtps train` would refuse in a configuration, without training.
 *
 * It calls the same functions as a job does at its start, but on the data's header lines and on assumed statistics,
 * so it has few rules of its own. Any check that is added to a job's start must be added here too. The test
 * e2e.refusals compares this module's refusals with those of real training. */
#ifndef MTPS_CLI_CONFIG_TRAIN_CHECK_H
#define MTPS_CLI_CONFIG_TRAIN_CHECK_H

#include "common/base/status.h"
#include "common/config/settings.h"

/* Checks the rules that only training applies, and logs the keys that are ignored. Other commands accept such
 * settings. */
enum status train_check_job(const struct settings *s, struct error *err) MUST_USE;

/* Refuses a model that the device cannot train. Only a training with steps left asks this. */
enum status train_check_device(const struct settings *s, struct error *err) MUST_USE;

struct model_tables;
/* Checks the tables against their memory limit. The servers do so too, but they start only after the run's directory
 * has changed. */
enum status train_check_table_memory(const struct settings *s, const struct model_tables *tables,
                                     struct error *err) MUST_USE;

struct schema;
/* Refuses a misspelt feature name in model.interactions. Loading the configuration only warns of an unknown name,
 * since it may be a feature that an ablation has removed. Only the data's columns, known here, tell the two cases
 * apart. */
enum status train_check_interactions(const struct schema *schema, struct error *err) MUST_USE;

/* Runs all checks of a job's start. *unread (free it with mem_free) is NULL, or says why the columns of some source
 * could not be checked. */
enum status train_check(const struct settings *s, char **unread, struct error *err) MUST_USE;

#endif
