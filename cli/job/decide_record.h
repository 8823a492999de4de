/* Records a run's batch settings and its hot start's plan among its decisions (common/config/decisions.h). The code
 * that chooses them records nothing itself, because it is also called for runs that never happen. For the leader. */
#ifndef MTPS_CLI_JOB_DECIDE_RECORD_H
#define MTPS_CLI_JOB_DECIDE_RECORD_H

#include "worker/hot/hot_start.h"

/* Records the batch settings among the run's decisions. If those that the configuration leaves open were inherited
 * from an earlier training, `taken` gives the reason. It is NULL if they were chosen anew. */
void decide_record_shape(const struct settings *s, const char *taken);
/* Changes the reason that the run's decisions give for its batch size. The new reason is that the setting `obstacle`
 * prevents a smaller batch. */
void decide_record_obstacle(const struct settings *s, const char *obstacle);
/* Records all decisions other than the batch settings, once the session has its model. `plan` and `resumed` may be
 * NULL. */
void decide_record(const struct session *session, const struct hot_plan *plan, const struct ckpt *resumed);
/* Records among the run's decisions whether it has a first training without the rows of data.holdout, or skips that.
 * Call it once that first training has made its own decisions. */
void decide_record_holdout(const struct settings *s, bool is_skipped);

/* Whether the decisions of a stored run say that mtps has chosen this batch setting, and not the user. */
bool decide_record_was_chosen(const char *run, const char *key);

#endif
