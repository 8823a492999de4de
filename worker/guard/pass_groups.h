/* The metrics within the groups of data.group (gauc, gxauc, ndcg and recall) for one pass, from the
 * scores that training computes before it learns the rows.
 *
 * These metrics need whole groups, so the workers send their rows to the leader. A large pass
 * contributes only some of its groups, chosen by their keys, which bounds the time and memory. The
 * results do not depend on who has scored a row. */
#ifndef MTPS_WORKER_GUARD_PASS_GROUPS_H
#define MTPS_WORKER_GUARD_PASS_GROUPS_H

#include "model/metrics/metric.h"
#include "worker/session/session.h"

/* The scored rows of a pass, for the metrics within data.group. A zeroed struct is ready for a pass. */
struct pass_groups {
    struct buffer rows; /* the rows that this worker has scored */
};
void pass_groups_close(struct pass_groups *g);

/* Adds a lane's batch of the session's training data. It does nothing without data.group. */
void pass_groups_add(struct pass_groups *g, const struct session *s, const struct batch *b, const float *logits);

/* Collective. Sets the metrics within groups in results[n_tasks] at the leader, and forgets the rows. */
enum status pass_groups_take(struct pass_groups *g, const struct session *s, struct metric_result *results,
                             struct error *err) MUST_USE;

#endif
