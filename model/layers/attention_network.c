/* The first layer of the attention network is linear in an item e once the target q is fixed.
 * With its weights split as W = [W_e; W_q; W_d; W_p],
 *
 *   [e, q, e - q, e q] W + b  =  e (A + diag(q) W_p) + (q B + b),   A = W_e + W_d,  B = W_q - W_d
 *
 * So each example gets a matrix of its own, and its items need a quarter of the products.
 *
 * The backward pass computes the activations again. That is about as fast as reading them from
 * memory, and the scratch does not grow with the length of lists. */
#include "model/layers/attention_network.h"

#include <string.h>

#include "common/base/smaller.h"
#include "common/math/gemm/gemm.h"
#include "common/math/vec.h"
#include "model/layers/carver.h"
#include "model/layers/list_product.h"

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

/* ---- memory ---- */

struct layer {
    float *y, *pre, *dy;             /* [PIECE, ld] outputs, pre-activations, gradients */
    void *forward, *backward;        /* packed weights, from the second layer on */
    const struct bf16_kernels *bf16; /* the bf16 kernels; NULL: the layer's products are in f32 */
    size_t ld;
};

/* The network takes the list items of several examples at once, up to PIECE items. This describes the items among
 * them that belong to one example. */
struct segment {
    size_t example;  /* the example's index within the block */
    size_t item;     /* the index, in the example's own list, of the first of these items */
    size_t first, n; /* these items are rows [first, first + n) of the network's input */
};

/* One thread's scratch for the network, whose first layer has h outputs. */
struct attention_network {
    const struct attention_mlp *mlp;
    const float *params;
    void (*multiply)(const struct gemm *g);
    bool as_written;
    size_t dim, ld, h, ldh;
    float *a, *b, *p;    /* [dim, ldh] the first layer's matrices A, B and W_p (see the top of the file) */
    float *a_t, *p_t;    /* [h, ld] the transposes of A and W_p */
    float *own;          /* an example's first-layer matrix A + diag(q) W_p, its transpose or its gradient */
    float *da, *dp;      /* [dim, ldh] the gradients of A and W_p */
    float *q, *dq;       /* [BLOCK, ld] the targets and their gradients */
    float *pooled;       /* [BLOCK, ld] the pooled vectors, or their gradients */
    float *base, *dbase; /* [BLOCK, ldh] q B + b */
    float *e, *de;       /* [PIECE, ld] the items and their gradients */
    float *x;            /* [PIECE, 4 dim] each item's [e, q, e - q, e q]; in training, scratch for packing */
    struct layer *layers;
    struct segment segments[BLOCK]; /* each example's range among the items now in the network */
    size_t n_segments, n_items;
};

static void *carve_bytes(struct carver *c, size_t bytes)
{
    return carve(c, (bytes + sizeof(float) - 1) / sizeof(float));
}

/* Whether the products of layer j are large enough to follow train.precision, and so to run in bf16. The first layer
 * counts with `dim` inputs and not 4 dim, since it uses each example's reduced matrix (own_matrix()). */
static bool is_large(const struct attention_mlp *mlp, size_t j)
{
    return list_product_is_large(PIECE, j > 0 ? mlp->layers[j].in : mlp->dim, mlp->layers[j].out);
}

/* Returns the floats of the scratch attention_network.x, which must hold the packed right operand of each
 * list_product(). */
static size_t floats_of_x(const struct attention_mlp *mlp)
{
    size_t most = PIECE * 4 * mlp->dim;
    for (size_t j = 0; j < mlp->n_layers; j++) {
        if (!is_large(mlp, j)) continue;
        const size_t out = mlp->layers[j].out;
        const size_t words[] = {bf16_packed(PIECE, out), j > 0 ? 0 : bf16_packed(mlp->dim, out),
                                j > 0 ? 0 : bf16_packed(out, mlp->dim)};
        for (size_t i = 0; i < sizeof words / sizeof *words; i++)
            if (words[i] > most) most = words[i];
    }
    return most;
}

static struct attention_network *lay_out(const struct attention_mlp *mlp, struct carver *c)
{
    size_t h = mlp->layers[0].out, ld = padded(mlp->dim), ldh = padded(h);
    struct attention_network *placed = carve_bytes(c, sizeof *placed);
    struct attention_network t = {.mlp = mlp, .dim = mlp->dim, .ld = ld, .h = h, .ldh = ldh};
    float **matrices[] = {&t.a, &t.b, &t.p, &t.a_t, &t.p_t, &t.own, &t.da, &t.dp};
    for (size_t i = 0; i < sizeof matrices / sizeof *matrices; i++) *matrices[i] = carve(c, ld * ldh);
    t.q = carve(c, BLOCK * ld);
    t.dq = carve(c, BLOCK * ld);
    t.pooled = carve(c, BLOCK * ld);
    t.base = carve(c, BLOCK * ldh);
    t.dbase = carve(c, BLOCK * ldh);
    t.e = carve(c, PIECE * ld);
    t.de = carve(c, PIECE * ld);
    t.x = carve(c, floats_of_x(mlp));
    t.layers = carve_bytes(c, mlp->n_layers * sizeof *t.layers);
    for (size_t j = 0; j < mlp->n_layers; j++) {
        const struct net_layer *l = &mlp->layers[j];
        struct layer y = {.ld = padded(l->out)};
        y.y = carve(c, PIECE * y.ld);
        y.pre = carve(c, PIECE * y.ld);
        y.dy = carve(c, PIECE * y.ld);
        y.forward = carve(c, j > 0 ? l->in * padded(l->out) : 0);
        y.backward = carve(c, j > 0 ? l->out * padded(l->in) : 0);
        if (t.layers != NULL) t.layers[j] = y;
    }
    if (placed != NULL) *placed = t;
    return placed;
}

size_t attention_network_floats(const struct attention_mlp *mlp)
{
    struct carver counter = {0};
    lay_out(mlp, &counter);
    return counter.used;
}

struct attention_network *attention_network_in(const struct attention_mlp *mlp, float *memory)
{
    return lay_out(mlp, &(struct carver){.memory = memory});
}

/* ---- weights ---- */

/* Packs w[k, n] for a layer after the first. In bf16 that takes no more memory than in f32. */
static void pack(const struct layer *y, struct gemm_operand w, size_t k, size_t n, void *packed)
{
    if (y->bf16 != NULL)
        bf16_pack(w.trans, k, n, w.v, w.ld, packed);
    else
        gemm_pack(w, k, n, 0, 1, packed);
}

/* Computes the matrix product g for y, a layer after the first, in f32 or bf16. The weights in g->packed must come
 * from pack(). */
static void multiply_packed(const struct attention_network *t, const struct layer *y, const struct gemm *g)
{
    if (y->bf16 != NULL)
        bf16_run(y->bf16, g, (struct bf16_operands){.b = (const uint32_t *)g->packed});
    else
        t->multiply(g);
}

/* Computes a product of the first layer for the items of one example. */
static void multiply_segment(const struct attention_network *t, const struct segment *s, const struct gemm *g)
{
    if (t->layers[0].bf16 != NULL && list_product_is_large(s->n, t->dim, t->h))
        list_product(t->layers[0].bf16, g, t->x);
    else
        t->multiply(g);
}

void attention_network_prepare(struct attention_network *t, const float *params, enum product kind,
                               const struct bf16_kernels *bf16, bool backward)
{
    const struct attention_mlp *a = t->mlp;
    t->params = params;
    t->multiply = kind == PRODUCT_SCORING ? gemm_chain : gemm_run;
    for (size_t j = 0; j < a->n_layers; j++)
        t->layers[j].bf16 = kind == PRODUCT_TRAINING && is_large(a, j) ? bf16 : NULL;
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
        pack(&t->layers[j], w, l->in, l->out, t->layers[j].forward);
        w.trans = true;
        if (backward) pack(&t->layers[j], w, l->out, l->in, t->layers[j].backward);
    }
}

void attention_network_prepare_as_written(struct attention_network *t, const float *params)
{
    t->params = params;
    t->as_written = true;
}

/* Sets t->own to the first layer's matrix for an example with the target q: A + diag(q) W_p. */
VECTOR_CLONES static void own_matrix(const struct attention_network *t, const float *q)
{
    const size_t ldh = t->ldh;
    const float *a = t->a, *p = t->p;
    float *own = t->own;
    for (size_t i = 0, dim = t->dim; i < dim; i++) {
        const float x = q[i];
        for (size_t j = i * ldh; j < (i + 1) * ldh; j += V8) AT(own + j) = READ(a + j) + x * READ(p + j);
    }
}

VECTOR_CLONES static void own_matrix_transposed(const struct attention_network *t, const float *q)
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

/* The state of one forward or backward pass over n examples, whose list items go through the network in groups of up
 * to PIECE. */
struct block {
    const struct attention_lists *lists;
    const struct attention_mlp *a;
    struct attention_network *t;
    size_t n;
    size_t next, next_item; /* the first example with items left, and its first such item */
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

static float factor_of(const struct block *k, const struct segment *s, size_t place)
{
    const float *factors = k->lists->of[s->example].factors;
    return factors != NULL ? factors[s->item + place - s->first] : 1;
}

/* Starts a block of examples: copies their attention targets q, and computes q B + b, the part of the first layer
 * that is the same for all items of an example. */
static struct block begin_block(struct attention_network *t, const struct attention_lists *lists)
{
    for (size_t r = 0; r < lists->n; r++) copy_row(t->dim, lists->of[r].target, t->q + r * t->ld);
    if (!t->as_written)
        t->multiply(&(struct gemm){.m = lists->n,
                                   .n = t->h,
                                   .k = t->dim,
                                   .a = {t->q, t->ld, false},
                                   .b = {t->b, t->ldh, false},
                                   .c = t->base,
                                   .ldc = t->ldh,
                                   .bias = t->params + t->mlp->layers[0].b});
    return (struct block){.lists = lists, .a = t->mlp, .t = t, .n = lists->n};
}

/* Loads the next group of up to PIECE list items of these examples into the network's scratch. Returns false if none
 * are left. An example's list is split between groups only if it is longer than PIECE. */
static bool next_piece(struct block *k)
{
    struct attention_network *t = k->t;
    t->n_items = t->n_segments = 0;
    for (; k->next < k->n; k->next++, k->next_item = 0) {
        size_t left = k->lists->of[k->next].length - k->next_item;
        if (left == 0) continue;
        if (t->n_items > 0 && t->n_items + left > PIECE) break;
        size_t n = smaller(left, PIECE);
        k->lists->read(k->lists->arg, k->next, (struct range){k->next_item, k->next_item + n},
                       t->e + t->n_items * t->ld, t->ld);
        t->segments[t->n_segments++] = (struct segment){k->next, k->next_item, t->n_items, n};
        t->n_items += n;
        k->next_item += n;
        if (n < left) break;
    }
    return t->n_items > 0;
}

/* ---- forward ---- */

static bool ends_in_relu(const struct attention_mlp *a, size_t layer)
{
    return layer + 1 < a->n_layers && a->activation == ACT_RELU;
}

static void first_layer(const struct block *k, const struct segment *s)
{
    const struct attention_network *t = k->t;
    own_matrix(t, t->q + s->example * t->ld);
    multiply_segment(t, s,
                     &(struct gemm){.m = s->n,
                                    .n = t->ldh,
                                    .k = t->dim,
                                    .a = {t->e + s->first * t->ld, t->ld, false},
                                    .b = {t->own, t->ldh, false},
                                    .c = t->layers[0].y + s->first * t->ldh,
                                    .ldc = t->ldh,
                                    .start = t->base + s->example * t->ldh,
                                    .relu = ends_in_relu(k->a, 0)});
}

/* Computes the attention weights of the current items, and leaves them in the last layer's y. */
static void score(const struct block *k)
{
    const struct attention_network *t = k->t;
    const float *params = t->params;
    for (size_t i = 0; i < t->n_segments; i++) first_layer(k, &t->segments[i]);
    for (size_t j = 1; j < k->a->n_layers; j++) {
        const struct net_layer *l = &k->a->layers[j];
        const struct layer *x = &t->layers[j - 1], *y = &t->layers[j];
        if (!ends_in_relu(k->a, j - 1)) layers_activate(k->a->activation, t->n_items, x->ld, x->y, x->pre, x->ld);
        multiply_packed(t, y,
                        &(struct gemm){.m = t->n_items,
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

VECTOR_CLONES static void write_inputs(const struct attention_network *t, const struct segment *s)
{
    const size_t dim = t->dim;
    const float *restrict q = t->q + s->example * t->ld;
    for (size_t o = s->first; o < s->first + s->n; o++) {
        const float *restrict e = t->e + o * t->ld;
        float *restrict x = t->x + o * 4 * dim;
        for (size_t i = 0; i < dim; i++) {
            x[i] = e[i];
            x[dim + i] = q[i];
            x[2 * dim + i] = e[i] - q[i];
            x[3 * dim + i] = e[i] * q[i];
        }
    }
}

static void score_as_written(const struct block *k)
{
    const struct attention_network *t = k->t;
    const float *x = t->x;
    for (size_t i = 0; i < t->n_segments; i++) write_inputs(t, &t->segments[i]);
    for (size_t j = 0, ldx = 4 * t->dim; j < k->a->n_layers; j++) {
        const struct net_layer *l = &k->a->layers[j];
        const struct layer *y = &t->layers[j];
        layers_product(PRODUCT_SCORING, t->n_items, l->in, l->out, x, ldx, t->params + l->w, l->ldw, t->params + l->b,
                       y->y, y->ld);
        if (j + 1 < k->a->n_layers) layers_activate(k->a->activation, t->n_items, l->out, y->y, NULL, y->ld);
        x = y->y;
        ldx = y->ld;
    }
}

VECTOR_CLONES static void pool_forward(const struct block *k, const struct segment *s)
{
    const struct attention_network *t = k->t;
    const struct layer *last = &t->layers[k->a->n_layers - 1];
    float *pooled = t->pooled + s->example * t->ld;
    for (size_t i = 0; i < t->dim; i += 2 * V8) {
        v8 low = READ(pooled + i), high = READ(pooled + i + V8);
        for (size_t o = s->first; o < s->first + s->n; o++) {
            float weight = factor_of(k, s, o) * last->y[o * last->ld];
            low += weight * READ(t->e + o * t->ld + i);
            high += weight * READ(t->e + o * t->ld + i + V8);
        }
        AT(pooled + i) = low;
        AT(pooled + i + V8) = high;
    }
}

void attention_network_forward(struct attention_network *t, const struct attention_lists *lists, float *pooled,
                               size_t ld)
{
    struct block k = begin_block(t, lists);
    memset(t->pooled, 0, k.n * t->ld * sizeof *t->pooled);
    while (next_piece(&k)) {
        (t->as_written ? score_as_written : score)(&k);
        for (size_t i = 0; i < t->n_segments; i++) pool_forward(&k, &t->segments[i]);
    }
    for (size_t r = 0; r < k.n; r++) copy_row(t->dim, t->pooled + r * t->ld, pooled + r * ld);
}

/* ---- backward ---- */

/* The backward pass of one example's weighted sum of items. With d the gradient of the pooled vector, the attention
 * weight of an item e gets the gradient e . d, and e gets its weight times d. */
VECTOR_CLONES static void pool_backward(const struct block *k, const struct segment *s)
{
    const struct attention_network *t = k->t;
    const struct layer last = t->layers[k->a->n_layers - 1];
    const size_t ld = t->ld, end = s->first + s->n;
    const float *d = t->pooled + s->example * ld, *e = t->e;
    float *de = t->de;
    for (size_t o = s->first; o < end; o++) {
        float factor = factor_of(k, s, o), weight = factor * last.y[o * last.ld];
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
    struct gemm g = {.m = 1, .n = n, .k = rows, .a = {&one, 0, true}, .b = {x, ldx, false}, .ldc = n};
    g.start = g.c = sum;
    gemm_chain(&g);
}

/* Takes the gradient of the attention weights back to the outputs of the first layer. It adds the parameters'
 * gradients to `grad`, where grad[0] belongs to parameter `first`. */
static void later_layers_backward(const struct block *k, float *grad, size_t first)
{
    const struct attention_network *t = k->t;
    for (size_t j = k->a->n_layers - 1; j > 0; j--) {
        const struct net_layer *l = &k->a->layers[j];
        const struct layer *x = &t->layers[j - 1], *y = &t->layers[j];
        const bool relu = ends_in_relu(k->a, j - 1);
        float *dw = grad + (l->w - first);
        list_product(y->bf16,
                     &(struct gemm){.m = l->in,
                                    .n = l->out,
                                    .k = t->n_items,
                                    .a = {x->y, x->ld, true},
                                    .b = {y->dy, y->ld, false},
                                    .c = dw,
                                    .ldc = l->ldw,
                                    .start = dw,
                                    .ld_start = l->ldw},
                     t->x);
        add_rows(t->n_items, l->out, y->dy, y->ld, grad + (l->b - first));
        multiply_packed(t, y,
                        &(struct gemm){.m = t->n_items,
                                       .n = l->in,
                                       .k = l->out,
                                       .a = {y->dy, y->ld, false},
                                       .b = {t->params + l->w, l->ldw, true},
                                       .packed = y->backward,
                                       .c = x->dy,
                                       .ldc = x->ld,
                                       .mask = relu ? x->y : NULL});
        if (!relu) layers_activate_backward(k->a->activation, t->n_items, l->in, x->y, x->pre, x->dy, x->ld);
    }
}

/* Passes t->own, the gradient of an example's first-layer matrix A + diag(q) W_p, on to A, W_p and the target q. */
VECTOR_CLONES static void own_matrix_backward(const struct attention_network *t, const float *q, float *dq)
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

static void first_layer_backward(const struct block *k, const struct segment *s, bool adds)
{
    const struct attention_network *t = k->t;
    const struct gemm_operand dy = {t->layers[0].dy + s->first * t->ldh, t->ldh, false};
    const float *q = t->q + s->example * t->ld;
    add_rows(s->n, t->ldh, dy.v, dy.ld, t->dbase + s->example * t->ldh);
    multiply_segment(t, s,
                     &(struct gemm){.m = t->dim,
                                    .n = t->ldh,
                                    .k = s->n,
                                    .a = {t->e + s->first * t->ld, t->ld, true},
                                    .b = dy,
                                    .c = t->own,
                                    .ldc = t->ldh});
    own_matrix_backward(t, q, t->dq + s->example * t->ld);
    own_matrix_transposed(t, q);
    float *item_grads = k->lists->of[s->example].item_grads + s->item * t->dim;
    for (size_t i = 0; adds && i < s->n; i++) vec_add(t->dim, item_grads + i * t->dim, t->de + (s->first + i) * t->ld);
    multiply_segment(t, s,
                     &(struct gemm){.m = s->n,
                                    .n = t->dim,
                                    .k = t->h,
                                    .a = dy,
                                    .b = {t->own, t->ld, false},
                                    .c = item_grads,
                                    .ldc = t->dim,
                                    .start = t->de + s->first * t->ld,
                                    .ld_start = t->ld});
}

/* Finishes the backward pass of the first layer for a block of examples. From the gradients of its rearranged terms
 * A, W_p and q B + b (see the top of the file), it computes those of the real weights W, the bias b and the targets. */
static void end_block_backward(const struct block *k, float *grad, size_t first, float *target_grads)
{
    const struct attention_network *t = k->t;
    const struct net_layer *l = &k->a->layers[0];
    const struct gemm_operand dbase = {t->dbase, t->ldh, false};
    const size_t quarter = t->dim * l->ldw;
    float *dw = grad + (l->w - first);
    add_rows(k->n, t->h, dbase.v, dbase.ld, grad + (l->b - first));
    gemm_run(&(struct gemm){
        .m = t->dim, .n = t->h, .k = k->n, .a = {t->q, t->ld, true}, .b = dbase, .c = dw + quarter, .ldc = l->ldw});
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
                            .c = target_grads,
                            .ldc = t->dim,
                            .start = t->dq,
                            .ld_start = t->ld});
}

void attention_network_backward(struct attention_network *t, const struct attention_lists *lists,
                                const struct attention_grads *d)
{
    struct block k = begin_block(t, lists);
    const struct range params = attention_mlp_params(t->mlp);
    memset(d->params, 0, (params.end - params.first) * sizeof *d->params);
    memset(t->da, 0, t->dim * t->ldh * sizeof *t->da);
    memset(t->dp, 0, t->dim * t->ldh * sizeof *t->dp);
    memset(t->dq, 0, k.n * t->ld * sizeof *t->dq);
    memset(t->dbase, 0, k.n * t->ldh * sizeof *t->dbase);
    memset(t->pooled, 0, k.n * t->ld * sizeof *t->pooled);
    for (size_t r = 0; r < k.n; r++) copy_row(t->dim, d->pooled + r * d->ld, t->pooled + r * t->ld);
    while (next_piece(&k)) {
        score(&k);
        for (size_t i = 0; i < t->n_segments; i++) pool_backward(&k, &t->segments[i]);
        later_layers_backward(&k, d->params, params.first);
        for (size_t i = 0; i < t->n_segments; i++) first_layer_backward(&k, &t->segments[i], d->adds_to_items);
    }
    end_block_backward(&k, d->params, params.first, d->targets);
}
