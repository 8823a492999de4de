#include "model/members.h"

#include <string.h>

#include "common/math/target.h"

/* ---- making ---- */

/* Member i alone: its own floats of every row, and a seed of its own for dropout. */
static enum status make_member(const struct model_spec *all, size_t i,
                               struct arena *arena, struct model **out, struct error *err)
{
    size_t n = all->cfg.members;
    struct model_spec spec = *all;
    struct model_input *inputs = arena_take(arena, all->n_inputs + 1, sizeof *inputs);
    size_t *dim = arena_take(arena, all->n_tables + 1, sizeof *dim);
    if (inputs == NULL || dim == NULL) return mem_error(err, "members", 0);
    for (size_t t = 0; t < all->n_tables; t++) dim[t] = all->table_dim[t] / n;
    for (size_t j = 0; j < all->n_inputs; j++) {
        inputs[j] = all->inputs[j];
        if (inputs[j].kind == INPUT_ID) inputs[j].width /= n;
    }
    spec.cfg.members = 1;
    spec.inputs = inputs;
    spec.table_dim = dim;
    spec.seed += i;
    return model_create(&spec, out, err);
}

static enum status make_parts(const struct model_spec *spec, struct members *m,
                              struct arena *arena, struct error *err)
{
    m->part = arena_take(arena, m->n, sizeof(struct model_part *));
    for (size_t i = 0; m->part != NULL && i < m->n; i++) {
        m->part[i] = arena_take(arena, spec->n_tables + 1, sizeof **m->part);
        if (m->part[i] == NULL) return mem_error(err, "members", 0);
        for (size_t t = 0; t < spec->n_tables; t++) {
            size_t width = spec->table_dim[t];
            m->part[i][t] = (struct model_part){i * (width / m->n), width};
        }
    }
    return m->part != NULL ? ST_OK : mem_error(err, "members", 0);
}

/* Names and places of the tensors of all. */
static enum status list_tensors(struct model *all, struct error *err)
{
    const struct members *m = all->members;
    all->tensors = NULL;
    all->n_tensors = all->max_tensors = 0;
    for (size_t i = 0; i < m->n; i++) {
        size_t n;
        const struct model_tensor *t = model_tensors(m->model[i], &n);
        for (size_t j = 0; j < n; j++) {
            struct model_tensor own = t[j];
            own.offset += i * m->n_params;
            const char *name =
                i == 0 ? own.name : arena_printf(all->arena, "member%zu/%s", i, own.name);
            TRY(tensors_add(all, name, own, err));
        }
    }
    return ST_OK;
}

static enum status make(const struct model_spec *spec, struct arena *arena,
                        struct model *all, struct error *err)
{
    struct members *m = all->members = arena_take(arena, 1, sizeof *m);
    if (m == NULL) return mem_error(err, "members", 0);
    *m = (struct members){
        .model = arena_take(arena, spec->cfg.members, sizeof(struct model *))};
    if (m->model == NULL) return mem_error(err, "members", 0);
    for (; m->n < spec->cfg.members; m->n++)
        TRY(make_member(spec, m->n, arena, &m->model[m->n], err));
    TRY(make_parts(spec, m, arena, err));
    *all = *m->model[0];
    all->arena = arena;
    all->members = m;
    m->n_params = net_round(all->net.n_params, NET_PAD_X);
    all->net.n_params = m->n * m->n_params;
    return list_tensors(all, err);
}

enum status members_create(const struct model_spec *spec, struct model **out,
                           struct error *err)
{
    struct arena *arena;
    TRY(arena_create(&arena, err));
    struct model *all = arena_take(arena, 1, sizeof *all);
    if (all == NULL) {
        arena_destroy(arena);
        return mem_error(err, "members", 0);
    }
    *all = (struct model){.arena = arena};
    enum status st = make(spec, arena, all, err);
    if (st != ST_OK) {
        if (all->members != NULL) members_destroy(all->members);
        arena_destroy(arena);
        return st;
    }
    *out = all;
    return ST_OK;
}

void members_destroy(struct members *m)
{
    for (size_t i = 0; i < m->n; i++) model_destroy(m->model[i]);
}

/* ---- outputs ---- */

void members_mean(const struct model *m, const float *const *z, size_t n_rows,
                  float *logits)
{
    float own[MOST_MEMBERS];
    size_t K = m->n_tasks, n = m->members->n;
    for (size_t i = 0; i < n_rows * K; i++) {
        for (size_t j = 0; j < n; j++) own[j] = z[j][i];
        logits[i] = (float)target_mean(m->tasks[i % K].loss, own, n);
    }
}

/* ---- a lane ---- */

/* Members have one shape and take turns, so one model_work serves all and stays in the
 * cache. With products on bf16 each has its own, which keeps its rounded weights from
 * lane to lane. */
struct members_work {
    struct arena *arena;
    size_t n;
    struct model_work **work; /* [n] */
    float **row_grad;         /* [n_tables] -> [U_t, dim] of one member */
    double *loss;             /* [K] of one member */
};

/* Distinct rows of a table in a lane: those of the features that read it. */
static size_t most_rows(const struct model *m, const struct model_caps *caps,
                        size_t table)
{
    size_t n = 0;
    for (size_t i = 0; i < m->n_inputs; i++) {
        const struct model_input *in = &m->members->model[0]->inputs[i];
        if (in->kind == INPUT_ID && in->table == table)
            n += caps->max_distinct[in->place];
    }
    return n;
}

static enum status make_work(const struct model *m, const struct model_caps *caps,
                             struct members_work *w, struct error *err)
{
    w->work = arena_take(w->arena, m->members->n, sizeof(struct model_work *));
    w->row_grad = arena_take(w->arena, m->n_tables + 1, sizeof(float *));
    w->loss = arena_take(w->arena, m->n_tasks, sizeof *w->loss);
    if (!w->work || !w->row_grad || !w->loss) return mem_error(err, "members", 0);
    for (size_t t = 0; t < m->n_tables; t++) {
        size_t floats = most_rows(m, caps, t) * m->table_dim[t] + 1;
        w->row_grad[t] = arena_take(w->arena, floats, sizeof(float));
        if (w->row_grad[t] == NULL) return mem_error(err, "members", floats);
    }
    for (; w->n < (m->bf16 != NULL ? m->members->n : 1); w->n++)
        TRY(model_work_create(m->members->model[w->n], caps, &w->work[w->n], err));
    return ST_OK;
}

enum status members_work_create(const struct model *m, const struct model_caps *caps,
                                struct members_work **out, struct error *err)
{
    struct members_work *w = mem_zeroed(1, sizeof *w);
    *out = NULL;
    if (w == NULL) return mem_error(err, "members", sizeof *w);
    enum status st = arena_create(&w->arena, err);
    if (st == ST_OK) st = make_work(m, caps, w, err);
    if (st != ST_OK) {
        members_work_destroy(w);
        return st;
    }
    *out = w;
    return ST_OK;
}

void members_work_destroy(struct members_work *w)
{
    if (w == NULL) return;
    for (size_t i = 0; i < w->n; i++) model_work_destroy(w->work[i]);
    if (w->arena != NULL) arena_destroy(w->arena);
    mem_free(w);
}

void members_work_weigh(struct members_work *w, const double *weight)
{
    for (size_t i = 0; i < w->n; i++) model_work_weigh(w->work[i], weight);
}

void members_work_same_params(struct members_work *w)
{
    if (w->n == 1) return; /* it holds the weights of the last member */
    for (size_t i = 0; i < w->n; i++) model_work_same_params(w->work[i]);
}

/* The member's gradients of rows into its floats of them. */
static void put_rows(const struct model_part *part, size_t dim, size_t n,
                     const float *own, float *all)
{
    for (size_t u = 0; u < n; u++)
        memcpy(all + u * part->width + part->first, own + u * dim, dim * sizeof *all);
}

bool members_step(const struct model *m, const float *params, const struct batch *b,
                  const struct model_rows *rows, const double *scale,
                  struct members_work *w, float *grad, float *const *row_grad,
                  double *loss)
{
    const struct members *members = m->members;
    bool finite = true;
    memset(loss, 0, m->n_tasks * sizeof *loss);
    for (size_t i = 0; i < members->n; i++) {
        const struct model *own = members->model[i];
        struct model_rows part = members_rows(members, i, rows);
        size_t at = i * members->n_params, used = own->net.n_params;
        finite &= model_step(own, params + at, b, &part, scale, w->work[i % w->n],
                             grad + at, w->row_grad, w->loss);
        memset(grad + at + used, 0, (members->n_params - used) * sizeof *grad);
        for (size_t t = 0; t < m->n_tables; t++)
            put_rows(&members->part[i][t], own->table_dim[t], b->tables[t].n,
                     w->row_grad[t], row_grad[t]);
        for (size_t k = 0; k < m->n_tasks; k++)
            loss[k] += w->loss[k] / (double)members->n;
    }
    return finite;
}
