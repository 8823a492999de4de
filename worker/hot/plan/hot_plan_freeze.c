/* Freezes tables and tensors in the plan of a hot start, as a struct hot_freeze asks, so that the old tasks keep
 * their scores. */
#include "data/prepared/learnt/record.h"
#include "worker/hot/plan/hot_plan_impl.h"
#include "worker/hot/plan/rates.h"

/* Whether this table or tensor starts with values that leave the old tasks' scores as they were in the checkpoint.
 * Only then is freezing those tasks worthwhile. That is true if it is loaded unchanged. It is also true for the new
 * weights of an added feature, which have no effect at first. But training will change those for all tasks, so they
 * qualify only if the new rows would harm no old task. */
static bool is_as_loaded(const struct hot_plan *p, const struct hot_target *t, const struct hot_freeze *freeze)
{
    if (t->action == HOT_LOADED) return !t->resized;
    if (t->holds_vectors || rates_was_implied(p, t)) return true;
    return !freeze->untaught && !t->restarted && !t->source && (t->zero || t->is_table);
}

enum status hot_apply_freeze(struct planning *pl, const struct hot_freeze *freeze)
{
    struct hot_plan *p = pl->p;
    uint64_t with_parts = 0;
    const char *untrained = NULL;
    if (!freeze->learners) return ST_OK;
    for (const struct hot_target *t = p->targets; t < p->targets + p->n; t++) {
        const uint64_t task = t->task == SIZE_MAX ? 0 : learnt_task_bit(t->task);
        with_parts |= task;
        if (!(task & freeze->learners) && !is_as_loaded(p, t, freeze)) untrained = t->name;
    }
    if (untrained && freeze->untaught) {
        error_set(pl->err, ST_DATA, "hot start: %s, so they would ruin it, and %s is too new to be frozen",
                  freeze->reason, untrained);
        return error_hint(pl->err, ST_DATA,
                          "change the model in another run, on rows that have all labels; "
                          "hot_start.relearn: true trains anyway");
    }
    if (untrained || freeze->learners & ~with_parts) return ST_OK;
    p->only_new = UINT64_MAX;
    for (size_t k = 0; k < p->settings->n_tasks; k++) p->is_learner[k] = (freeze->learners & learnt_task_bit(k)) != 0;
    const char *reason =
        hot_text(pl, "%s, so only the %s tasks train their own parts; hot_start.relearn: true trains all",
                 freeze->reason, hot_adds_task(p) ? "new" : "other");
    hot_note_once(pl, (struct hot_note){"loaded parts", "frozen", reason, false});
    return ST_OK;
}
