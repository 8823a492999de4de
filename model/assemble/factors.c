#include "model/assemble/factors.h"

#include <math.h>

#include "common/kinds/loss.h"

#define WHAT "the factors of amounts"

bool factor_suits(const struct task_cfg *t)
{
    return loss_entries[t->loss]->link == LINK_EXPM1 && !t->loss_expression.text;
}

void factors_set(struct factors *f, size_t task, double factor)
{
    f->of_task[task] = factor;
    f->exists[task] = true;
    f->n_arrays = 0;
    for (size_t k = 0; k < f->settings->n_tasks; k++)
        if (f->exists[k]) f->arrays[f->n_arrays++] = f->of_all[k];
}

static enum status read_task(struct factors *f, size_t task, const struct fit_source *from, struct error *err)
{
    const char *name = arena_printf(&f->arena, FACTOR_PREFIX "%s", f->settings->tasks[task].name);
    TRY(arena_status(&f->arena, WHAT, err));
    f->of_task[task] = 1;
    f->of_all[task] = (struct named_array){name, DTYPE_F64, 1, 0, 0, &f->of_task[task]};
    const struct named_array *a = from ? from->find(from->arg, name) : NULL;
    if (!a) return ST_OK;
    const double factor = a->type == DTYPE_F64 && a->rows == 1 && !a->cols ? *(const double *)a->data : 0;
    if (!(factor > 0 && isfinite(factor)) || loss_entries[f->settings->tasks[task].loss]->link != LINK_EXPM1)
        return error_set(err, ST_MISMATCH, "the array %s is malformed: expected a positive factor of an amount", name);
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

float factors_for_loss(const struct factors *f, size_t task, enum loss_kind judged_by, float score)
{
    return loss_entries[judged_by]->link == LINK_EXPM1 ? (float)((double)score / f->of_task[task]) : score;
}
