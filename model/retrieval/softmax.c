/* The sampled and the full softmax (softmax.h). */
#include "model/retrieval/softmax.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/smaller.h"
#include "common/math/fmath.h"
#include "common/math/vec.h"
#include "model/layers/gather.h"
#include "model/retrieval/popularity_loss.h"
#include "model/retrieval/sides.h"

static const char WHAT[] = "the scores of the negatives";

enum { LINE = 16 }; /* floats of a cache line */

struct item_thread {
    _Alignas(64) struct level_chunk *view;
    uint64_t keys[NET_CHUNK]; /* the rows' random keys for dropout */
};

/* What each retrieval task has of its own. */
struct task {
    size_t k;                /* this retrieval task's index among all tasks of the model */
    struct net_columns user; /* the columns of the user's vector, in the whole model */
    struct net_columns bias; /* where the item tower's activations have the item's bias */
    float *offset;           /* [M] what is added to a negative's score: its bias, less its log sampling probability */
    float *d_bias;           /* [M] the gradient of each negative's bias */
    uint32_t *rank;          /* [B + 1] for each row of the batch: its row in `u` and `p`, if it is positive */
};

struct softmax {
    struct arena arena;
    const struct model *m;
    size_t max_items, n_threads;

    /* The item tower, which computes the vectors of the negatives. */
    const struct side *side;
    float *params, *grad; /* the item tower's parameters and gradients, in its own layout */
    struct weights *weights;
    struct level_chunk *items; /* the activations of all negatives */
    struct item_thread *thread;
    struct row_grads *row_grads;

    struct matrix v; /* V[M, d], which lies in `items` */
    struct task *tasks;
    size_t n_tasks;

    /* The users' vectors. Only the positive rows take part in the products. */
    float *u; /* [positive rows, ldu] row-major, with the stride ldu */
    float *p; /* [positive rows, ldp] the rows' scores, and then the gradients of those */
    size_t ldu, ldp;

    const struct batch *b;
    const struct model_rows *rows;
    struct popularity_loss popularity;
};

/* ---- memory ---- */

/* Returns the row stride of the scores: an odd number of cache lines, so that a column does not fall into a few sets
 * of the cache. */
static size_t stride_of_scores(size_t items)
{
    return (net_round(items, LINE) / LINE | 1) * LINE;
}

static enum status make_side(struct softmax *s, struct error *err)
{
    const struct model *m = &s->side->m;
    ARENA_ARRAY(&s->arena, s->params, m->net.n_params + 1);
    ARENA_ARRAY(&s->arena, s->grad, m->net.n_params + 1);
    ARENA_ARRAY(&s->arena, s->thread, s->n_threads);
    TRY(arena_status(&s->arena, WHAT, err));
    TRY(weights_create(&m->net, m->bf16, true, &s->weights, err));
    TRY(level_chunk_create(&m->net, true, net_round(s->max_items + 1, NET_BLOCK), &s->items, err));
    TRY(level_chunk_use(s->items, &m->net, s->weights, err));
    for (struct item_thread *t = s->thread; t < s->thread + s->n_threads; t++) {
        TRY(level_chunk_create(&m->net, true, 0, &t->view, err));
        t->view->weights = s->weights;
        t->view->keys = m->net.dropout ? t->keys : NULL;
    }
    TRY(row_grads_create(s->m->n_tables, &s->row_grads, err));
    return gather_add_sources(m, s->items, s->row_grads, err);
}

static enum status make_tasks(struct softmax *s, size_t max_rows, struct error *err)
{
    s->n_tasks = s->m->net.n_retrieval;
    ARENA_ARRAY(&s->arena, s->tasks, s->n_tasks);
    TRY(arena_status(&s->arena, WHAT, err));
    for (size_t i = 0; i < s->n_tasks; i++) {
        struct task *t = &s->tasks[i];
        *t = (struct task){
            .k = s->m->n_ranking + i, .user = s->m->net.retrieval[i].vector, .bias = s->side->m.net.retrieval[i].bias};
        ARENA_ARRAY(&s->arena, t->offset, s->max_items + LINE);
        ARENA_ARRAY(&s->arena, t->d_bias, s->max_items + LINE);
        ARENA_ARRAY(&s->arena, t->rank, max_rows + 1);
    }
    return arena_status(&s->arena, WHAT, err);
}

static enum status make_products(struct softmax *s, size_t max_rows, struct error *err)
{
    const struct net *net = &s->side->m.net;
    const struct net_columns vector = net->retrieval->vector;
    s->ldu = net->buffers[vector.buf].width;
    s->v = (struct matrix){.bf16 = s->m->bf16, .in = s->max_items, .out = vector.width, .w = vector.col, .ldw = s->ldu};
    matrix_keep_forward(&s->v, &s->arena);
    matrix_keep_backward(&s->v, &s->arena);
    ARENA_WITH(mem_hot, &s->arena, s->u, (max_rows + 1) * s->ldu);
    ARENA_WITH(mem_hot, &s->arena, s->p, (max_rows + 1) * stride_of_scores(s->max_items));
    if (arena_status(&s->arena, WHAT, err) == ST_OK) return ST_OK;
    return error_hint(err, ST_NOMEM,
                      "each row of a lane has a score for each negative: lower "
                      "retrieve.negatives or train.batch_size");
}

enum status softmax_create(const struct model *m, size_t max_rows, size_t max_items, size_t n_threads,
                           struct row_grads *row_grads, struct softmax **out, struct error *err)
{
    struct softmax *s = mem_zeroed(1, sizeof *s);
    if (s == NULL) return mem_error(err, WHAT, sizeof *s);
    *s = (struct softmax){.m = m, .max_items = max_items, .n_threads = n_threads, .side = &m->sides[SIDE_ITEM]};
    enum status st = make_side(s, err);
    if (st == ST_OK) st = make_tasks(s, max_rows, err);
    if (st == ST_OK) st = make_products(s, max_rows * s->n_tasks, err);
    if (st != ST_OK) {
        softmax_destroy(s);
        return st;
    }
    row_grads_set_pool(row_grads, s->row_grads);
    *out = s;
    return ST_OK;
}

void softmax_destroy(struct softmax *s)
{
    if (s == NULL) return;
    for (size_t i = 0; s->thread != NULL && i < s->n_threads; i++) level_chunk_destroy(s->thread[i].view);
    level_chunk_destroy(s->items);
    weights_destroy(s->weights);
    row_grads_destroy(s->row_grads);
    arena_close(&s->arena);
    mem_free(s);
}

size_t softmax_max_items(const struct softmax *s)
{
    return s->max_items;
}

uint64_t softmax_floats(const struct model *m, size_t max_rows, size_t max_items)
{
    const struct net *net = &m->sides[SIDE_ITEM].m.net;
    uint64_t width = net->retrieval->vector.width, of_item = 2 * width;
    for (size_t i = 0; i < net->n_buffers; i++) of_item += 2 * net->buffers[i].width;
    uint64_t of_row = net->n_retrieval * (max_items + width);
    return 4 * net->n_params + max_items * of_item + max_rows * of_row;
}

/* ---- the negatives, forward ---- */

static bool learns_popularity(const struct softmax *s)
{
    return s->side->m.net.retrieval->popularity.width > 0 && s->v.in > 0;
}

void softmax_begin(struct softmax *s, const float *params, const struct batch *b, const struct model_rows *rows,
                   const double *scale)
{
    const size_t K = s->m->n_tasks;
    assert(b->pool != NULL || b->n_rows == 0);
    s->b = b;
    s->rows = rows;
    s->items->n = s->v.in = b->pool != NULL ? b->pool->items.n_rows : 0;
    assert(s->v.in <= s->max_items);
    s->ldp = stride_of_scores(s->v.in);
    uint32_t n_positive = 0;
    for (const struct task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        t->rank[0] = n_positive;
        for (size_t r = 0; r < b->n_rows; r++) t->rank[r + 1] = n_positive += !isnan(b->labels[r * K + t->k]);
    }
    side_take_params(s->side, params, s->params);
    if (!learns_popularity(s)) return;
    const double share = s->tasks->rank[b->n_rows] * scale[s->tasks->k];
    s->popularity = popularity_loss_of(s->side, b->pool, share);
    popularity_loss_penalty(&s->popularity, s->params, s->grad);
}

void softmax_pack_weights(const struct softmax *s, struct share *share)
{
    weights_pack(s->weights, s->params, share);
}

/* Returns a thread's range of the negatives. It consists of whole blocks of NET_BLOCK rows, as a thread's examples
 * do. */
static struct range own_items(const struct softmax *s, size_t thread)
{
    const size_t n = s->v.in;
    const struct range blocks = partition_part(net_blocks(n), thread, s->n_threads);
    return (struct range){smaller(blocks.first * NET_BLOCK, n), smaller(blocks.end * NET_BLOCK, n)};
}

/* Points the thread's view of the item tower's activations at the negatives in the range `items`, at most NET_CHUNK
 * of them, and returns that view. It also sets their dropout keys, if there is dropout. */
static struct level_chunk *chunk_of(const struct softmax *s, size_t thread, struct range items)
{
    struct item_thread *t = &s->thread[thread];
    level_chunk_view(t->view, &s->side->m.net, s->items, items.first);
    t->view->n = smaller(items.end - items.first, NET_CHUNK);
    if (t->view->keys == NULL) return t->view;
    for (size_t i = 0; i < t->view->n; i++) t->keys[i] = ~(uint64_t)(items.first + i);
    dropout_keys(s->m->seed, s->b->step, t->view->n, t->keys, t->keys);
    return t->view;
}

/* Computes t->offset for the negatives in the chunk, which begin at negative `first`. An offset is added to the
 * item's scores, and is its bias minus its log sampling probability (the logQ correction). */
static void take_offsets(const struct softmax *s, const struct task *t, size_t first, const struct level_chunk *c)
{
    for (size_t i = 0; i < c->n; i++) {
        float bias = t->bias.width > 0 ? *net_row(&s->side->m.net, c->act, t->bias, i) : 0;
        t->offset[first + i] = bias - s->b->pool->log_q[first + i];
    }
}

void softmax_items_forward(const struct softmax *s, size_t thread)
{
    const struct batch_pool *pool = s->b->pool;
    for (struct range left = own_items(s, thread); left.first < left.end; left.first += NET_CHUNK) {
        struct level_chunk *c = chunk_of(s, thread, left);
        side_forward(s->side, s->params, PRODUCT_TRAINING, &pool->items, s->rows, left.first, c);
        for (const struct task *t = s->tasks; t < s->tasks + s->n_tasks; t++) take_offsets(s, t, left.first, c);
    }
}

static size_t vector_buffer(const struct softmax *s)
{
    return s->side->m.net.retrieval->vector.buf;
}

void softmax_pack_items(const struct softmax *s, struct share *share)
{
    if (s->v.in > 0) matrix_pack(&s->v, s->items->act[vector_buffer(s)], share);
}

/* ---- the rows ---- */

static bool is_positive(const struct task *t, size_t row)
{
    return t->rank[row + 1] > t->rank[row];
}

/* Turns a row's scores into their gradients, which `weight` multiplies. z is the score of its own
 * item, and *dz gets the gradient of that. Returns the loss. */
static double row_loss(const struct softmax *s, const struct task *t, size_t row, float z, double weight, float *dz)
{
    const struct batch_pool *pool = s->b->pool;
    float *p = s->p + t->rank[row] * s->ldp;
    z -= pool->row_trend[row];
    float top = z;
    vec_mask_scores(s->v.in, pool->item, pool->row_item[row], p);
    const double others = (double)vec_shares(s->v.in, p, &top), below = (double)(z - top);
    const double all = others + fmath_exp(below);
    vec_scale(s->v.in, (float)(weight / all), p);
    *dz = (float)(-weight * others / all);
    return fmath_log(all) - below;
}

/* Runs the product g with the negatives' vectors V, or V transposed, as its right operand. It avoids BLAS, whose
 * bits would depend on the threads because a chunk may have any number of positive rows. */
static void multiply(const struct softmax *s, bool transposed, struct gemm g)
{
    const float *v = s->items->act[vector_buffer(s)];
    if (s->v.bf16 != NULL || !gemm_is_blas()) {
        (transposed ? matrix_backward : matrix_forward)(&s->v, v, g, (struct bf16_operands){0});
        return;
    }
    g.n = transposed ? s->v.in : s->v.out;
    g.k = transposed ? s->v.out : s->v.in;
    g.b = (struct gemm_operand){v + s->v.w, s->v.ldw, transposed};
    gemm_chain(&g);
}

static void compute_scores(const struct softmax *s, const struct task *t, size_t first, const struct level_chunk *c)
{
    const struct net *net = &s->m->net;
    const size_t at = t->rank[first];
    for (size_t r = 0; r < c->n; r++)
        if (is_positive(t, first + r))
            memcpy(s->u + t->rank[first + r] * s->ldu, net_row(net, c->act, t->user, r), s->v.out * sizeof *s->u);
    const struct gemm scores = {.m = t->rank[first + c->n] - at,
                                .a = {s->u + at * s->ldu, s->ldu, false},
                                .c = s->p + at * s->ldp,
                                .ldc = s->ldp,
                                .bias = t->offset};
    multiply(s, true, scores);
}

/* Computes the gradients of a chunk's user vectors, dU = P V, from the scores' gradients P and the negatives'
 * vectors V. Only positive examples take part, so the product gives their gradients without gaps. Each is then moved
 * to its example's row in the chunk, the last one first so that none is overwritten. Other examples get zeros. */
static void compute_user_gradients(const struct softmax *s, const struct task *t, size_t first, struct level_chunk *c)
{
    const struct net *net = &s->m->net;
    const struct net_columns vector = t->user;
    const size_t at = t->rank[first], bytes = vector.width * sizeof(float);
    const struct gemm du = {.m = t->rank[first + c->n] - at,
                            .a = {s->p + at * s->ldp, s->ldp, false},
                            .c = net_row(net, c->grad, vector, 0),
                            .ldc = net->buffers[vector.buf].width};
    multiply(s, false, du);
    for (size_t r = c->n; r-- > 0;) {
        const size_t from = t->rank[first + r] - at;
        float *to = net_row(net, c->grad, vector, r);
        if (!is_positive(t, first + r))
            memset(to, 0, bytes);
        else if (from < r)
            memcpy(to, net_row(net, c->grad, vector, from), bytes);
    }
}

static void task_losses(const struct softmax *s, const struct task *t, size_t first, double scale, double factor,
                        struct level_chunk *c, double *loss)
{
    const struct net *net = &s->m->net;
    const size_t K = s->m->n_tasks, task = t->k;
    const struct net_columns head = {.buf = net->heads[task].buf, .col = net->heads[task].col};
    compute_scores(s, t, first, c);
    for (size_t r = 0; r < c->n; r++) {
        double *sum = loss + r / NET_BLOCK * K + task;
        float *dz = net_row(net, c->grad, head, r);
        if (r % NET_BLOCK == 0) *sum = 0;
        *dz = 0;
        if (!is_positive(t, first + r)) continue;
        const double weight = (double)s->b->weights[(first + r) * K + task] * scale;
        *sum += weight * row_loss(s, t, first + r, *net_row(net, c->act, head, r), weight * factor, dz);
    }
    compute_user_gradients(s, t, first, c);
}

void softmax_losses(const struct softmax *s, size_t first, const double *scale, const double *factor,
                    struct level_chunk *c, double *loss)
{
    for (const struct task *t = s->tasks; t < s->tasks + s->n_tasks; t++)
        task_losses(s, t, first, scale[t->k], factor[t->k], c, loss);
}

/* ---- the negatives, backward ---- */

/* Returns a copy of the thread's summing state (sums.h) that writes its gradients to `grad`, and starts them from
 * zero. */
static struct sums sums_into(const struct sums *sums, float *grad)
{
    struct sums own = *sums;
    own.grad = grad;
    own.resume = own.last = false;
    return own;
}

void softmax_item_sums(const struct softmax *s, struct sums *sums)
{
    const size_t B = s->b->n_rows, rows = s->tasks[s->n_tasks - 1].rank[B];
    const struct sums_rows p = {s->p, NULL, s->ldp}, u = {s->u, NULL, s->ldu};
    struct sums own = sums_into(sums, s->items->grad[vector_buffer(s)]);
    if (s->v.in == 0) return;
    sums_product(&own, &s->v, SUMS_NO_BIAS, rows, p, u);
    for (const struct task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        const struct sums_rows own_p = {s->p + t->rank[0] * s->ldp, NULL, s->ldp};
        own.grad = t->d_bias;
        if (t->bias.width > 0) sums_columns(&own, 0, t->rank[B] - t->rank[0], s->v.in, own_p);
    }
    sums->share = own.share;
}

void softmax_items_backward(const struct softmax *s, size_t thread)
{
    const struct net *net = &s->side->m.net;
    if (learns_popularity(s)) popularity_loss_backward(&s->popularity, s->items, own_items(s, thread));
    for (struct range left = own_items(s, thread); left.first < left.end; left.first += NET_CHUNK) {
        struct level_chunk *c = chunk_of(s, thread, left);
        for (const struct task *t = s->tasks; t < s->tasks + s->n_tasks; t++)
            for (size_t i = 0; t->bias.width > 0 && i < c->n; i++)
                *net_row(net, c->grad, t->bias, i) = t->d_bias[left.first + i];
        level_backward_from(net, 0, s->params, c);
    }
}

void softmax_weight_sums(const struct softmax *s, struct sums *sums)
{
    const struct net *net = &s->side->m.net;
    struct sums own = sums_into(sums, s->grad);
    own.resume = learns_popularity(s); /* add to `grad`, which has the popularity penalty's gradient */
    for (size_t i = 0; i < net->n_levels; i++) level_sums(net, &net->levels[i], s->params, s->items, &own);
    sums->share = own.share;
}

void softmax_add_gradients(const struct softmax *s, struct sums *sums)
{
    side_add_gradients(s->side, s->grad, sums);
}
