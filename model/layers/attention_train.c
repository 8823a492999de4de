/* Gives the network of attention (attention_network.h) its items and targets from embedding rows,
 * and keeps their gradients for a lane. */
#include "model/layers/attention_train.h"

#include <assert.h>

#include "common/base/smaller.h"
#include "model/layers/attention_network.h"
#include "model/layers/gather.h"

enum { BLOCK = NET_BLOCK };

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
    lane->first_param = attention_mlp_params(&m->attention[0].mlp).first;
    lane->n_params =
        net_round(attention_mlp_params(&last->mlp).end, 16) - lane->first_param;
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

struct attention_scratch {
    struct attention_network **networks; /* [n_attention] */
    struct arena arena;
};

enum status attention_scratch_create(const struct model *m,
                                     struct attention_scratch **out, struct error *err)
{
    *out = NULL;
    if (m->n_attention == 0) return ST_OK;
    struct attention_scratch *s = mem_zeroed(1, sizeof *s);
    if (s == NULL) return mem_error(err, "attention", sizeof *s);
    ARENA_ARRAY(&s->arena, s->networks, m->n_attention);
    for (size_t i = 0; s->networks != NULL && i < m->n_attention; i++) {
        const struct attention_mlp *mlp = &m->attention[i].mlp;
        float *memory;
        ARENA_ARRAY(&s->arena, memory, attention_network_floats(mlp));
        if (memory != NULL) s->networks[i] = attention_network_in(mlp, memory);
    }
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

/* ---- blocks of examples ---- */

struct block {
    const struct attention_lane *lane;
    size_t number; /* of the attention */
    size_t first, n;
};

static void read_items(const void *arg, size_t example, struct range items, float *to,
                       size_t ld)
{
    const struct block *k = arg;
    const struct model_input *in = &k->lane->m->attention[k->number].list;
    const struct batch_id *list = &k->lane->b->ids[in->place];
    size_t first = gather_first(list, k->first + example);
    gather_occurrences(list, in, k->lane->rows,
                       (struct range){first + items.first, first + items.end}, to,
                       (ptrdiff_t)ld);
}

static struct attention_lists lists_of(const struct block *k)
{
    const struct attention_lane *lane = k->lane;
    const struct attention *a = &lane->m->attention[k->number];
    const struct batch_id *list = &lane->b->ids[a->list.place],
                          *target = &lane->b->ids[a->target.place];
    assert(k->first % BLOCK == 0 &&
           (k->n == BLOCK || k->first + k->n == lane->b->n_rows));
    struct attention_lists lists = {.n = k->n, .read = read_items, .arg = k};
    for (size_t i = 0; i < k->n; i++) {
        size_t r = k->first + i, first = gather_first(list, r);
        lists.of[i] = (struct attention_list){
            .length = gather_first(list, r + 1) - first,
            .target = gather_row(lane->rows, a->target.table, target->row[target->idx[r]],
                                 a->mlp.dim),
            .factors = list->factor != NULL ? list->factor + first : NULL,
            .item_grads = lane->item_grad[k->number] + first * a->mlp.dim};
    }
    return lists;
}

static void block_forward(const struct block *k, struct attention_network *t)
{
    const struct attention_lists lists = lists_of(k);
    size_t dim = k->lane->m->attention[k->number].mlp.dim;
    attention_network_forward(t, &lists,
                              k->lane->view->pooled[k->number] + k->first * dim, dim);
}

static void block_backward(const struct block *k, struct attention_network *t)
{
    const struct attention_lane *lane = k->lane;
    const struct attention_mlp *mlp = &lane->m->attention[k->number].mlp;
    const struct attention_lists lists = lists_of(k);
    float *partial = lane->partials + k->first / BLOCK % lane->n_blocks * lane->n_params;
    const struct attention_grads d = {
        .pooled = lane->pooled_grad[k->number] + k->first * mlp->dim,
        .ld = mlp->dim,
        .targets = lane->target_grad[k->number] + k->first * mlp->dim,
        .params = partial + (attention_mlp_params(mlp).first - lane->first_param)};
    attention_network_backward(t, &lists, &d);
}

/* ---- ranges of examples ---- */

static void run(const struct attention_lane *lane, size_t first, size_t n, bool backward,
                struct attention_scratch *s)
{
    for (size_t i = 0; i < lane->m->n_attention && n > 0; i++) {
        attention_network_prepare(s->networks[i], lane->params, PRODUCT_TRAINING,
                                  backward);
        for (size_t r = first; r < first + n; r += BLOCK) {
            const struct block k = {lane, i, r, smaller(first + n - r, BLOCK)};
            (backward ? block_backward : block_forward)(&k, s->networks[i]);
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
