/* Measures a retrieval task for the guard: the recall at the first K of metrics.top_k, on a sample of a pass's
 * users, before the pass is learnt and afterwards. Other tasks are compared with a constant score, and this one with
 * recommending the most popular items. Only the first retrieval task is measured, because it also finds the
 * candidates for the later ones.
 *
 * Two models' recalls are stored in a struct loss_pair, but swapped: `own` gets the recall of the model to compare
 * with. A larger `own` then means that the judged model is worse, just as it does for losses. */
#ifndef MTPS_WORKER_GUARD_RETRIEVAL_H
#define MTPS_WORKER_GUARD_RETRIEVAL_H

#include "worker/eval/recall.h"
#include "worker/guard/fitness.h"
#include "worker/guard/rules.h"

/* The recalls of a retrieval task before and after a pass. A zeroed struct is ready. Only the leader has the recalls
 * of single users. */
struct retrieval_check {
    struct metric_result *metrics; /* [retrieval tasks] their metrics, measured before the pass is learnt */
    struct user_recalls before, after;
    struct key_set unused_items; /* hashes of the items that had no rows before the pass */
};
void retrieval_check_close(struct retrieval_check *c);

/* Measure the recall before and after the pass spec->data is learnt. Both are collective, and do nothing without a
 * retrieval task. */
enum status retrieval_check_before(struct retrieval_check *c, const struct scorer_spec *spec,
                                   struct error *err) MUST_USE;
enum status retrieval_check_after(struct retrieval_check *c, const struct scorer_spec *spec,
                                  struct error *err) MUST_USE;

/* Returns the mean recall before the pass was learnt, and in `n` the number of users behind it. Only users whom the
 * model knows count, because many new users would lower the recall of a sound pass. */
struct point retrieval_check_point(const struct retrieval_check *c);
void retrieval_check_evidence(const struct retrieval_check *c, struct task_evidence *out);

#endif
