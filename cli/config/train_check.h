/* What `mtps train` would refuse, found without training.
 *
 * This module has few rules of its own. It takes the steps of a job's start with the job's own
 * functions, on the header lines and on assumed statistics. A new step of that start which can
 * refuse a configuration belongs here too. The test e2e.refusals compares the two. */
#ifndef MTPS_CLI_CONFIG_TRAIN_CHECK_H
#define MTPS_CLI_CONFIG_TRAIN_CHECK_H

#include "common/base/status.h"
#include "common/config/settings.h"

/* Checks the rules that only training applies, and logs the keys that are ignored. Other commands accept such
 * settings. */
enum status train_check_job(const struct settings *s, struct error *err) MUST_USE;

struct model_tables;
/* Checks the tables against their memory limit. The servers do so too, but they start only after the run's directory
 * has changed. */
enum status train_check_table_memory(const struct settings *s, const struct model_tables *tables,
                                     struct error *err) MUST_USE;

struct schema;
/* Refuses a misspelt name in model.interactions. Loading only warns of it, because it takes the
 * data's columns to tell such a name from that of a feature that an ablation has removed. */
enum status train_check_interactions(const struct schema *schema, struct error *err) MUST_USE;

/* Runs all checks of a job's start. *unread (free it with mem_free) is NULL, or says why the columns of some source
 * could not be checked. */
enum status train_check(const struct settings *s, char **unread, struct error *err) MUST_USE;

#endif
