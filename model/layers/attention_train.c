/* The first layer of the attention network is linear in an item e once the target q is fixed.
 * With its weights split as W = [W_e; W_q; W_d; W_p],
 *
 *   [e, q, e - q, e q] W + b  =  e (A + diag(q) W_p) + (q B + b),   A = W_e + W_d,  B = W_q - W_d
 *
 * So each example gets a matrix of its own, and its items need a quarter of the products.
 *
 * The backward pass computes the activations again. That is about as fast as reading them from
 * memory, and the scratch does not grow with the length of lists. */
#include "model/layers/attention_train.h"

#include <assert.h>
#include <string.h>

#include "common/math/gemm/gemm.h"
#include "common/math/vec.h"
#include "model/layers/gather.h"

enum {
    BLOCK = NET_BLOCK,
    PIECE = 64, /* items that go through the network together */
    V8 = 8
};
typedef float v8 LOOSE_VECTOR_OF(32);
#define AT(x) (*(v8 *)(x))
#define READ(x) (*(const v8 *)(x))

/* The row stride of a scratch matrix. Its padding is 0. */
static size_t padded(size_t width)
{
    return gemm_packed_width(width);
}

/* ---- a lane's memory ---- */

struct attention_lane {
    const struct model *m;
    const float *params;
    const struct batch *b;
    const struct model_rows *rows;
    const struct attention_view *view;
    struct attention_work *work;
    size_t *max_items; /* [n_attention] */
    const struct row_grads *row_grads;
    float **pooled_grad; /* [n_attention] -> [examples, dim] */
    float **item_grad;   /* [n_attention] -> [occurrences, dim] */
    float **target_grad; /* [n_attention] -> [examples, dim] */
    float *partials;     /* [n_blocks, n_params] */
    size_t n_blocks, first_param, n_params;
    struct arena arena;
};

static enum status make_lane(const struct model *m, const struct model_caps *caps,
                             size_t round_rows, struct row_grads *row_grads,
                             struct attention_lane *lane, struct error *err)
{
    const struct attention *last = &m->attention[m->n_attention - 1];
    lane->first_param = m->attention[0].layers[0].w;
    lane->n_params =
        net_round(last->layers[last->n_layers - 1].b + 1, 16) - lane->first_param;
    lane->n_blocks = net_round(round_rows, BLOCK) / BLOCK;
    ARENA_WITH(mem_hot, &lane->arena, lane->partials, lane->n_blocks * lane->n_params);
    ARENA_ARRAY(&lane->arena, lane->max_items, m->n_attention);
    ARENA_ARRAY(&lane->arena, lane->pooled_grad, m->n_attention);
    ARENA_ARRAY(&lane->arena, lane->item_grad, m->n_attention);
    ARENA_ARRAY(&lane->arena, lane->target_grad, m->n_attention);
    TRY(arena_status(&lane->arena, "attention", err));
    for (size_t i = 0; i < m->n_attention; i++) {
        const struct model_input *list = &m->attention[i].list;
        size_t items = lane->max_items[i] = caps->max_distinct[list->place];
        ARENA_WITH(mem_array, &lane->arena, lane->item_grad[i], items * list->width);
        ARENA_WITH(mem_array, &lane->arena, lane->target_grad[i],
                   caps->max_rows * list->width);
        ARENA_WITH(mem_array, &lane->arena, lane->pooled_grad[i],
                   caps->max_rows * list->width);
        TRY(arena_status(&lane->arena, "attention", err));
        TRY(row_grads_add(row_grads, row_source_items(list, lane->item_grad[i]), err));
        TRY(row_grads_add(
            row_grads,
            row_source_pooled(&m->attention[i].target, lane->target_grad[i], list->width),
            err));
    }
    lane->row_grads = row_grads;
    return attention_work_create(m, caps->max_rows, &lane->work, err);
}

enum status attention_lane_create(const struct model *m, const struct model_caps *caps,
                                  size_t round_rows, struct row_grads *row_grads,
                                  struct attention_lane **out, struct error *err)
{
    *out = NULL;
    if (m->n_attention == 0) return ST_OK;
    struct attention_lane *lane = mem_zeroed(1, sizeof *lane);
    if (lane == NULL) return mem_error(err, "attention", sizeof *lane);
    enum status st = make_lane(m, caps, round_rows, row_grads, lane, err);
    if (st == ST_OK)
        *out = lane;
    else
        attention_lane_destroy(lane);
    return st;
}

void attention_lane_destroy(struct attention_lane *lane)
{
    if (lane == NULL) return;
    attention_work_destroy(lane->work);
    arena_close(&lane->arena);
    mem_free(lane);
}

const struct attention_view *
attention_lane_begin(const struct model *m, const float *params, const struct batch *b,
                     const struct model_rows *rows, struct attention_lane *lane)
{
    for (size_t i = 0; i < m->n_attention; i++)
        assert(b->ids[m->attention[i].list.place].n <= lane->max_items[i]);
    lane->m = m;
    lane->params = params;
    lane->b = b;
    lane->rows = rows;
    lane->view = attention_view_of(m, b, rows, 0, b->n_rows, lane->work);
    return lane->view;
}

void attention_sums(const struct attention_lane *lane, size_t rows, struct sums *s)
{
    sums_columns(s, lane->first_param, net_blocks(rows), lane->n_params,
                 (struct sums_rows){lane->partials, NULL, lane->n_params});
}

/* ---- a thread's memory ---- */

struct layer {
    float *y, *pre, *dy;       /* [PIECE, ld] */
    float *forward, *backward; /* packed weights, from the second layer on */
    size_t ld;
};

/* The items of one example within a piece. */
struct segment {
    size_t example; /* within the block */
    size_t first, n;
};

/* The scratch of one attention. Its first layer has h outputs. */
struct network {
    size_t dim, ld, h, ldh;
    float *a, *b, *p;    /* [dim, ldh]: A, B and W_p */
    float *a_t, *p_t;    /* [h, ld] transposed */
    float *own;          /* an example's matrix, its transpose or its gradient */
    float *da, *dp;      /* [dim, ldh] */
    float *q, *dq;       /* [BLOCK, ld] */
    float *pooled;       /* [BLOCK, ld] or its gradient */
    float *base, *dbase; /* [BLOCK, ldh] q B + b */
    float *e, *de;       /* [PIECE, ld] */
    struct layer *layers;
    struct segment segments[BLOCK]; /* the piece */
    size_t n_segments, first_item, n_items;
};

struct attention_scratch {
    struct network *networks; /* [n_attention] */
    struct arena arena;
};

static float *floats(struct arena *arena, size_t n)
{
    float *x;
    return ARENA_ARRAY(arena, x, n);
}

static void make_network(const struct attention *a, struct arena *arena,
                         struct network *t)
{
    size_t dim = a->list.width, h = a->layers[0].out, ld = padded(dim), ldh = padded(h);
    *t = (struct network){.dim = dim, .ld = ld, .h = h, .ldh = ldh};
    float **matrices[] = {&t->a, &t->b, &t->p, &t->a_t, &t->p_t, &t->own, &t->da, &t->dp};
    for (size_t i = 0; i < sizeof matrices / sizeof *matrices; i++)
        *matrices[i] = floats(arena, ld * ldh);
    t->q = floats(arena, BLOCK * ld);
    t->dq = floats(arena, BLOCK * ld);
    t->pooled = floats(arena, BLOCK * ld);
    t->base = floats(arena, BLOCK * ldh);
    t->dbase = floats(arena, BLOCK * ldh);
    t->e = floats(arena, PIECE * ld);
    t->de = floats(arena, PIECE * ld);
    ARENA_ARRAY(arena, t->layers, a->n_layers);
    for (size_t j = 0; t->layers != NULL && j < a->n_layers; j++) {
        const struct net_layer *l = &a->layers[j];
        struct layer *y = &t->layers[j];
        y->ld = padded(l->out);
        y->y = floats(arena, PIECE * y->ld);
        y->pre = floats(arena, PIECE * y->ld);
        y->dy = floats(arena, PIECE * y->ld);
        if (j == 0) continue;
        y->forward = floats(arena, l->in * padded(l->out));
        y->backward = floats(arena, l->out * padded(l->in));
    }
}

enum status attention_scratch_create(const struct model *m,
                                     struct attention_scratch **out, struct error *err)
{
    *out = NULL;
    if (m->n_attention == 0) return ST_OK;
    struct attention_scratch *s = mem_zeroed(1, sizeof *s);
    if (s == NULL) return mem_error(err, "attention", sizeof *s);
    ARENA_ARRAY(&s->arena, s->networks, m->n_attention);
    for (size_t i = 0; s->networks != NULL && i < m->n_attention; i++)
        make_network(&m->attention[i], &s->arena, &s->networks[i]);
    enum status st = arena_status(&s->arena, "attention", err);
    if (st == ST_OK)
        *out = s;
    else
        attention_scratch_destroy(s);
    return st;
}

void attention_scratch_destroy(struct attention_scratch *s)
{
    if (s != NULL) arena_close(&s->arena);
    mem_free(s);
}

/* ---- weights ---- */

static void prepare_weights(const struct attention *a, const float *params, bool backward,
                            struct network *t)
{
    const size_t ldw = a->layers[0].ldw, quarter = t->dim * ldw;
    for (size_t i = 0; i < t->dim; i++)
        for (size_t j = 0; j < t->h; j++) {
            const float *w = params + a->layers[0].w + i * ldw + j;
            t->a[i * t->ldh + j] = t->a_t[j * t->ld + i] = w[0] + w[2 * quarter];
            t->b[i * t->ldh + j] = w[quarter] - w[2 * quarter];
            t->p[i * t->ldh + j] = t->p_t[j * t->ld + i] = w[3 * quarter];
        }
    for (size_t j = 1; j < a->n_layers; j++) {
        const struct net_layer *l = &a->layers[j];
        struct gemm_operand w = {params + l->w, l->ldw, false};
        gemm_pack(w, l->in, l->out, 0, 1, t->layers[j].forward);
        w.trans = true;
        if (backward) gemm_pack(w, l->out, l->in, 0, 1, t->layers[j].backward);
    }
}

/* Sets t->own to A + diag(q) W_p. */
VECTOR_CLONES static void own_matrix(const struct network *t, const float *q)
{
    const size_t ldh = t->ldh;
    const float *a = t->a, *p = t->p;
    float *own = t->own;
    for (size_t i = 0, dim = t->dim; i < dim; i++) {
        const float x = q[i];
        for (size_t j = i * ldh; j < (i + 1) * ldh; j += V8)
            AT(own + j) = READ(a + j) + x * READ(p + j);
    }
}

VECTOR_CLONES static void own_matrix_transposed(const struct network *t, const float *q)
{
    const size_t ld = t->ld, end = t->h * ld;
    const float *a = t->a_t, *p = t->p_t;
    float *own = t->own;
    for (size_t i = 0; i < ld; i += V8) {
        const v8 x = READ(q + i);
        for (size_t j = i; j < end; j += ld) AT(own + j) = READ(a + j) + x * READ(p + j);
    }
}

/* ---- blocks and pieces ---- */

/* A block of examples on its way through one attention. */
struct block {
    const struct attention_lane *lane;
    size_t number; /* of the attention */
    const struct attention *a;
    const struct batch_id *list;
    struct network *t;
    size_t first, n; /* its examples */
    size_t next;     /* the first example with items left, within the block */
};

ALWAYS_INLINE void copy_row(size_t n, const float *from, float *to)
{
    size_t i = 0;
    for (; i + V8 <= n; i += V8) AT(to + i) = READ(from + i);
    for (; i < n; i++) to[i] = from[i];
}

ALWAYS_INLINE float sum_of(const v8 *x)
{
    const v8 s = *x;
    return ((s[0] + s[4]) + (s[2] + s[6])) + ((s[1] + s[5]) + (s[3] + s[7]));
}

/* Gathers the block's targets and computes q B + b. */
static struct block begin_block(const struct attention_lane *lane, size_t number,
                                size_t first, size_t end, struct network *t)
{
    const struct attention *a = &lane->m->attention[number];
    const struct batch_id *list = &lane->b->ids[a->list.place],
                          *target = &lane->b->ids[a->target.place];
    size_t n = end - first < BLOCK ? end - first : BLOCK;
    assert(first % BLOCK == 0 && (n == BLOCK || end == lane->b->n_rows));
    for (size_t r = 0; r < n; r++) {
        size_t row = target->row[target->idx[first + r]];
        copy_row(t->dim, gather_row(lane->rows, a->target.table, row, t->dim),
                 t->q + r * t->ld);
    }
    gemm_run(&(struct gemm){.m = n,
                            .n = t->h,
                            .k = t->dim,
                            .a = {t->q, t->ld, false},
                            .b = {t->b, t->ldh, false},
                            .c = t->base,
                            .ldc = t->ldh,
                            .bias = lane->params + a->layers[0].b});
    t->first_item = gather_first(list, first);
    t->n_items = 0;
    return (struct block){lane, number, a, list, t, first, n, 0};
}

VECTOR_CLONES static void gather_items(const struct block *k)
{
    const struct model_rows *rows = k->lane->rows;
    const struct batch_id list = *k->list;
    const size_t table = k->a->list.table, dim = k->t->dim, ld = k->t->ld;
    float *e = k->t->e;
    for (size_t o = k->t->first_item, end = o + k->t->n_items; o < end; o++, e += ld) {
        if (o + PIECE < list.n)
            PREFETCH_FAR(gather_row(rows, table, list.row[list.idx[o + PIECE]], dim));
        copy_row(dim, gather_row(rows, table, list.row[list.idx[o]], dim), e);
    }
}

/* Moves on to the block's next items, if there are any. Only lists that are longer than a
 * piece are split. */
static bool next_piece(struct block *k)
{
    struct network *t = k->t;
    t->first_item += t->n_items;
    t->n_items = t->n_segments = 0;
    for (; k->next < k->n; k->next++) {
        size_t left =
            gather_first(k->list, k->first + k->next + 1) - t->first_item - t->n_items;
        if (left == 0) continue;
        if (t->n_items > 0 && t->n_items + left > PIECE) break;
        size_t n = left < PIECE ? left : PIECE;
        t->segments[t->n_segments++] = (struct segment){k->next, t->n_items, n};
        t->n_items += n;
        if (n < left) break;
    }
    gather_items(k);
    return t->n_items > 0;
}

/* ---- forward ---- */

static bool ends_in_relu(const struct attention *a, size_t layer)
{
    return layer + 1 < a->n_layers && a->activation == ACT_RELU;
}

static void first_layer(const struct block *k, const struct segment *s)
{
    const struct network *t = k->t;
    own_matrix(t, t->q + s->example * t->ld);
    gemm_run(&(struct gemm){.m = s->n,
                            .n = t->ldh,
                            .k = t->dim,
                            .a = {t->e + s->first * t->ld, t->ld, false},
                            .b = {t->own, t->ldh, false},
                            .c = t->layers[0].y + s->first * t->ldh,
                            .ldc = t->ldh,
                            .start = t->base + s->example * t->ldh,
                            .relu = ends_in_relu(k->a, 0)});
}

/* Leaves the attention weights of the piece in the last layer's y. */
static void score(const struct block *k)
{
    const struct network *t = k->t;
    const float *params = k->lane->params;
    for (size_t i = 0; i < t->n_segments; i++) first_layer(k, &t->segments[i]);
    for (size_t j = 1; j < k->a->n_layers; j++) {
        const struct net_layer *l = &k->a->layers[j];
        const struct layer *x = &t->layers[j - 1], *y = &t->layers[j];
        if (!ends_in_relu(k->a, j - 1))
            layers_activate(k->a->activation, t->n_items, x->ld, x->y, x->pre, x->ld);
        gemm_run(&(struct gemm){.m = t->n_items,
                                .n = l->out,
                                .k = l->in,
                                .a = {x->y, x->ld, false},
                                .b = {params + l->w, l->ldw, false},
                                .packed = y->forward,
                                .c = y->y,
                                .ldc = y->ld,
                                .bias = params + l->b,
                                .relu = ends_in_relu(k->a, j)});
    }
}

VECTOR_CLONES static void pool_forward(const struct block *k, const struct segment *s)
{
    const struct network *t = k->t;
    const struct layer *last = &t->layers[k->a->n_layers - 1];
    float *pooled = t->pooled + s->example * t->ld;
    for (size_t i = 0; i < t->dim; i += 2 * V8) {
        v8 low = READ(pooled + i), high = READ(pooled + i + V8);
        for (size_t o = s->first; o < s->first + s->n; o++) {
            float weight =
                gather_factor(k->list, t->first_item + o, 1) * last->y[o * last->ld];
            low += weight * READ(t->e + o * t->ld + i);
            high += weight * READ(t->e + o * t->ld + i + V8);
        }
        AT(pooled + i) = low;
        AT(pooled + i + V8) = high;
    }
}

static float *pooled_gradient(const struct block *k)
{
    return k->lane->pooled_grad[k->number] + k->first * k->t->dim;
}

static void block_forward(struct block *k)
{
    const struct network *t = k->t;
    float *out = k->lane->view->pooled[k->number] + k->first * t->dim;
    memset(t->pooled, 0, k->n * t->ld * sizeof *t->pooled);
    while (next_piece(k)) {
        score(k);
        for (size_t i = 0; i < t->n_segments; i++) pool_forward(k, &t->segments[i]);
    }
    for (size_t r = 0; r < k->n; r++)
        copy_row(t->dim, t->pooled + r * t->ld, out + r * t->dim);
}

/* ---- backward ---- */

/* With d the gradient of the pooled vector, an item's weight gets e . d, and the item gets
 * its weight times d. */
VECTOR_CLONES static void pool_backward(const struct block *k, const struct segment *s)
{
    const struct network *t = k->t;
    const struct layer last = t->layers[k->a->n_layers - 1];
    const size_t ld = t->ld, end = s->first + s->n;
    const float *d = t->pooled + s->example * ld, *e = t->e;
    float *de = t->de;
    for (size_t o = s->first; o < end; o++) {
        float factor = gather_factor(k->list, t->first_item + o, 1),
              weight = factor * last.y[o * last.ld];
        v8 dot = {0};
        for (size_t i = 0; i < ld; i += V8) {
            dot += READ(d + i) * READ(e + o * ld + i);
            AT(de + o * ld + i) = weight * READ(d + i);
        }
        last.dy[o * last.ld] = factor * sum_of(&dot);
    }
}

/* Adds the rows of x[rows, n] to sum. */
static void add_rows(size_t rows, size_t n, const float *x, size_t ldx, float *sum)
{
    static const float one = 1;
    struct gemm g = {
        .m = 1, .n = n, .k = rows, .a = {&one, 0, true}, .b = {x, ldx, false}, .ldc = n};
    g.start = g.c = sum;
    gemm_chain(&g);
}

/* Takes the gradient of the attention weights back to the outputs of the first layer.
 * grad is the partial gradient, and grad[0] belongs to parameter `first`. */
static void later_layers_backward(const struct block *k, float *grad, size_t first)
{
    const struct network *t = k->t;
    for (size_t j = k->a->n_layers - 1; j > 0; j--) {
        const struct net_layer *l = &k->a->layers[j];
        const struct layer *x = &t->layers[j - 1], *y = &t->layers[j];
        const bool relu = ends_in_relu(k->a, j - 1);
        float *dw = grad + (l->w - first);
        gemm_run(&(struct gemm){.m = l->in,
                                .n = l->out,
                                .k = t->n_items,
                                .a = {x->y, x->ld, true},
                                .b = {y->dy, y->ld, false},
                                .c = dw,
                                .ldc = l->ldw,
                                .start = dw,
                                .ld_start = l->ldw});
        add_rows(t->n_items, l->out, y->dy, y->ld, grad + (l->b - first));
        gemm_run(&(struct gemm){.m = t->n_items,
                                .n = l->in,
                                .k = l->out,
                                .a = {y->dy, y->ld, false},
                                .b = {k->lane->params + l->w, l->ldw, true},
                                .packed = y->backward,
                                .c = x->dy,
                                .ldc = x->ld,
                                .mask = relu ? x->y : NULL});
        if (!relu)
            layers_activate_backward(k->a->activation, t->n_items, l->in, x->y, x->pre,
                                     x->dy, x->ld);
    }
}

/* Passes t->own, the gradient of an example's matrix, on to A, W_p and q. */
VECTOR_CLONES static void own_matrix_backward(const struct network *t, const float *q,
                                              float *dq)
{
    const size_t ldh = t->ldh;
    const float *own = t->own, *p = t->p;
    float *da = t->da, *dp = t->dp;
    for (size_t i = 0, dim = t->dim; i < dim; i++) {
        const float x = q[i];
        v8 dot = {0};
        for (size_t j = i * ldh; j < (i + 1) * ldh; j += V8) {
            v8 d = READ(own + j);
            AT(da + j) += d;
            AT(dp + j) += x * d;
            dot += d * READ(p + j);
        }
        dq[i] += sum_of(&dot);
    }
}

static void first_layer_backward(const struct block *k, const struct segment *s)
{
    const struct network *t = k->t;
    const struct gemm_operand dy = {t->layers[0].dy + s->first * t->ldh, t->ldh, false};
    const float *q = t->q + s->example * t->ld;
    add_rows(s->n, t->ldh, dy.v, dy.ld, t->dbase + s->example * t->ldh);
    gemm_run(&(struct gemm){.m = t->dim,
                            .n = t->ldh,
                            .k = s->n,
                            .a = {t->e + s->first * t->ld, t->ld, true},
                            .b = dy,
                            .c = t->own,
                            .ldc = t->ldh});
    own_matrix_backward(t, q, t->dq + s->example * t->ld);
    own_matrix_transposed(t, q);
    gemm_run(&(struct gemm){.m = s->n,
                            .n = t->dim,
                            .k = t->h,
                            .a = dy,
                            .b = {t->own, t->ld, false},
                            .c = k->lane->item_grad[k->number] +
                                 (t->first_item + s->first) * t->dim,
                            .ldc = t->dim,
                            .start = t->de + s->first * t->ld,
                            .ld_start = t->ld});
}

/* Goes from the gradients of A, W_p and q B + b to those of W, b and the targets. */
static void end_block_backward(const struct block *k, float *grad, size_t first)
{
    const struct network *t = k->t;
    const struct net_layer *l = &k->a->layers[0];
    const struct gemm_operand dbase = {t->dbase, t->ldh, false};
    const size_t quarter = t->dim * l->ldw;
    float *dw = grad + (l->w - first);
    add_rows(k->n, t->h, dbase.v, dbase.ld, grad + (l->b - first));
    gemm_run(&(struct gemm){.m = t->dim,
                            .n = t->h,
                            .k = k->n,
                            .a = {t->q, t->ld, true},
                            .b = dbase,
                            .c = dw + quarter,
                            .ldc = l->ldw});
    for (size_t i = 0; i < t->dim; i++, dw += l->ldw) {
        copy_row(t->h, t->da + i * t->ldh, dw);
        copy_row(t->h, dw, dw + 2 * quarter);
        vec_axpy(t->h, -1, dw + quarter, dw + 2 * quarter);
        copy_row(t->h, t->dp + i * t->ldh, dw + 3 * quarter);
    }
    gemm_run(&(struct gemm){.m = k->n,
                            .n = t->dim,
                            .k = t->h,
                            .a = dbase,
                            .b = {t->b, t->ldh, true},
                            .c = k->lane->target_grad[k->number] + k->first * t->dim,
                            .ldc = t->dim,
                            .start = t->dq,
                            .ld_start = t->ld});
}

static void block_backward(struct block *k)
{
    const struct attention_lane *lane = k->lane;
    const struct network *t = k->t;
    const size_t first = k->a->layers[0].w, end = k->a->layers[k->a->n_layers - 1].b + 1;
    float *grad = lane->partials + k->first / BLOCK % lane->n_blocks * lane->n_params +
                  (first - lane->first_param);
    memset(grad, 0, (end - first) * sizeof *grad);
    memset(t->da, 0, t->dim * t->ldh * sizeof *t->da);
    memset(t->dp, 0, t->dim * t->ldh * sizeof *t->dp);
    memset(t->dq, 0, k->n * t->ld * sizeof *t->dq);
    memset(t->dbase, 0, k->n * t->ldh * sizeof *t->dbase);
    memset(t->pooled, 0, k->n * t->ld * sizeof *t->pooled);
    for (size_t r = 0; r < k->n; r++)
        copy_row(t->dim, pooled_gradient(k) + r * t->dim, t->pooled + r * t->ld);
    while (next_piece(k)) {
        score(k);
        for (size_t i = 0; i < t->n_segments; i++) pool_backward(k, &t->segments[i]);
        later_layers_backward(k, grad, first);
        for (size_t i = 0; i < t->n_segments; i++)
            first_layer_backward(k, &t->segments[i]);
    }
    end_block_backward(k, grad, first);
}

/* ---- ranges of examples ---- */

static void run(const struct attention_lane *lane, size_t first, size_t n, bool backward,
                struct attention_scratch *s)
{
    for (size_t i = 0; i < lane->m->n_attention && n > 0; i++) {
        prepare_weights(&lane->m->attention[i], lane->params, backward, &s->networks[i]);
        for (size_t r = first; r < first + n; r += BLOCK) {
            struct block k = begin_block(lane, i, r, first + n, &s->networks[i]);
            (backward ? block_backward : block_forward)(&k);
        }
    }
}

void attention_forward(struct attention_lane *lane, size_t first, size_t n,
                       struct attention_scratch *s)
{
    run(lane, first, n, false, s);
}

void attention_backward(struct attention_lane *lane, size_t first, size_t n,
                        struct attention_scratch *s)
{
    const struct model *m = lane->m;
    for (size_t i = 0; i < m->n_attention; i++)
        row_grads_of_examples(lane->row_grads, m->n_tables + i,
                              m->attention[i].list.width,
                              (struct range){first, first + n}, lane->pooled_grad[i]);
    run(lane, first, n, true, s);
}
