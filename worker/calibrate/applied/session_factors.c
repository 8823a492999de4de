/* Stores, loads, inherits and shares the factors that correct the predictions of regression tasks. Only the leader
 * keeps the sums behind them up to date. */
#include "worker/calibrate/applied/session_factors.h"

#include <string.h>

#include "common/store/ckpt/ckpt.h"
#include "worker/hot/plan/hot_changes.h"
#include "worker/state/part_functions.h"

#define SUMS_ARRAY "factor_sums"

enum { SUMS_OF_TASK = sizeof(struct factor_sums) / sizeof(double) };

static bool has_amount(const struct settings *s)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (factor_suits(&s->tasks[k])) return true;
    return false;
}

static const struct named_array *find_state(void *ckpt, const char *name)
{
    return ckpt_find_state(ckpt, name);
}

/* Reads the regression tasks' correction factors from a checkpoint, which may be NULL. */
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
    if (!has_amount(s->spec.settings)) return ST_OK;
    if (!team_self(s->team)) buffer_add(&told, s->factors->of_task, bytes);
    const enum status st = team_tell(s->team, &told, err);
    if (st == ST_OK && told.n == bytes) memcpy(s->factors->of_task, told.text, bytes);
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
    if (!s->factor_sums) return mem_error(err, "the factors of amounts", n * sizeof *sums);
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

/* For a resume, loads the factors that correct the regression tasks' predictions, and the sums of labels and
 * predictions that they come from. If the checkpoint has no sums, an ordinary run goes on without measuring factors,
 * as it began. A followed job has no end, so it starts measuring. */
enum status load_factors(struct run_parts *state, struct ckpt *from, struct error *err)
{
    struct session *s = state->session;
    TRY(session_read_factors(s, from, err));
    const struct factor_sums *sums = stored_sums(from, s->spec.settings->n_tasks);
    return has_amount(s->spec.settings) && (sums || session_follows(s)) ? begin_sums(s, sums, err) : ST_OK;
}

/* For a hot start, takes over the factor that corrects a regression task's predictions, or its lack of one. A new
 * task, or one with a new output or loss, starts with the factor 1. The sums of labels and predictions behind the
 * factor are taken over too, unless the task's labels have changed. */
static void inherit_task(struct session *s, size_t task, const struct factors *old, const struct factor_sums *sums)
{
    const struct hot_task *t = old ? &s->changes->tasks[task] : NULL;
    const enum loss_kind loss = s->spec.settings->tasks[task].loss;
    if (!t || t->old == SIZE_MAX || t->other_output || old->settings->tasks[t->old].loss != loss) {
        factors_set(s->factors, task, 1);
        return;
    }
    if (old->exists[t->old]) factors_set(s->factors, task, old->of_task[t->old]);
    if (sums && !t->other_labels) s->factor_sums[task] = (struct factor_sums){sums[t->old].all, sums[t->old].all};
}

enum status inherit_factors(struct run_parts *state, struct ckpt *from, struct error *err)
{
    struct session *s = state->session;
    const struct settings *now = s->spec.settings, *then = s->changes ? s->changes->old_settings : NULL;
    struct factors *old = NULL;
    TRY(session_read_factors(s, NULL, err));
    if (!has_amount(now)) return ST_OK;
    TRY(begin_sums(s, NULL, err));
    if (then) TRY(read_factors(then, from, &old, err));
    const struct factor_sums *sums = then ? stored_sums(from, then->n_tasks) : NULL;
    for (size_t k = 0; k < now->n_tasks; k++)
        if (factor_suits(&now->tasks[k])) inherit_task(s, k, old, sums);
    factors_destroy(old);
    return ST_OK;
}
