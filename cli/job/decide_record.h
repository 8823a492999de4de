/* Records a run's batch settings and its hot start's plan among its decisions (common/config/decisions.h). The code
 * that chooses them records nothing itself, because it is also called for runs that never happen. For the leader. */
#ifndef MTPS_CLI_JOB_DECIDE_RECORD_H
#define MTPS_CLI_JOB_DECIDE_RECORD_H

#include "worker/hot/hot_start.h"

/* Records the batch settings among the run's decisions. If those that the configuration leaves open were inherited
 * from an earlier training, `taken` gives the reason. It is NULL if they were chosen anew. */
void decide_record_shape(const struct settings *s, const char *taken);
/* Replaces the recorded reason for the batch size with `obstacle`, the setting that prevents a smaller batch. */
void decide_record_obstacle(const struct settings *s, const char *obstacle);
/* Records all decisions other than the batch settings, once the session has its model. `plan` and `resumed` may be
 * NULL. */
void decide_record(const struct session *session, const struct hot_plan *plan, const struct ckpt *resumed);
/* Records whether data.holdout gives the run a first training, after that training's own decisions have been made. */
void decide_record_holdout(const struct settings *s, bool is_skipped);

#endif
