/* Stores, loads, inherits and shares the factors on the scores. Only the leader keeps the sums behind them up to
 * date. */
#include "worker/calibrate/applied/session_factors.h"

#include <string.h>

#include "common/kinds/loss.h"
#include "common/store/ckpt/ckpt.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/hot/plan/hot_intact.h"
#include "worker/state/part_functions.h"

#define SUMS_ARRAY "factor_sums"

enum { SUMS_OF_TASK = sizeof(struct factor_sums) / sizeof(double) };

static bool suits(const struct settings *s, size_t task)
{
    return factor_suits_amount(&s->tasks[task]) || factor_suits_odds(s, task);
}

static bool suits_any(const struct settings *s)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (suits(s, k)) return true;
    return false;
}

static const struct named_array *find_state(void *ckpt, const char *name)
{
    return ckpt_find_state(ckpt, name);
}

/* Reads the factors from a checkpoint, which may be NULL. */
static enum status read_factors(const struct settings *s, struct ckpt *ckpt, struct factors **out, struct error *err)
{
    const struct fit_source from = {find_state, ckpt};
    if (!ckpt) return factors_read(s, NULL, out, err);
    TRY(ckpt_read_state(ckpt, err));
    const enum status st = factors_read(s, &from, out, err);
    return st == ST_OK ? ST_OK : error_wrap(err, st, "%s", ckpt_path(ckpt));
}

enum status session_read_factors(struct session *s, struct ckpt *ckpt, struct error *err)
{
    struct factors *f;
    TRY(read_factors(s->spec.settings, ckpt, &f, err));
    factors_destroy(s->factors);
    s->factors = f;
    return ST_OK;
}

enum status session_share_factors(struct session *s, struct error *err)
{
    const size_t bytes = s->spec.settings->n_tasks * sizeof *s->factors->of_task;
    struct buffer told = {0};
    if (!suits_any(s->spec.settings)) return ST_OK;
    if (!team_self(s->team)) buffer_add(&told, s->factors->of_task, bytes);
    const enum status st = team_tell(s->team, &told, err);
    for (size_t k = 0; st == ST_OK && told.n == bytes && k < s->spec.settings->n_tasks; k++) {
        double factor;
        memcpy(&factor, told.text + k * sizeof factor, sizeof factor);
        if (factor != s->factors->of_task[k]) factors_set(s->factors, k, factor);
    }
    buffer_close(&told);
    return st;
}

/* ---- as a part of the state ---- */

/* Returns the checkpoint's sums of labels and predictions for n_tasks tasks, or NULL. */
static const struct factor_sums *stored_sums(struct ckpt *ckpt, size_t n_tasks)
{
    const struct named_array *a = ckpt_find_state(ckpt, SUMS_ARRAY);
    return a && a->type == DTYPE_F64 && a->rows == n_tasks && a->cols == SUMS_OF_TASK ? a->data : NULL;
}

/* Gives the session a copy of these sums of labels and predictions, or empty ones for NULL. */
static enum status begin_sums(struct session *s, const struct factor_sums *sums, struct error *err)
{
    const size_t n = s->spec.settings->n_tasks;
    mem_free(s->factor_sums);
    s->factor_sums = mem_zeroed(n, sizeof *sums);
    if (!s->factor_sums) return mem_error(err, "the factors of scores", n * sizeof *sums);
    if (sums) memcpy(s->factor_sums, sums, n * sizeof *sums);
    return ST_OK;
}

enum status store_factors(const struct run_parts *state, struct state_arrays *out, UNUSED struct error *err)
{
    const struct session *s = state->session;
    const struct named_array sums = {SUMS_ARRAY, DTYPE_F64, s->spec.settings->n_tasks, SUMS_OF_TASK, 0, s->factor_sums};
    state_arrays_copy(out, s->factors->arrays, s->factors->n_arrays);
    if (s->factor_sums) state_arrays_copy(out, &sums, 1);
    return ST_OK;
}

/* If the checkpoint has no sums, an ordinary run goes on without measuring factors, as it began. A followed job has no
 * end, so it starts measuring. */
enum status load_factors(struct run_parts *state, struct ckpt *from, struct error *err)
{
    struct session *s = state->session;
    TRY(session_read_factors(s, from, err));
    const struct factor_sums *sums = stored_sums(from, s->spec.settings->n_tasks);
    return suits_any(s->spec.settings) && (sums || session_follows(s)) ? begin_sums(s, sums, err) : ST_OK;
}

/* For a hot start, takes over a task's factor, or its lack of one. A new task, or one with a new output or loss,
 * starts with the factor 1. The sums behind the factor are taken over too, unless the task's labels have changed. */
static void inherit_task(struct session *s, size_t task, const struct factors *old, const struct factor_sums *sums)
{
    const struct hot_task *t = old ? &s->changes->tasks[task] : NULL;
    const enum loss_kind loss = s->spec.settings->tasks[task].loss;
    struct factor_sums *own = &s->factor_sums[task];
    const bool is_old = t && t->old != SIZE_MAX, is_binary = loss_is_binary(loss);
    if (is_binary) own->odds.earlier_factor = is_old ? old->of_task[t->old] : 1;
    if (!is_old || t->other_output || old->settings->tasks[t->old].loss != loss) {
        factors_set(s->factors, task, 1);
        return;
    }
    if (old->exists[t->old]) factors_set(s->factors, task, old->of_task[t->old]);
    if (!sums || t->other_labels) return;
    if (is_binary)
        own->odds.past = own->odds.positives = sums[t->old].odds.positives;
    else
        own->earlier = own->all = sums[t->old].all;
}

enum status inherit_factors(struct run_parts *state, struct ckpt *from, struct error *err)
{
    struct session *s = state->session;
    const struct settings *now = s->spec.settings, *then = s->changes ? s->changes->old_settings : NULL;
    struct factors *old = NULL;
    TRY(session_read_factors(s, NULL, err));
    if (!suits_any(now)) return ST_OK;
    TRY(begin_sums(s, NULL, err));
    if (then) TRY(read_factors(then, from, &old, err));
    const struct factor_sums *sums = then ? stored_sums(from, then->n_tasks) : NULL;
    for (size_t k = 0; k < now->n_tasks; k++)
        if (suits(now, k)) inherit_task(s, k, old, sums);
    factors_destroy(old);
    return ST_OK;
}

enum status session_review_factors(struct session *s, const struct hot_plan *plan, struct error *err)
{
    enum model_change change;
    if (!s->changes || !s->factor_sums) return ST_OK;
    const struct hot_model m = {.graph = model_graph(s->model), .changes = s->changes};
    TRY(hot_model_change(s->schema, s->changes->old_settings, s->hot, &change, err));
    for (size_t k = 0; k < s->spec.settings->n_tasks; k++) {
        struct hot_remains remains;
        if (!factor_suits_odds(s->spec.settings, k) || s->changes->tasks[k].old == SIZE_MAX) continue;
        TRY(hot_remains_of(plan, &m, change, k, &remains, err));
        if (remains.is_intact) continue;
        s->factor_sums[k].odds.past = 0;
        factors_set(s->factors, k, s->factors->of_task[k]); /* it has one now, also if the source had none */
    }
    return ST_OK;
}
