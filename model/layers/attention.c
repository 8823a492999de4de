#include "model/layers/attention.h"

#include <string.h>

#include "common/math/vec.h"
#include "model/layers/gather.h"
#include "model/plan/compile.h"

enum { PIECE = 128 /* occurrences that go through the MLP together */ };

/* ---- the plan ---- */

static bool takes_part(const struct model *m, const struct model_attention *a)
{
    return !m->inputs[a->input].direct;
}

/* The shapes of its layers. They are NULL if memory ran out. */
static struct attention_mlp mlp_of(struct arena *arena, size_t dim, const struct sizes_cfg *hidden,
                                   enum activation activation)
{
    struct attention_mlp mlp = {.dim = dim, .activation = activation, .n_layers = hidden->n + 1};
    mlp.layers = arena_take(arena, mlp.n_layers, sizeof *mlp.layers);
    for (size_t i = 0, width = 4 * dim; mlp.layers != NULL && i < mlp.n_layers; width = mlp.layers[i++].out)
        mlp.layers[i] = (struct net_layer){.in = width, .out = i < hidden->n ? hidden->v[i] : 1};
    return mlp;
}

static enum status make(struct model *m, const struct model_attention *spec,
                        struct attention *a, struct error *err)
{
    struct model_input *in = &m->inputs[spec->input];
    *a = (struct attention){.name = in->name,
                            .list = *in,
                            .target = m->inputs[spec->target],
                            .mlp = mlp_of(m->arena, in->width, &spec->layers, spec->activation)};
    if (a->mlp.layers == NULL) return mem_error(err, "attention", 0);
    in->place = m->n_ids + m->n_attention;
    in->table = m->n_tables + m->n_attention;
    in->pool = POOL_SUM;
    in->project = false;
    m->table_dim[in->table] = in->width;
    m->n_attention++;
    return ST_OK;
}

enum status attention_inputs(struct model *m, const struct model_spec *s,
                             struct error *err)
{
    if (s->n_attention == 0) return ST_OK;
    m->attention = arena_take(m->arena, s->n_attention, sizeof *m->attention);
    if (m->attention == NULL) return mem_error(err, "attention", 0);
    for (size_t i = 0; i < s->n_attention; i++)
        if (takes_part(m, &s->attention[i]))
            TRY(make(m, &s->attention[i], &m->attention[m->n_attention], err));
    return ST_OK;
}

/* The last bias starts at 1: with small weights a fresh model pools by sum, which its
 * gradients need, and not by next to nothing. */
static void place_parameters(struct plan *p, const char *name, const struct attention_mlp *mlp)
{
    for (size_t i = 0; i < mlp->n_layers; i++) {
        struct net_layer *l = &mlp->layers[i];
        l->ldw = l->out == 1 ? 1 : net_round(l->out, NET_PAD);
        l->w = plan_params(p, l->in * l->ldw);
        l->b = plan_params(p, l->out);
        const struct op_matrix w = {.in = l->in, .out = l->out, .w = l->w, .ldw = l->ldw};
        plan_tensor(p, tensor_of_weights(&w, 0, l->in, 0, l->out), "%s/layer%zu/w", name, i);
        plan_tensor(p, tensor_of_vector(l->b, l->out, i + 1 == mlp->n_layers ? 1 : 0), "%s/layer%zu/b", name, i);
    }
}

void attention_plan(struct plan *p)
{
    for (const struct attention *a = p->m->attention; a != NULL && a < p->m->attention + p->m->n_attention; a++)
        place_parameters(p, plan_text(p, "attention/%s", a->name), &a->mlp);
}

struct attention_mlp attention_plan_mlp(struct plan *p, const char *name, size_t dim,
                                        const struct sizes_cfg *hidden, enum activation activation)
{
    const struct attention_mlp mlp = mlp_of(p->m->arena, dim, hidden, activation);
    if (mlp.layers != NULL)
        place_parameters(p, name, &mlp);
    else
        plan_fail_memory(p);
    return mlp;
}

void attention_print(FILE *f, const struct attention *a)
{
    fprintf(f, "attention %s to %s [%zu", a->name, a->target.name, a->mlp.layers[0].in);
    for (size_t j = 0; j < a->mlp.n_layers; j++) fprintf(f, " %zu", a->mlp.layers[j].out);
    fputs("]\n", f);
}

/* ---- memory ---- */

/* An occurrence of a list. */
struct occurrence {
    size_t example;
    const float *e;
    float factor; /* the item's weight; 1 without one */
};

/* Activations of a layer for a piece. */
struct activations {
    float *y; /* [PIECE, ld] */
    size_t ld;
};

struct attention_work {
    struct attention_view view;
    struct batch_id *ids;   /* [n_ids + n_attention] */
    const float **rows;     /* [n_tables + n_attention] */
    const uint32_t **place; /* the same */
    const float *const **at; /* the same */
    struct model_part *part; /* the same */
    const uint32_t **one_hot;
    uint32_t *identity;            /* [max_rows] 0, 1, 2, ... */
    float **pooled;                /* [n_attention] -> [max_rows, dim] */
    struct activations x, *layers; /* x: the MLP's input; layers: of the longest MLP */
    struct occurrence piece[PIECE];
    size_t n_layers, max_rows;
    struct arena arena;
};

static size_t widest(const struct model *m, size_t layer)
{
    size_t n = 1;
    for (size_t i = 0; i < m->n_attention; i++) {
        const struct attention *a = &m->attention[i];
        if (layer < a->mlp.n_layers && a->mlp.layers[layer].out > n) n = a->mlp.layers[layer].out;
    }
    return n;
}

static void take_activations(struct attention_work *w, size_t width,
                             struct activations *out)
{
    out->ld = net_round(width, NET_PAD);
    out->y = arena_take(&w->arena, PIECE * out->ld, sizeof *out->y);
}

static void take_layers(const struct model *m, struct attention_work *w)
{
    size_t dim = 1;
    for (size_t i = 0; i < m->n_attention; i++) {
        if (m->attention[i].mlp.n_layers > w->n_layers)
            w->n_layers = m->attention[i].mlp.n_layers;
        if (m->attention[i].list.width > dim) dim = m->attention[i].list.width;
    }
    w->layers = arena_take(&w->arena, w->n_layers, sizeof *w->layers);
    take_activations(w, 4 * dim, &w->x);
    for (size_t j = 0; w->layers != NULL && j < w->n_layers; j++) take_activations(w, widest(m, j), &w->layers[j]);
}

static enum status take_all(const struct model *m, struct attention_work *w, struct error *err)
{
    struct arena *a = &w->arena;
    size_t n_tables = m->n_tables + m->n_attention, n = m->n_attention;
    w->ids = arena_take(a, m->n_ids + n, sizeof *w->ids);
    w->rows = arena_take(a, n_tables, sizeof *w->rows);
    w->place = arena_take(a, n_tables, sizeof *w->place);
    w->at = arena_take(a, n_tables, sizeof *w->at);
    w->part = arena_take(a, n_tables, sizeof *w->part);
    w->one_hot = arena_take(a, m->n_one_hot + 1, sizeof *w->one_hot);
    w->identity = arena_take(a, w->max_rows + 1, sizeof *w->identity);
    w->pooled = arena_take(a, n, sizeof *w->pooled);
    take_layers(m, w);
    TRY(arena_status(a, "attention", err));
    for (size_t i = 0; i < w->max_rows; i++) w->identity[i] = (uint32_t)i;
    for (size_t i = 0; i < n; i++) {
        size_t floats = w->max_rows * m->attention[i].list.width + 1;
        w->pooled[i] = arena_take(a, floats, sizeof *w->pooled[i]);
    }
    return arena_status(a, "attention", err);
}

enum status attention_work_create(const struct model *m, size_t max_rows,
                                  struct attention_work **out, struct error *err)
{
    *out = NULL;
    if (m->n_attention == 0) return ST_OK;
    struct attention_work *w = mem_zeroed(1, sizeof *w);
    if (w == NULL) return mem_error(err, "attention", sizeof *w);
    w->max_rows = max_rows;
    enum status st = take_all(m, w, err);
    if (st != ST_OK) {
        attention_work_destroy(w);
        return st;
    }
    *out = w;
    return ST_OK;
}

void attention_work_destroy(struct attention_work *w)
{
    if (w != NULL) arena_close(&w->arena);
    mem_free(w);
}

/* ---- the view ---- */

static void view_batch(const struct model *m, const struct batch *b, size_t first,
                       size_t n, struct attention_work *w)
{
    struct batch *v = &w->view.batch;
    *v = *b;
    v->n_rows = n;
    v->ids = w->ids;
    v->one_hot = w->one_hot;
    if (v->dense != NULL) v->dense += first * b->n_dense;
    for (size_t i = 0; i < m->n_one_hot; i++) w->one_hot[i] = b->one_hot[i] + first;
    for (size_t i = 0; i < m->n_ids; i++) {
        w->ids[i] = b->ids[i];
        if (b->ids[i].off != NULL) {
            w->ids[i].off += first;
        } else {
            w->ids[i].idx += first;
            w->ids[i].n = n; /* readers look ahead up to it */
        }
    }
    for (size_t i = 0; i < m->n_attention; i++)
        w->ids[m->n_ids + i] = (struct batch_id){
            .n_distinct = n, .row = w->identity, .n = n, .idx = w->identity};
}

static void view_rows(const struct model *m, const struct model_rows *rows,
                      struct attention_work *w)
{
    for (size_t t = 0; t < m->n_tables; t++) {
        w->rows[t] = rows->rows[t];
        w->place[t] = rows->place != NULL ? rows->place[t] : NULL;
        w->at[t] = rows->at != NULL ? rows->at[t] : NULL;
        w->part[t] = rows->part != NULL ? rows->part[t]
                                        : (struct model_part){0, m->table_dim[t]};
    }
    for (size_t i = 0; i < m->n_attention; i++) {
        w->rows[m->n_tables + i] = w->pooled[i];
        w->part[m->n_tables + i] = (struct model_part){0, m->attention[i].list.width};
    }
    w->view.rows = (struct model_rows){w->rows, w->place, w->at, w->part, NULL};
    w->view.pooled = w->pooled;
}

const struct attention_view *attention_view_of(const struct model *m, const struct batch *b,
                                               const struct model_rows *rows,
                                               size_t first, size_t n,
                                               struct attention_work *w)
{
    view_batch(m, b, first, n, w);
    view_rows(m, rows, w);
    return &w->view;
}

/* ---- pieces ---- */

struct cursor {
    size_t example, end; /* examples [example, end) are left ... */
    size_t at;           /* ... of the first one, from this occurrence on */
};

/* The next occurrences, PIECE at most, with their inputs [e, q, e - q, e q] in w->x. */
static size_t next_piece(const struct attention *a, const struct batch *b,
                         const struct model_rows *rows, struct cursor *c,
                         struct attention_work *w)
{
    const struct batch_id *list = &b->ids[a->list.place], *of = &b->ids[a->target.place];
    size_t n = 0, dim = a->list.width;
    for (; c->example < c->end; c->at = gather_first(list, ++c->example)) {
        size_t q_row = of->row[of->idx[c->example]];
        const float *q = gather_row(rows, a->target.table, q_row, dim);
        for (; c->at < gather_first(list, c->example + 1); c->at++) {
            if (n == PIECE) return n;
            size_t e_row = list->row[list->idx[c->at]];
            const float *e = gather_row(rows, a->list.table, e_row, dim);
            float *x = w->x.y + n * w->x.ld;
            for (size_t k = 0; k < dim; k++) {
                x[k] = e[k];
                x[dim + k] = q[k];
                x[2 * dim + k] = e[k] - q[k];
                x[3 * dim + k] = e[k] * q[k];
            }
            w->piece[n++] = (struct occurrence){c->example, e, gather_factor(list, c->at, 1)};
        }
    }
    return n;
}

/* Weights a_j of a piece; they stand in the last layer's activations. */
static const struct activations *score(const struct attention *a, const float *params,
                                       size_t n, struct attention_work *w)
{
    const struct activations *x = &w->x;
    for (size_t j = 0; j < a->mlp.n_layers; j++) {
        const struct net_layer *l = &a->mlp.layers[j];
        struct activations *y = &w->layers[j];
        layers_product(PRODUCT_SCORING, n, l->in, l->out, x->y, x->ld, params + l->w, l->ldw,
                       params + l->b, y->y, y->ld);
        if (j + 1 < a->mlp.n_layers)
            layers_activate(a->mlp.activation, n, l->out, y->y, NULL, y->ld);
        x = y;
    }
    return x;
}

void attention_pool(const struct model *m, size_t i, const float *params, struct attention_work *w)
{
    const struct attention *a = &m->attention[i];
    size_t dim = a->list.width, n = w->view.batch.n_rows, some;
    struct cursor c = {0, n, gather_first(&w->ids[a->list.place], 0)};
    memset(w->pooled[i], 0, n * dim * sizeof(float));
    while ((some = next_piece(a, &w->view.batch, &w->view.rows, &c, w)) > 0) {
        const struct activations *s = score(a, params, some, w);
        for (size_t o = 0; o < some; o++)
            vec_axpy(dim, w->piece[o].factor * s->y[o * s->ld], w->piece[o].e,
                     w->pooled[i] + w->piece[o].example * dim);
    }
}

const struct attention_view *attention_score(const struct model *m, const float *params,
                                             const struct batch *b, const struct model_rows *rows,
                                             size_t first, size_t n, struct attention_work *w)
{
    attention_view_of(m, b, rows, first, n, w);
    for (size_t i = 0; i < m->n_attention; i++) attention_pool(m, i, params, w);
    return &w->view;
}
