/* Runs each member's step on its slice of the parameters and of the embedding rows. */
#include "model/train/step_ensemble.h"

#include <assert.h>
#include <string.h>

#include "model/train/step.h"

/* In f32 all members share one model_work, which then stays in the cache. In bf16 each
 * member has its own, so that its rounded weights are kept from one lane to the next. */
struct ensemble_work {
    struct arena arena;
    size_t n;                 /* 1, or the number of members */
    struct model_work **work; /* [n]; work[0] is the caller's */
    float **row_grad;         /* [n_tables][U_t, dim] of the current member */
    double *loss;             /* [K] of the current member */
};

/* The most distinct embedding rows that a lane can read from a table. */
static size_t max_distinct_rows(const struct model *m, const struct model_caps *caps,
                                size_t table)
{
    size_t n = 0;
    for (size_t i = 0; i < m->n_inputs; i++) {
        const struct model_input *in = &m->inputs[i];
        if (in->kind == INPUT_ID && in->table == table)
            n += caps->max_distinct[in->place];
    }
    /* A list that is pooled by attention is not among the inputs under its own table. */
    for (size_t i = 0; i < m->n_attention; i++) {
        const struct model_input *list = &m->attention[i].list;
        if (list->table == table) n += caps->max_distinct[list->place];
    }
    return n;
}

static enum status allocate(const struct ensemble *e, const struct model_caps *caps,
                            struct model_work *first, struct ensemble_work *w,
                            struct error *err)
{
    const struct model *m = e->members[0];
    ARENA_ARRAY(&w->arena, w->work, e->n);
    ARENA_ARRAY(&w->arena, w->loss, m->n_tasks);
    ARENA_ARRAY(&w->arena, w->row_grad, m->n_tables);
    for (size_t t = 0; w->row_grad != NULL && t < m->n_tables; t++) {
        size_t floats = max_distinct_rows(m, caps, t) * m->table_dim[t];
        ARENA_ARRAY(&w->arena, w->row_grad[t], floats);
    }
    TRY(arena_status(&w->arena, "the ensemble's gradients", err));
    w->work[0] = first;
    for (w->n = 1; m->bf16 != NULL && w->n < e->n; w->n++)
        TRY(model_work_create(e->members[w->n], caps, &w->work[w->n], err));
    return ST_OK;
}

enum status ensemble_work_create(const struct ensemble *e, const struct model_caps *caps,
                                 struct model_work *first, struct ensemble_work **out,
                                 struct error *err)
{
    struct ensemble_work *w = mem_zeroed(1, sizeof *w);
    if (w == NULL) return mem_error(err, "the ensemble's gradients", sizeof *w);
    enum status st = allocate(e, caps, first, w, err);
    if (st != ST_OK) ensemble_work_destroy(w);
    *out = st == ST_OK ? w : NULL;
    return st;
}

void ensemble_work_destroy(struct ensemble_work *w)
{
    if (w == NULL) return;
    for (size_t i = 1; i < w->n; i++) model_work_destroy(w->work[i]);
    arena_close(&w->arena);
    mem_free(w);
}

void ensemble_work_weigh(struct ensemble_work *w, const double *weight)
{
    for (size_t i = 1; i < w->n; i++) model_work_weigh(w->work[i], weight);
}

bool ensemble_work_same_params(struct ensemble_work *w)
{
    for (size_t i = 1; i < w->n; i++) model_work_same_params(w->work[i]);
    return w->n > 1;
}

/* Copies one member's gradients own[n, dim] into its columns of the full rows. */
static void copy_to_slice(const struct model_part *slice, size_t dim, size_t n,
                          const float *own, float *all)
{
    assert(slice->first + dim <= slice->width);
    for (size_t u = 0; u < n; u++)
        memcpy(all + u * slice->width + slice->first, own + u * dim, dim * sizeof *all);
}

bool ensemble_step(const struct ensemble *e, const float *params, const struct batch *b,
                   const struct model_rows *rows, const double *scale,
                   struct ensemble_work *w, float *grad, float *const *row_grad,
                   double *loss)
{
    assert(w->n == 1 || w->n == e->n);
    bool finite = true;
    memset(loss, 0, e->members[0]->n_tasks * sizeof *loss);
    for (size_t i = 0; i < e->n; i++) {
        const struct model *m = e->members[i];
        struct model_rows own = ensemble_rows(e, i, rows);
        size_t at = i * e->stride, used = m->net.n_params;
        finite &= step_one_model(m, params + at, b, &own, scale, w->work[i % w->n],
                                 grad + at, w->row_grad, w->loss);
        memset(grad + at + used, 0, (e->stride - used) * sizeof *grad);
        for (size_t t = 0; t < m->n_tables; t++)
            copy_to_slice(&e->slices[i][t], m->table_dim[t], b->tables[t].n,
                          w->row_grad[t], row_grad[t]);
        for (size_t k = 0; k < m->n_tasks; k++) loss[k] += w->loss[k] / (double)e->n;
    }
    return finite;
}
