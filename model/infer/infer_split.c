/* Computes the partial results of users and items, and logits from them (infer_split.h). */
#include <assert.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/math/gemm/gemm.h"
#include "common/math/vec.h"
#include "model/ensemble.h"
#include "model/infer/infer_split_impl.h"
#include "model/layers/gather.h"

static_assert((int)INFER_SPLIT_ROWS <= (int)NET_CHUNK, "a call's rows fit one chunk");

/* One ensemble member's forward pass over the user's inputs, the item's, or those of the pair. */
struct pass {
    const struct infer_split *s;
    const struct infer *f; /* the ensemble member's scorer */
    size_t member;
    const struct role_plan *role;
    struct infer_work *w;
    const struct batch *batch;
    struct model_rows rows;
    const struct infer_projected *projected;
    size_t first, n;
};

/* Rows of floats with a stride. */
struct columns {
    float *v;
    size_t ld;
};

static struct columns from_column(struct columns c, size_t column)
{
    return (struct columns){c.v + column, c.ld};
}

static struct columns buffer_of(const struct pass *p, size_t buf)
{
    return (struct columns){p->w->chunk->act[buf], p->f->m->net.buffers[buf].width};
}

/* Returns the columns of the tasks' logits. They stand side by side in a model with direct inputs, which are
 * features whose weights are added straight to the logits. */
static struct columns direct_logits(const struct pass *p)
{
    const struct net_head *head = &p->f->m->net.heads[0];
    return from_column(buffer_of(p, head->buf), head->col);
}

static void copy_rows(size_t n, size_t width, struct columns from, struct columns to)
{
    for (size_t r = 0; r < n; r++) memcpy(to.v + r * to.ld, from.v + r * from.ld, width * sizeof *to.v);
}

static void clear_rows(size_t n, size_t width, struct columns c)
{
    for (size_t r = 0; r < n; r++) memset(c.v + r * c.ld, 0, width * sizeof *c.v);
}

/* ---- what all roles do ---- */

static struct pass begin_pass(const struct infer_split *s, enum infer_role role, size_t member,
                              const struct infer_split_rows *in, struct infer_work *w)
{
    const struct ensemble *e = s->f->m->ensemble;
    struct pass p = {.s = s,
                     .f = infer_of_member(s->f, member),
                     .member = member,
                     .role = &s->roles[role],
                     .w = w,
                     .batch = in->batch,
                     .rows = e != NULL ? ensemble_rows(e, member, in->rows) : *in->rows,
                     .projected = in->projected,
                     .first = in->first,
                     .n = in->n};
    assert(in->n <= INFER_SPLIT_ROWS);
    w->chunk->n = in->n;
    w->chunk->act[NET_Y] = w->y;
    w->chunk->weights = p.f->rounded;
    return p;
}

static void gather_side_by_side(const struct pass *p, const struct input_list *inputs, struct columns to)
{
    for (size_t i = 0; i < inputs->n; i++) {
        infer_gather(p->f->m, inputs->v[i], p->w->chunk, to.v, to.ld);
        to.v += p->f->m->inputs[inputs->v[i]].width;
    }
}

static void run_steps(const struct pass *p, size_t first, size_t end)
{
    for (size_t i = first; i < end; i++)
        level_forward(&p->f->m->net, &p->role->steps[i], p->f->params, PRODUCT_SCORING, p->w->chunk);
}

/* Prepares the first dense layer for one set of inputs: the user's, the item's, or those that depend on both. It
 * gathers these inputs into their buffers, and runs the nodes of the network that do not depend on that layer's
 * output. */
static void before_layer1(const struct pass *p)
{
    const struct model *m = p->f->m;
    gather_begin(p->batch, &p->rows, p->first, p->w->chunk);
    for (size_t i = 0; i < p->role->n_gathered; i++) {
        const struct role_gathered *g = &p->role->gathered[i];
        const struct model_input *in = &m->inputs[g->at->input];
        const struct columns to = from_column(buffer_of(p, g->part->buf), g->at->col);
        if (g->part->items.max_len > 0)
            gather_sequences(in, g->part->items, p->batch, &p->rows, p->first, p->n, false, to.v, to.ld);
        else
            gather_input(in, p->batch, &p->rows, p->first, p->n, to.v, to.ld);
    }
    run_steps(p, 0, p->role->n_early_steps);
}

/* Computes the first layer's matrix product from its weights as they are stored, one input feature at a time,
 * instead of from the copy that is packed for large products. That is faster for a single row. It adds in the same
 * order, so it gives the same bits. */
static void multiply_in_place(const struct pass *p, struct gemm g)
{
    g.packed = NULL;
    for (size_t i = 0; i < p->role->multiplied.n; i++) {
        size_t input = p->role->multiplied.v[i];
        g.k = p->f->m->inputs[input].width;
        g.b = (struct gemm_operand){split_weights(p->f, input), g.n, false};
        gemm_chain(&g);
        g.a.v += g.k;
        g.start = g.c;
    }
}

static void add_products(const struct pass *p, bool goes_on, struct columns y)
{
    const struct input_list *inputs = &p->role->multiplied;
    const struct role_weights *weights = &p->role->weights[p->member];
    const struct gemm g = {.m = p->n,
                           .n = p->s->n_sums,
                           .k = inputs->width,
                           .a = {p->w->x, inputs->width, false},
                           .packed = weights->packed,
                           .c = y.v,
                           .ldc = y.ld,
                           .start = goes_on ? y.v : NULL,
                           .ld_start = y.ld};
    gather_side_by_side(p, inputs, (struct columns){p->w->x, inputs->width});
    if (weights->rounded != NULL)
        bf16_run(p->f->bf16, &g, (struct bf16_operands){.b = weights->rounded});
    else if (weights->packed != NULL && p->n > 1)
        gemm_chain(&g);
    else
        multiply_in_place(p, g);
}

static void add_levels(const struct pass *p, size_t input, struct columns y)
{
    const uint32_t *level = p->batch->one_hot[p->f->m->inputs[input].place] + p->first;
    const float *weights = split_weights(p->f, input);
    size_t width = p->s->n_sums;
    for (size_t r = 0; r < p->n; r++)
        if (level[r] != ONE_HOT_NONE) vec_add(width, weights + level[r] * width, y.v + r * y.ld);
}

/* Adds to y what one set of inputs (the user's, the item's or the pair's) contributes to the first layer's
 * pre-activations. y is overwritten unless `goes_on` is set. The matrix products come first, because they can
 * overwrite y, which saves clearing it. */
static void add_layer1(const struct pass *p, bool goes_on, struct columns y)
{
    const struct role_plan *role = p->role;
    if (role->multiplied.n > 0)
        add_products(p, goes_on, y);
    else if (!goes_on)
        clear_rows(p->n, p->s->n_sums, y);
    if (role->projected.n > 0) {
        const struct infer_summed summed = {role->projected.v, role->projected.n, y.v, y.ld};
        infer_add_projected(p->f, p->batch, p->projected, &summed, p->first, p->n, p->w);
    }
    for (size_t i = 0; i < role->levels.n; i++) add_levels(p, role->levels.v[i], y);
}

static void add_direct(const struct pass *p)
{
    gather_direct_forward(p->f->m, p->role->direct.v, p->role->direct.n, p->f->params, p->batch, &p->rows, p->first,
                          p->w->chunk);
}

/* ---- partials ---- */

static void store_direct(const struct pass *p, struct columns to)
{
    struct columns z = direct_logits(p);
    size_t n_tasks = p->f->m->n_ranking;
    clear_rows(p->n, n_tasks, z);
    add_direct(p);
    copy_rows(p->n, n_tasks, z, to);
}

/* Computes what the user's inputs, or the item's, contribute to the first layer's pre-activations. If the layer has
 * no other inputs, the result is complete, and gets the layer's bias. Otherwise it is stored in `partials`, to be
 * added to the other contributions later. Only the user's then gets the bias, so that it is added once. */
static void begin_layer1(const struct pass *p, enum infer_role role, struct columns partials)
{
    size_t width = p->s->n_sums;
    bool is_whole = p->s->x_role == role;
    if (width == 0 || (!is_whole && p->role->at_kept == 0)) return;
    const struct columns y = is_whole ? buffer_of(p, NET_Y) : partials;
    add_layer1(p, false, y);
    if (!(is_whole || role == ROLE_USER)) return;
    for (size_t r = 0; r < p->n; r++) vec_add(width, p->f->bias, y.v + r * y.ld);
}

static void store_partials(const struct pass *p, enum infer_role role, struct columns to)
{
    before_layer1(p);
    begin_layer1(p, role, to);
    run_steps(p, p->role->n_early_steps, p->role->n_steps);
    for (size_t i = 0, at = p->role->at_kept; i < p->role->n_kept; at += p->role->kept[i++].width) {
        const struct net_columns *c = &p->role->kept[i];
        copy_rows(p->n, c->width, from_column(buffer_of(p, c->buf), c->col), from_column(to, at));
    }
    if (p->role->direct.n > 0) store_direct(p, from_column(to, p->role->at_logits));
}

void infer_split_partials(const struct infer_split *s, enum infer_role role, const struct infer_split_rows *in,
                          struct infer_work *w, float *partials)
{
    const struct columns all = {partials, infer_split_width(s, role)};
    assert(role != ROLE_PAIR);
    for (size_t i = 0; i < s->n_members; i++) {
        struct pass p = begin_pass(s, role, i, in, w);
        store_partials(&p, role, from_column(all, i * p.role->width));
    }
}

/* ---- logits ---- */

/* Returns this ensemble member's floats in the partial result of a row's user or item. */
static const float *partial_of(const struct pass *p, const struct infer_partials *row, enum infer_role role)
{
    return (role == ROLE_USER ? row->user : row->item) + p->member * p->s->roles[role].width;
}

/* y = a + b for a multiple of 16 floats. Items lie anywhere in memory, so `next` is prefetched meanwhile. */
VECTOR_CLONES
static void add_two(size_t n, const float *a, const float *b, const float *next, float *y)
{
    typedef float v16 LOOSE_VECTOR_OF(64);
    for (size_t j = 0; j < n; j += 16) {
        PREFETCH(next + j);
        *(v16 *)(y + j) = *(const v16 *)(a + j) + *(const v16 *)(b + j);
    }
}

static void load_sums(const struct pass *p, const struct infer_partials *partials)
{
    size_t width = p->s->n_sums;
    bool items_have_sums = p->s->roles[ROLE_ITEM].at_kept > 0;
    for (size_t r = 0; r < p->n; r++) {
        const float *user = partial_of(p, &partials[r], ROLE_USER);
        float *y = p->w->y + r * width;
        if (!items_have_sums) {
            memcpy(y, user, width * sizeof *y);
            continue;
        }
        size_t next = r + 1 < p->n ? r + 1 : r;
        add_two(width, user, partial_of(p, &partials[r], ROLE_ITEM), partial_of(p, &partials[next], ROLE_ITEM), y);
    }
}

static void load_kept(const struct pass *p, const struct infer_partials *partials, enum infer_role role)
{
    const struct role_plan *from = &p->s->roles[role];
    for (size_t i = 0, at = from->at_kept; i < from->n_kept; at += from->kept[i++].width) {
        const struct net_columns *c = &from->kept[i];
        const struct columns to = from_column(buffer_of(p, c->buf), c->col);
        for (size_t r = 0; r < p->n; r++)
            memcpy(to.v + r * to.ld, partial_of(p, &partials[r], role) + at, c->width * sizeof *to.v);
    }
}

static void load_direct(const struct pass *p, const struct infer_partials *partials, enum infer_role role)
{
    const struct role_plan *from = &p->s->roles[role];
    struct columns z = direct_logits(p);
    if (from->direct.n == 0) return;
    for (size_t r = 0; r < p->n; r++)
        vec_add(p->f->m->n_ranking, partial_of(p, &partials[r], role) + from->at_logits, z.v + r * z.ld);
}

static void finish_member(const struct pass *p, const struct infer_partials *partials, float *logits)
{
    load_kept(p, partials, ROLE_USER);
    load_kept(p, partials, ROLE_ITEM);
    before_layer1(p);
    if (p->s->n_sums > 0 && p->s->x_role == ROLE_PAIR) {
        load_sums(p, partials);
        add_layer1(p, true, buffer_of(p, NET_Y));
    }
    run_steps(p, p->role->n_early_steps, p->role->n_steps);
    load_direct(p, partials, ROLE_USER);
    load_direct(p, partials, ROLE_ITEM);
    add_direct(p);
    infer_copy_logits(p->f->m, p->w->chunk, logits);
}

void infer_split_finish(const struct infer_split *s, const struct infer_partials *partials,
                        const struct infer_split_rows *in, struct infer_work *w, float *logits)
{
    const struct ensemble *e = s->f->m->ensemble;
    for (size_t i = 0; i < s->n_members; i++) {
        struct pass p = begin_pass(s, ROLE_PAIR, i, in, w);
        finish_member(&p, partials, e != NULL ? w->ensemble->logits[i] : logits);
    }
    if (e != NULL) ensemble_mean(e, (const float *const *)w->ensemble->logits, in->n, logits);
}
