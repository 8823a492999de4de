/* Records what the rules on steps and on hot starts have chosen (common/config/decisions.h). Those
 * rules are also asked about runs that never happen, so they record nothing themselves. For the leader. */
#ifndef MTPS_CLI_JOB_DECIDE_RECORD_H
#define MTPS_CLI_JOB_DECIDE_RECORD_H

#include "worker/hot/hot_start.h"

/* Records the batch settings. `taken` is the reason if their open keys were taken over, and NULL if they were
 * chosen. */
void decide_record_shape(const struct settings *s, const char *taken);
/* Replaces the batch's reason with the obstacle of struct small_batch. */
void decide_record_obstacle(const struct settings *s, const char *obstacle);
/* Records all other decisions, once the session has its model. `plan` and `resumed` may be NULL. */
void decide_record(const struct session *session, const struct hot_plan *plan, const struct ckpt *resumed);
/* Records whether the run has a first training, after that one has been decided. */
void decide_record_holdout(const struct settings *s, bool is_skipped);

#endif
