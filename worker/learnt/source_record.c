#include "worker/learnt/source_record.h"

#include <string.h>

#include "common/base/log.h"
#include "data/feature/schema_compare.h"
#include "data/prepared/learnt/label_counts.h"
#include "worker/counters/old_files.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/learnt/frozen_tasks.h"
#include "worker/learnt/source_tasks.h"
#include "worker/state/train_state.h"

/* Whether task k gets from any unchanged file the very labels that the checkpoint's task `old` has learnt from it.
 * Both tasks must have the same `label` and `present`, and these must read only the file's own columns, and no side
 * table. `old` must also have had a weight above 0, or it has learnt nothing. */
static bool follows_from_file(const struct schema *s, size_t k, const struct task_cfg *old)
{
    const struct raw_columns all = schema_columns(s);
    if (old_files_target_origins(&s->settings->data, &all, &s->settings->tasks[k])) return false;
    return old && old->weight > 0 && schema_same_expression(old->label.text, s->settings->tasks[k].label.text) &&
           schema_same_expression(old->present.text, s->settings->tasks[k].present.text);
}

static bool has_finished(const struct learnt *l, const struct settings *then, const struct train_state *progress)
{
    if (l->plan.new_tasks && then->hot_start.new_task.only_new >= progress->step)
        return false; /* the run trained only its added tasks, and kept the old ones frozen to its end */
    return progress->step && (then->follow.enabled || progress->epoch >= 1);
}

/* Whether the hot start loads all that its source has learnt, into a model that can use it. */
static bool keeps_model(const struct settings *s, enum model_change change)
{
    return old_files_stay_learnt(&s->hot_start) && change != CHANGE_OTHER;
}

static void hand_on(struct session *s, const struct settings *then, bool is_finished, bool keeps_periods,
                    uint64_t were_frozen)
{
    const struct settings *now = s->spec.settings;
    struct learnt *l = s->learnt;
    const bool needs_files = is_finished && keeps_periods && !l->after.tasks.n;
    label_counts_raise(&l->label_counts, &l->before, then, true);
    if (is_finished) label_counts_raise(&l->label_counts, &l->after, then, true);
    label_counts_rename(&l->label_counts, now, then);
    learnt_hand_on_periods(l, is_finished, keeps_periods);
    l->plan = (struct learnt_plan){.skips = keeps_periods && keeps_model(now, l->change) && !now->follow.enabled};
    for (size_t k = 0; k < now->n_tasks; k++) {
        const struct task_cfg *old = source_task_of(now, &now->tasks[k], then);
        if (!old) l->plan.new_tasks |= learnt_task_bit(k);
        if (old && were_frozen & learnt_task_bit((size_t)(old - then->tasks))) l->frozen_in_files |= learnt_task_bit(k);
        if (l->plan.skips && !now->hot_start.relearn && old && old - then->tasks >= 63 && old->weight == 0 &&
            now->tasks[k].weight > 0)
            log_line(LOG_WARN, "hot",
                     "hot start: only the first 63 tasks catch up on the rows that they had with the weight 0, "
                     "so task %s does not; train from scratch once",
                     old->name);
        if (needs_files && k < 63 && follows_from_file(s->schema, k, old)) l->tasks_of_files |= learnt_task_bit(k);
    }
}

enum status source_record_forget(struct session *s, struct error *err)
{
    struct learnt *l = s->learnt;
    learnt_hand_on_periods(l, false, false);
    l->tasks_of_files = 0;
    l->change = CHANGE_NONE;
    return slots_set_tasks(&l->before, s->spec.settings, err);
}

/* Whether the checksums of the learnt days or files are handed on. A run does so whenever it loads weights, and
 * recomputes them for a changed model. data.one_pass does that only if rows may be skipped, and a followed job never
 * does. Nor does a run with `max_steps: 0`, whose resume has no source to compare its model with. */
static bool keeps_periods_through(const struct settings *s, enum model_change change)
{
    if (keeps_model(s, change) && change == CHANGE_NONE) return true;
    if (s->follow.enabled || (s->train.has_max_steps && !s->train.max_steps)) return false;
    return !s->data.one_pass || (keeps_model(s, change) && !s->hot_start.relearn);
}

/* Whether the checkpoint's run ended within its first epoch. A checkpoint without a readable state counts as
 * finished. */
static bool ends_in_first_epoch(struct ckpt *ckpt)
{
    struct train_state progress;
    struct settings *then;
    struct error unused;
    if (train_state_read(ckpt, &progress, &unused) != ST_OK || !progress.step || progress.epoch >= 1 ||
        settings_parse(ckpt_meta(ckpt)->config, ckpt_path(ckpt), NULL, 0, &then, &unused) != ST_OK)
        return false;
    const bool has_epochs = !then->follow.enabled;
    settings_destroy(then);
    return has_epochs;
}

/* If the checkpoint's configuration cannot be parsed, renames are ignored here, and the hot start's plan reports the
 * error. */
uint64_t source_record_frozen(const struct session *s, struct ckpt *from, uint64_t n_rows)
{
    const struct settings *now = s->spec.settings;
    struct settings *then = NULL;
    struct error unused;
    if (from && now->hot_start.rename.n &&
        settings_parse(ckpt_meta(from)->config, ckpt_path(from), NULL, 0, &then, &unused) != ST_OK)
        then = NULL;
    const uint64_t tasks = frozen_tasks(now, then, from, n_rows);
    settings_destroy(then);
    return tasks;
}

enum status source_record_hand_on(struct session *s, struct ckpt *from, struct error *err)
{
    const struct settings *now = s->spec.settings;
    struct train_state progress;
    struct settings *then;
    enum model_change change;
    s->learnt->uses = (struct learnt_uses){0};
    s->learnt->frozen_tasks = source_record_frozen(s, from, 0);
    if (!from || !now->hot_start.from || !source_record_loads_weights(now)) {
        s->learnt->was_cut_short = from && ends_in_first_epoch(from);
        s->learnt->plan = (struct learnt_plan){0};
        return source_record_forget(s, err);
    }
    TRY(train_state_read(from, &progress, err));
    TRY(settings_parse(ckpt_meta(from)->config, ckpt_path(from), NULL, 0, &then, err));
    enum status st = hot_model_change(s->schema, then, from, &change, err);
    if (st == ST_OK) {
        const bool keeps_periods = keeps_periods_through(now, change);
        const bool is_finished = has_finished(s->learnt, then, &progress);
        s->learnt->change = keeps_periods || !now->data.one_pass ? change : CHANGE_NONE;
        s->learnt->was_cut_short = progress.step && !is_finished;
        hand_on(s, then, is_finished, keeps_periods,
                frozen_tasks(then, NULL, from, progress.step * then->train.batch_size));
        st = slots_hand_on_tasks(&s->learnt->before, now, then, err);
    }
    settings_destroy(then);
    return st == ST_OK ? packed_status(&s->learnt->label_counts, "learnt labels", err) : st;
}

bool source_record_loads_weights(const struct settings *s)
{
    return s->hot_start.mode != HOT_COLD || s->hot_start.include.n;
}
