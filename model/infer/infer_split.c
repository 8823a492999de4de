/* Computes partials, and logits from them. */
#include <assert.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/math/gemm/gemm.h"
#include "common/math/vec.h"
#include "model/ensemble.h"
#include "model/infer/infer_split_impl.h"
#include "model/layers/gather.h"

static_assert((int)INFER_SPLIT_ROWS <= (int)NET_CHUNK, "a call's rows fit one chunk");

/* The work of one member on the inputs of one role. */
struct pass {
    const struct infer_split *s;
    const struct infer *f; /* the member's */
    size_t member;
    const struct role_plan *role;
    struct infer_work *w;
    struct batch batch;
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

/* The tasks' logits stand side by side in a model with direct inputs. */
static struct columns direct_logits(const struct pass *p)
{
    const struct net_head *head = &p->f->m->net.heads[0];
    return from_column(buffer_of(p, head->buf), head->col);
}

static void copy_rows(size_t n, size_t width, struct columns from, struct columns to)
{
    for (size_t r = 0; r < n; r++)
        memcpy(to.v + r * to.ld, from.v + r * from.ld, width * sizeof *to.v);
}

/* ---- what all roles do ---- */

/* From here on, the pass reads the pooled lists as rows of a batch of their own. */
static void attend(struct pass *p)
{
    const struct model *m = p->f->m;
    const struct attention_view *view =
        attention_view_of(m, &p->batch, &p->rows, p->first, p->n, p->w->attention);
    for (size_t i = 0; i < p->role->attended.n; i++)
        attention_pool(m, p->role->attended.v[i], p->f->params, p->w->attention);
    p->batch = view->batch;
    p->rows = view->rows;
    p->first = 0;
}

static struct pass begin_pass(const struct infer_split *s, enum infer_role role,
                              size_t member, const struct infer_split_rows *in,
                              struct infer_work *w)
{
    const struct ensemble *e = s->f->m->ensemble;
    struct pass p = {.s = s,
                     .f = infer_of_member(s->f, member),
                     .member = member,
                     .role = &s->roles[role],
                     .w = w,
                     .batch = *in->batch,
                     .rows = e != NULL ? ensemble_rows(e, member, in->rows) : *in->rows,
                     .projected = in->projected,
                     .first = in->first,
                     .n = in->n};
    assert(in->n <= INFER_SPLIT_ROWS);
    w->chunk->n = in->n;
    w->chunk->act[NET_Y] = w->y;
    w->chunk->weights = p.f->rounded;
    if (p.role->attended.n > 0) attend(&p);
    return p;
}

/* An input's columns of x. */
static void gather_input(const struct pass *p, size_t input, struct columns to)
{
    const struct model_input *in = &p->f->m->inputs[input];
    const struct batch *b = &p->batch;
    if (in->kind == INPUT_ID) {
        gather_pooled_rows(&b->ids[in->place], in, &p->rows, p->first, p->n, to.v, to.ld);
        return;
    }
    for (size_t r = p->first; r < p->first + p->n; r++, to.v += to.ld) {
        if (in->kind == INPUT_DENSE) {
            memcpy(to.v, b->dense + r * b->n_dense + in->place, in->width * sizeof *to.v);
            continue;
        }
        memset(to.v, 0, in->width * sizeof *to.v);
        if (b->one_hot[in->place][r] != ONE_HOT_NONE) to.v[b->one_hot[in->place][r]] = 1;
    }
}

static void gather_side_by_side(const struct pass *p, const struct input_list *inputs,
                                struct columns to)
{
    for (size_t i = 0; i < inputs->n; i++) {
        gather_input(p, inputs->v[i], to);
        to.v += p->f->m->inputs[inputs->v[i]].width;
    }
}

/* The role's columns of one part of the input stage. */
static void gather_in_place(const struct pass *p, size_t side)
{
    const struct model *m = p->f->m;
    for (size_t i = 0; i < p->role->x[side].n; i++) {
        size_t input = p->role->x[side].v[i];
        struct columns x = buffer_of(p, m->net.x_buf[side]);
        gather_input(p, input, from_column(x, m->x_offset[input]));
    }
}

/* The same chain of sums as with packed weights, an input at a time. It is faster for one row. */
static void multiply_in_place(const struct pass *p, struct gemm g)
{
    g.packed = NULL;
    for (size_t i = 0; i < p->role->multiplied.n; i++) {
        size_t input = p->role->multiplied.v[i];
        g.k = p->f->m->inputs[input].width;
        g.b = (struct gemm_operand){split_weights(p->f, input), g.n, false};
        gemm_chain(&g);
        g.a.v += g.k;
    }
}

static void add_products(const struct pass *p, struct columns y)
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
                           .start = y.v,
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
    const uint32_t *level = p->batch.one_hot[p->f->m->inputs[input].place] + p->first;
    const float *weights = split_weights(p->f, input);
    size_t width = p->s->n_sums;
    for (size_t r = 0; r < p->n; r++)
        if (level[r] != ONE_HOT_NONE)
            vec_add(width, weights + level[r] * width, y.v + r * y.ld);
}

/* Adds the role's terms to layer 1's sums. */
static void add_layer1(const struct pass *p, struct columns y)
{
    const struct role_plan *role = p->role;
    if (role->projected.n > 0) {
        const struct infer_summed summed = {role->projected.v, role->projected.n, y.v,
                                            y.ld};
        infer_add_projected(p->f, &p->batch, p->projected, &summed, p->first, p->n, p->w);
    }
    if (role->multiplied.n > 0) add_products(p, y);
    for (size_t i = 0; i < role->levels.n; i++) add_levels(p, role->levels.v[i], y);
}

static void run_nodes(const struct pass *p, const struct node_list *nodes)
{
    for (size_t i = 0; i < nodes->n; i++)
        level_forward(&p->f->m->net, &nodes->v[i], p->f->params, PRODUCT_SCORING,
                      p->w->chunk);
}

static void add_direct(const struct pass *p)
{
    gather_direct_forward(p->f->m, p->role->direct.v, p->role->direct.n, p->f->params,
                          &p->batch, &p->rows, p->first, p->w->chunk);
}

/* ---- partials ---- */

static void store_tower(const struct pass *p, size_t side, struct columns to)
{
    struct columns output = buffer_of(p, split_tower_output(&p->f->m->net, side));
    gather_in_place(p, side);
    run_nodes(p, &p->s->towers[side]);
    copy_rows(p->n, output.ld, output, to);
}

static void store_direct(const struct pass *p, struct columns to)
{
    struct columns z = direct_logits(p);
    size_t n_tasks = p->f->m->n_tasks;
    for (size_t r = 0; r < p->n; r++) memset(z.v + r * z.ld, 0, n_tasks * sizeof *z.v);
    add_direct(p);
    copy_rows(p->n, n_tasks, z, to);
}

static void store_partials(const struct pass *p, enum infer_role role, struct columns to)
{
    add_layer1(p, to);
    for (size_t r = 0; role == ROLE_USER && p->s->n_sums > 0 && r < p->n; r++)
        vec_add(p->s->n_sums, p->f->bias, to.v + r * to.ld);
    for (size_t side = 0; side < NET_PARTS; side++) {
        struct columns x = from_column(to, p->role->at_x[side]);
        if (p->s->tower_role[side] == role)
            store_tower(p, side, x);
        else
            gather_side_by_side(p, &p->role->x[side], x);
    }
    if (p->role->direct.n > 0) store_direct(p, from_column(to, p->role->at_logits));
}

void infer_split_partials(const struct infer_split *s, enum infer_role role,
                          const struct infer_split_rows *in, struct infer_work *w,
                          float *partials)
{
    const struct columns all = {partials, infer_split_width(s, role)};
    assert(role != ROLE_PAIR);
    memset(partials, 0, in->n * all.ld * sizeof *partials);
    for (size_t i = 0; i < s->n_members; i++) {
        struct pass p = begin_pass(s, role, i, in, w);
        store_partials(&p, role, from_column(all, i * p.role->width));
    }
}

/* ---- logits ---- */

/* The member's share of a row's partial. */
static const float *partial_of(const struct pass *p, const struct infer_partials *row,
                               enum infer_role role)
{
    return (role == ROLE_USER ? row->user : row->item) +
           p->member * p->s->roles[role].width;
}

/* y = a + b for a multiple of 16 floats. Items lie anywhere in memory, so `next` is fetched
 * meanwhile. */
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
    for (size_t r = 0; r < p->n; r++) {
        const float *user = partial_of(p, &partials[r], ROLE_USER);
        float *y = p->w->y + r * width;
        if (partials[r].item == NULL) {
            memcpy(y, user, width * sizeof *y);
            continue;
        }
        size_t next = r + 1 < p->n ? r + 1 : r;
        add_two(width, user, partial_of(p, &partials[r], ROLE_ITEM),
                partial_of(p, &partials[next], ROLE_ITEM), y);
    }
}

/* Copies `width` floats from place `at` of the rows' partials. */
static void load_columns(const struct pass *p, const struct infer_partials *partials,
                         enum infer_role role, size_t at, size_t width, struct columns to)
{
    for (size_t r = 0; r < p->n; r++)
        memcpy(to.v + r * to.ld, partial_of(p, &partials[r], role) + at,
               width * sizeof *to.v);
}

static void load_x(const struct pass *p, const struct infer_partials *partials,
                   enum infer_role role, size_t side)
{
    const struct model *m = p->f->m;
    const struct role_plan *from = &p->s->roles[role];
    size_t at = from->at_x[side];
    for (size_t i = 0; i < from->x[side].n; i++) {
        size_t input = from->x[side].v[i], width = m->inputs[input].width;
        struct columns x = buffer_of(p, m->net.x_buf[side]);
        load_columns(p, partials, role, at, width, from_column(x, m->x_offset[input]));
        at += width;
    }
}

/* Fills one part of the input stage, or for two_tower the output of its tower. */
static void load_side(const struct pass *p, const struct infer_partials *partials,
                      size_t side)
{
    enum infer_role role = p->s->tower_role[side];
    if (role != ROLE_PAIR) {
        struct columns output = buffer_of(p, split_tower_output(&p->f->m->net, side));
        load_columns(p, partials, role, p->s->roles[role].at_x[side], output.ld, output);
        return;
    }
    load_x(p, partials, ROLE_USER, side);
    load_x(p, partials, ROLE_ITEM, side);
    gather_in_place(p, side);
    run_nodes(p, &p->s->towers[side]);
}

static void load_direct(const struct pass *p, const struct infer_partials *partials,
                        enum infer_role role)
{
    const struct role_plan *from = &p->s->roles[role];
    struct columns z = direct_logits(p);
    for (size_t r = 0; from->direct.n > 0 && r < p->n; r++)
        vec_add(p->f->m->n_tasks, partial_of(p, &partials[r], role) + from->at_logits,
                z.v + r * z.ld);
}

static void finish_member(const struct pass *p, const struct infer_partials *partials,
                          float *logits)
{
    if (p->s->n_sums > 0) load_sums(p, partials);
    add_layer1(p, buffer_of(p, NET_Y));
    for (size_t side = 0; side < NET_PARTS; side++) load_side(p, partials, side);
    run_nodes(p, &p->s->rest);
    load_direct(p, partials, ROLE_USER);
    load_direct(p, partials, ROLE_ITEM);
    add_direct(p);
    infer_copy_logits(p->f->m, p->w->chunk, logits);
}

void infer_split_finish(const struct infer_split *s,
                        const struct infer_partials *partials,
                        const struct infer_split_rows *in, struct infer_work *w,
                        float *logits)
{
    const struct ensemble *e = s->f->m->ensemble;
    for (size_t i = 0; i < s->n_members; i++) {
        struct pass p = begin_pass(s, ROLE_PAIR, i, in, w);
        finish_member(&p, partials, e != NULL ? w->ensemble->logits[i] : logits);
    }
    if (e != NULL)
        ensemble_mean(e, (const float *const *)w->ensemble->logits, in->n, logits);
}
