#include "model/assemble/factors.h"

#include <math.h>

#include "common/kinds/loss.h"
#include "common/math/fmath.h"
#include "data/feature/funnel.h"

#define WHAT "the factors of scores"

static bool has_logarithms(const struct task_cfg *t)
{
    return loss_entries[t->loss]->link == LINK_EXPM1;
}

bool factor_suits_amount(const struct task_cfg *t)
{
    return has_logarithms(t) && !t->loss_expression.text;
}

bool factor_suits_odds(const struct settings *s, size_t task)
{
    /* A calibration from few labels falls back on the factor, except that of a followed job. */
    const bool is_renewed = s->follow.enabled && calibration_covers(s, task);
    return loss_is_binary(s->tasks[task].loss) && !s->tasks[task].loss_expression.text && !is_renewed;
}

void factors_set(struct factors *f, size_t task, double factor)
{
    const bool is_of_odds = loss_is_binary(f->settings->tasks[task].loss);
    f->of_task[task] = factor;
    f->of_amount[task] = is_of_odds ? 1 : factor;
    f->shift[task] = is_of_odds ? (float)fmath_log(factor) : 0;
    f->has_shift |= f->shift[task] != 0;
    f->exists[task] = true;
    f->n_arrays = 0;
    for (size_t k = 0; k < f->settings->n_tasks; k++)
        if (f->exists[k]) f->arrays[f->n_arrays++] = f->of_all[k];
}

static enum status read_task(struct factors *f, size_t task, const struct fit_source *from, struct error *err)
{
    const struct task_cfg *t = &f->settings->tasks[task];
    const char *name = arena_printf(&f->arena, FACTOR_PREFIX "%s", t->name);
    TRY(arena_status(&f->arena, WHAT, err));
    f->of_task[task] = f->of_amount[task] = 1;
    f->of_all[task] = (struct named_array){name, DTYPE_F64, 1, 0, 0, &f->of_task[task]};
    const struct named_array *a = from ? from->find(from->arg, name) : NULL;
    if (!a) return ST_OK;
    const double factor = a->type == DTYPE_F64 && a->rows == 1 && !a->cols ? *(const double *)a->data : 0;
    if (!(factor > 0 && isfinite(factor)) || !(has_logarithms(t) || loss_is_binary(t->loss)))
        return error_set(err, ST_MISMATCH, "the array %s is malformed: expected a positive factor of odds or amounts",
                         name);
    factors_set(f, task, factor);
    return ST_OK;
}

enum status factors_read(const struct settings *s, const struct fit_source *from, struct factors **out,
                         struct error *err)
{
    struct factors *f = mem_zeroed(1, sizeof *f);
    if (!f) return mem_error(err, WHAT, sizeof *f);
    f->settings = s;
    ARENA_ARRAY(&f->arena, f->of_task, s->n_tasks);
    ARENA_ARRAY(&f->arena, f->of_amount, s->n_tasks);
    ARENA_ARRAY(&f->arena, f->shift, s->n_tasks);
    ARENA_ARRAY(&f->arena, f->exists, s->n_tasks);
    ARENA_ARRAY(&f->arena, f->arrays, s->n_tasks);
    ARENA_ARRAY(&f->arena, f->of_all, s->n_tasks);
    enum status st = arena_status(&f->arena, WHAT, err);
    for (size_t k = 0; k < s->n_tasks && st == ST_OK; k++) st = read_task(f, k, from, err);
    if (st == ST_OK)
        *out = f;
    else
        factors_destroy(f);
    return st;
}

void factors_destroy(struct factors *f)
{
    if (!f) return;
    arena_close(&f->arena);
    mem_free(f);
}

static bool is_calibrated(const struct calibration *c, size_t task)
{
    return c && c->maps[task];
}

bool factors_move(const struct factors *f, const struct calibration *c, size_t task)
{
    const size_t step = funnel_step(f->settings, task);
    if (is_calibrated(c, task)) return false;
    return f->shift[task] != 0 ||
           (step && step != SIZE_MAX && factors_move(f, c, f->settings->model.steps.v[step - 1]));
}

static void shift_funnel(const struct factors *f, const struct calibration *c, float *logits)
{
    const struct sizes_cfg *steps = &f->settings->model.steps;
    float before = 0, shifted = 0; /* the logit of the step before, without and with its factor */
    for (size_t i = 0; i < steps->n; i++) {
        const size_t k = steps->v[i];
        const float z = logits[k], most = shifted + (z > before ? z - before : 0);
        const bool may_rise_above = i && (shifted != before || f->shift[k] != 0);
        if (!is_calibrated(c, k)) logits[k] = may_rise_above && z + f->shift[k] > most ? most : z + f->shift[k];
        before = z;
        shifted = logits[k];
    }
}

void factors_shift(const struct factors *f, const struct calibration *c, size_t n_rows, float *logits)
{
    if (!f || !f->has_shift) return;
    const size_t n_tasks = f->settings->n_tasks;
    for (size_t k = 0; k < n_tasks; k++) {
        const float shift = f->shift[k];
        if (shift == 0 || is_calibrated(c, k) || funnel_step(f->settings, k) != SIZE_MAX) continue;
        for (size_t i = k; i < n_rows * n_tasks; i += n_tasks) logits[i] += shift;
    }
    for (size_t i = 0; f->settings->model.steps.n && i < n_rows; i++) shift_funnel(f, c, logits + i * n_tasks);
}

float factors_for_loss(const struct factors *f, size_t task, enum loss_kind judged_by, float score)
{
    return loss_entries[judged_by]->link == LINK_EXPM1 ? (float)((double)score / f->of_amount[task]) : score;
}
