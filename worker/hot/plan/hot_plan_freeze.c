/* Freezes tables and tensors in the plan of a hot start, as a struct hot_freeze asks, so that the old tasks keep
 * their scores. */
#include "data/prepared/learnt/record.h"
#include "worker/hot/plan/hot_plan_impl.h"

void hot_apply_freeze(struct planning *pl, const struct hot_freeze *freeze)
{
    struct hot_plan *p = pl->p;
    uint64_t with_parts = 0;
    for (const struct hot_target *t = p->targets; t < p->targets + p->n; t++)
        if (t->task != SIZE_MAX) with_parts |= learnt_task_bit(t->task);
    /* A task without parts of its own can learn only through the shared ones. */
    if (!freeze->learners || freeze->learners & ~with_parts) return;
    p->only_new = UINT64_MAX;
    for (size_t k = 0; k < p->settings->n_tasks; k++) p->is_learner[k] = (freeze->learners & learnt_task_bit(k)) != 0;
    const char *reason = hot_text(pl, "%s, so only the %s tasks train their own parts", freeze->reason,
                                  hot_adds_task(p) ? "new" : "other");
    hot_note_once(pl, (struct hot_note){"loaded parts", "frozen", reason, false});
}
