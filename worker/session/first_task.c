#include "worker/session/first_task.h"

#include <string.h>

#include "common/base/text/raw_text.h"
#include "common/config/decisions.h"
#include "common/config/first_task.h"
#include "common/config/same_meaning.h"
#include "common/store/ckpt/ckpt_peek.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/hot/plan/hot_plan.h"
#include "worker/session/session.h"
#include "worker/state/part_functions.h"

#define DECISION "ranking.first_task"

/* Makes the task of this name the first one. If there is none, the configuration's first task is. */
static void keep(const struct settings *s, struct text name)
{
    decisions_drop(s, DECISION);
    for (const struct task_cfg *t = s->tasks; name.n && t < s->tasks + s->n_tasks; t++)
        if (raw_text_equal(name, raw_text_of(t->name)) && strcmp(t->name, first_task_as_written(s)) != 0)
            decisions_put(s, (struct decision){DECISION, DECIDED_TEXT(t->name)},
                          "it was first in the earlier run, so requests without `by` are still ranked by it");
}

static void take(const struct settings *s, const struct settings *then, struct ckpt *from)
{
    const struct text stored = state_stored_bytes(from, FIRST_TASK_ARRAY);
    const struct text old = stored.n ? stored : raw_text_of(first_task_as_written(then));
    const char *name = NULL;
    for (const struct task_cfg *t = then->tasks; t < then->tasks + then->n_tasks; t++)
        if (raw_text_equal(old, raw_text_of(t->name))) name = rename_new_task_name(s, then, t);
    keep(s, name ? raw_text_of(name) : (struct text){0});
}

void first_task_take_from_run(const struct settings *s, const char *run_dir)
{
    struct ckpt *c = NULL;
    struct settings *then = NULL;
    struct error ignored;
    if (ckpt_peek_state(run_dir, &c, &ignored) != ST_OK) return;
    if (settings_parse(ckpt_meta(c)->config, run_dir, NULL, 0, &then, &ignored) == ST_OK) take(s, then, c);
    settings_destroy(then);
    ckpt_close(c);
}

bool first_task_array(const struct settings *s, struct named_array *out)
{
    const struct decision *d = decisions_find(s, DECISION);
    if (!d || d->type != DECISION_TEXT) return false;
    *out = state_bytes(FIRST_TASK_ARRAY, d->text, strlen(d->text));
    return true;
}

enum status store_first_task(const struct run_parts *state, struct state_arrays *out, UNUSED struct error *err)
{
    struct named_array array;
    if (first_task_array(state->session->spec.settings, &array)) state_arrays_copy(out, &array, 1);
    return ST_OK;
}

enum status load_first_task(struct run_parts *state, struct ckpt *from, UNUSED struct error *err)
{
    keep(state->session->spec.settings, state_stored_bytes(from, FIRST_TASK_ARRAY));
    return ST_OK;
}

/* Neither imported vectors nor the run's own pretraining have had clients. */
enum status inherit_first_task(struct run_parts *state, UNUSED struct ckpt *from, UNUSED struct error *err)
{
    const struct settings *s = state->session->spec.settings;
    const struct hot_plan *p = state->plan;
    if (!p || !p->then || hot_is_imported(p->ckpt) || (s->pretrain.given && !p->then->pretrain.given)) return ST_OK;
    take(s, p->then, p->ckpt);
    return ST_OK;
}
