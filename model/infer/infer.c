/* The inference forward: layer 1 as one chain of fused multiply-adds per output
 * over features in order of name, everything after it with the chain product.
 * Nothing here looks at more than one row at a time, so a row's bits depend on
 * the row and the parameters alone. */
#include <string.h>

#include "common/base/smaller.h"
#include "common/math/gemm/gemm.h"
#include "common/math/vec.h"
#include "model/ensemble.h"
#include "model/infer/infer_in_place.h"
#include "model/layers/gather.h"
#include "model/infer/infer_impl.h"
#include "model/ops/op.h"
#include "model/param_zones.h"
#include "model/retrieval/sides.h"

enum { PACKED_FROM = 8 }; /* rows of a product that reads packed weights */

/* ---- creation ---- */

/* Inputs of x and direct inputs, by name. */
static void sort_inputs(struct infer *f)
{
    size_t n_direct = 0;
    for (size_t i = 0; i < f->m->n_inputs; i++) {
        size_t input = f->m->by_name[i];
        if (f->m->inputs[input].direct)
            f->direct[n_direct++] = input;
        else if (f->m->x_offset[input] != NET_NONE)
            f->order[f->n_order++] = input;
    }
}

/* Neighbours that are multiplied are multiplied together: the chain is the same. */
static void make_segments(struct infer *f)
{
    const struct model *m = f->m;
    size_t row = 0;
    for (size_t i = 0; i < f->n_order; i++) {
        const struct model_input *in = &m->inputs[f->order[i]];
        enum segment_kind kind =
            in->kind == INPUT_ONE_HOT ? SEGMENT_ONE_HOT : SEGMENT_DENSE;
        size_t width = in->width;
        struct segment *last = f->n_segments > 0 ? &f->segments[f->n_segments - 1] : NULL;
        if (kind == SEGMENT_DENSE && last != NULL && last->kind == kind) {
            last->n_inputs++;
            last->k += width;
        } else {
            f->segments[f->n_segments++] = (struct segment){kind, i, 1, row, width, true, 0};
        }
        row += width;
    }
}

static void reorder_weights(struct infer *f)
{
    const struct model *m = f->m;
    const struct net_block *b = &m->net.blocks[m->net.x_block];
    size_t row = 0;
    for (size_t i = 0; i < f->n_order; i++) {
        size_t from = m->x_offset[f->order[i]], width = m->inputs[f->order[i]].width;
        memcpy(f->w + row * b->n, f->params + b->w + from * b->n,
               width * b->n * sizeof(float));
        row += width;
    }
}

static enum status lay_out_weights(struct infer *f, struct error *err)
{
    const struct model *m = f->m;
    size_t n = model_layer1_width(m);
    ARENA_WITH(mem_hot, &f->arena, f->w, m->n_x * n);
    ARENA_WITH(mem_hot, &f->arena, f->packed, m->n_x * gemm_packed_width(n));
    ARENA_ARRAY(&f->arena, f->order, m->n_inputs);
    ARENA_ARRAY(&f->arena, f->direct, m->n_inputs);
    ARENA_ARRAY(&f->arena, f->segments, m->n_inputs);
    ARENA_ARRAY(&f->arena, f->others, model_n_members(m));
    TRY(arena_status(&f->arena, "weights for scoring", err));
    param_zones_mark(m, f->params);
    sort_inputs(f);
    if (m->net.x_block == NET_NONE) return ST_OK;
    f->bias = f->params + m->net.blocks[m->net.x_block].b;
    make_segments(f);
    reorder_weights(f);
    for (size_t i = 0; i < f->n_segments; i++)
        gemm_pack((struct gemm_operand){f->w + f->segments[i].row * n, n, false}, f->segments[i].k,
                  n, 0, 1, f->packed + f->segments[i].row * gemm_packed_width(n));
    return ST_OK;
}

uint64_t infer_in_place_bytes(const struct model *m)
{
    const size_t n = model_layer1_width(m);
    uint64_t floats = m->n_x * (n + gemm_packed_width(n));
    for (size_t i = 0; m->sides != NULL && i < N_SIDES; i++) floats += m->sides[i].m.net.n_params;
    if (m->ensemble != NULL) floats *= m->ensemble->n;
    return (model_n_params(m) + floats) * sizeof(float);
}

enum status infer_create_in_place(const struct model *m, float *params, struct infer **out,
                                  struct error *err)
{
    struct infer *f = *out = mem_zeroed(1, sizeof *f);
    if (f == NULL) return mem_error(err, "weights for scoring", sizeof *f);
    f->m = m;
    f->params = params;
    enum status st = lay_out_weights(f, err);
    if (st == ST_OK) st = infer_sides_create(f, err);
    for (size_t i = 1; st == ST_OK && i < model_n_members(m); i++)
        st = infer_create_in_place(m->ensemble->members[i], params + i * m->ensemble->stride,
                                   &f->others[f->n_others++], err);
    if (st == ST_OK) return ST_OK;
    infer_destroy(f);
    *out = NULL;
    return st;
}

enum status infer_create(const struct model *m, const float *params, struct infer **out,
                         struct error *err)
{
    const size_t bytes = model_n_params(m) * sizeof *params;
    float *copy = mem_alloc(bytes);
    *out = NULL;
    if (copy == NULL) return mem_error(err, "weights for scoring", bytes);
    enum status st = infer_create_in_place(m, memcpy(copy, params, bytes), out, err);
    if (st == ST_OK)
        (*out)->own_params = copy;
    else
        mem_free(copy);
    return st;
}

static enum status round_layer1(struct infer *f, struct error *err)
{
    const struct net *net = &f->m->net;
    size_t ld = net->buffers[NET_Y].width, n = 0;
    if (net->x_block == NET_NONE || !weights_allow_bf16(net, net->x_block)) return ST_OK;
    for (size_t i = 0; i < f->n_segments; i++) {
        f->segments[i].rounded = n;
        n += bf16_packed(f->segments[i].k, ld);
    }
    ARENA_WITH(mem_array, &f->arena, f->rounded_w, n + 1);
    TRY(arena_status(&f->arena, "weights for scoring", err));
    for (size_t i = 0; i < f->n_segments; i++)
        bf16_pack(false, f->segments[i].k, ld, f->w + f->segments[i].row * ld, ld,
                  f->rounded_w + f->segments[i].rounded);
    return ST_OK;
}

enum status infer_use_bf16(struct infer *f, struct error *err)
{
    for (size_t i = 0; i < f->n_others; i++) TRY(infer_use_bf16(f->others[i], err));
    f->bf16 = bf16_pick(NULL);
    TRY(weights_create(&f->m->net, f->bf16, false, &f->rounded, err));
    weights_pack(f->rounded, f->params, &(struct share){.end = UINT64_MAX});
    return round_layer1(f, err);
}

void infer_destroy(struct infer *f)
{
    if (f == NULL) return;
    weights_destroy(f->rounded);
    for (size_t i = 0; i < f->n_others; i++) infer_destroy(f->others[i]);
    arena_close(&f->arena);
    mem_free(f->own_params);
    mem_free(f);
}

enum status infer_work_create(const struct infer *f, size_t max_rows,
                              struct infer_work **out, struct error *err)
{
    size_t ld = f->m->net.buffers[NET_Y].width;
    struct infer_work *w = mem_zeroed(1, sizeof *w);
    *out = NULL;
    if (w == NULL) return mem_error(err, "buffers for scoring", sizeof *w);
    w->f = f;
    ARENA_ARRAY(&w->arena, w->x, NET_CHUNK * f->m->n_x);
    ARENA_ARRAY(&w->arena, w->y, NET_CHUNK * ld);
    if (infer_projected_width(f) > 0) w->lists = infer_lists_create(&w->arena);
    enum status st = arena_status(&w->arena, "buffers for scoring", err);
    if (st == ST_OK) st = level_chunk_create(&f->m->net, false, NET_CHUNK, &w->chunk, err);
    if (st == ST_OK) st = level_chunk_use(w->chunk, &f->m->net, f->rounded, err);
    if (st == ST_OK) st = infer_sides_work_create(w, max_rows, err);
    if (st == ST_OK && f->m->ensemble != NULL)
        st = infer_ensemble_work_create(f->m->ensemble, max_rows, &w->arena, &w->ensemble, err);
    if (st != ST_OK) {
        infer_work_destroy(w);
        return st;
    }
    *out = w;
    return ST_OK;
}

void infer_work_destroy(struct infer_work *w)
{
    if (w == NULL) return;
    level_chunk_destroy(w->chunk);
    for (size_t i = 0; i < N_SIDES; i++) level_chunk_destroy(w->side_chunk[i]);
    arena_close(&w->arena);
    mem_free(w);
}

enum status infer_work_show(struct infer_work *w, infer_see *see, void *arg,
                            struct error *err)
{
    struct level_chunk *with_gradients;
    TRY(level_chunk_create(&w->f->m->net, true, NET_CHUNK, &with_gradients, err));
    level_chunk_destroy(w->chunk);
    with_gradients->weights = w->f->rounded;
    with_gradients->is_scoring = true;
    w->chunk = with_gradients;
    w->see = see;
    w->see_arg = arg;
    return ST_OK;
}

/* ---- rows [first, first + n) ---- */

void infer_gather(const struct model *m, size_t input, const struct level_chunk *c, float *out, size_t ld)
{
    const struct model_input *in = &m->inputs[input];
    if (model_input_attends(in))
        op_copy(c->n, op_attention_result(&m->net, c, input), (struct op_rows){.act = out, .ld = ld});
    else
        gather_input(in, c->batch, c->embeddings, c->first, c->n, out, ld);
}

static void gather_segment(const struct infer *f, const struct segment *s, struct infer_work *w)
{
    const struct model *m = f->m;
    size_t col = s->row;
    for (size_t i = s->first; i < s->first + s->n_inputs; i++) {
        infer_gather(m, f->order[i], w->chunk, w->x + col, m->n_x);
        col += m->inputs[f->order[i]].width;
    }
}

static void add_levels(const struct infer *f, const struct segment *s,
                       const struct batch *b, size_t first, size_t n, float *y, size_t ld)
{
    const struct model_input *in = &f->m->inputs[f->order[s->first]];
    const uint32_t *level = b->one_hot[in->place] + first;
    for (size_t r = 0; r < n; r++)
        if (level[r] != ONE_HOT_NONE)
            vec_add(ld, f->w + (s->row + level[r]) * ld, y + r * ld);
}

/* A few rows read the weights best as they lie. */
static struct gemm segment_product(const struct infer *f, const struct segment *s, size_t n,
                                   struct infer_work *w)
{
    size_t ld = f->m->net.buffers[NET_Y].width;
    bool packed = n >= PACKED_FROM && s->packed;
    return (struct gemm){.m = n, .n = ld, .k = s->k,
                         .a = {w->x + s->row, f->m->n_x, false}, .b = {f->w + s->row * ld, ld, false},
                         .packed = packed ? f->packed + s->row * gemm_packed_width(ld) : NULL,
                         .c = w->y, .ldc = ld, .ld_start = ld};
}

static void multiply_segment(const struct infer *f, const struct segment *s, size_t n,
                             struct infer_work *w, bool go_on)
{
    struct gemm g = segment_product(f, s, n, w);
    g.start = go_on ? w->y : NULL;
    if (f->rounded_w != NULL && s->packed)
        bf16_run(f->bf16, &g, (struct bf16_operands){.b = f->rounded_w + s->rounded});
    else
        gemm_chain(&g);
}

void infer_add_segment(const struct infer *f, const struct segment *s, bool go_on, struct infer_work *w)
{
    const struct level_chunk *c = w->chunk;
    size_t ld = f->m->net.buffers[NET_Y].width;
    if (s->kind == SEGMENT_DENSE) {
        gather_segment(f, s, w);
        multiply_segment(f, s, c->n, w, go_on);
        return;
    }
    if (!go_on) memset(w->y, 0, c->n * ld * sizeof *w->y);
    add_levels(f, s, c->batch, c->first, c->n, w->y, ld);
}

void infer_add_bias(const struct infer *f, size_t n, struct infer_work *w)
{
    size_t ld = f->m->net.buffers[NET_Y].width;
    for (size_t r = 0; r < n; r++) vec_add(ld, f->bias, w->y + r * ld);
}

static void layer1_chain(const struct infer *f, struct infer_work *w)
{
    size_t n = w->chunk->n, ld = f->m->net.buffers[NET_Y].width;
    if (f->n_segments == 0) memset(w->y, 0, n * ld * sizeof *w->y);
    for (size_t i = 0; i < f->n_segments; i++) infer_add_segment(f, &f->segments[i], i > 0, w);
    infer_add_bias(f, n, w);
}

void infer_copy_logits(const struct model *m, const struct level_chunk *c, float *logits)
{
    for (size_t k = 0; k < m->n_tasks; k++) {
        const struct net_head *h = &m->net.heads[k];
        size_t ld = m->net.buffers[h->buf].width;
        const struct label_scale scale = m->tasks[k].label_scale;
        for (size_t r = 0; r < c->n; r++)
            logits[r * m->n_tasks + k] = (float)label_scale_apply(scale, c->act[h->buf][r * ld + h->col]);
    }
}

void infer_before_layer1(const struct infer *f, const struct batch *b, const struct model_rows *rows,
                         size_t first, struct infer_work *w)
{
    w->chunk->n = smaller(b->n_rows - first, NET_CHUNK);
    w->chunk->act[NET_Y] = w->y;
    gather_parts(f->m, b, rows, first, w->chunk);
    level_forward_early(&f->m->net, f->params, PRODUCT_SCORING, w->chunk);
}

void infer_after_layer1(const struct infer *f, struct infer_work *w)
{
    struct level_chunk *c = w->chunk;
    level_forward_later(&f->m->net, f->params, PRODUCT_SCORING, c);
    gather_direct_forward(f->m, f->direct, f->m->n_direct, f->params, c->batch, c->embeddings, c->first, c);
}

/* Rows from `first` on, as many as a chunk takes, up to the last buffer. */
static void next_chunk(const struct infer *f, const struct batch *b,
                       const struct model_rows *rows, size_t first, struct infer_work *w)
{
    infer_before_layer1(f, b, rows, first, w);
    if (f->m->net.x_block != NET_NONE) layer1_chain(f, w);
    infer_after_layer1(f, w);
}

void infer_one_model(const struct infer *f, const struct batch *b, const struct model_rows *rows,
                     struct infer_work *w, float *logits)
{
    for (size_t first = 0; first < b->n_rows; first += NET_CHUNK) {
        next_chunk(f, b, rows, first, w);
        infer_copy_logits(f->m, w->chunk, logits + first * f->m->n_tasks);
        if (w->see != NULL) w->see(w->see_arg, f->params, b, first, w->chunk);
    }
}

void infer_forward(const struct infer *f, const struct batch *b,
                   const struct model_rows *rows, struct infer_work *w, float *logits)
{
    (f->m->ensemble != NULL ? infer_ensemble_forward : infer_one_model)(f, b, rows, w, logits);
}

void infer_vectors(const struct infer *f, const struct batch *b,
                   const struct model_rows *rows, enum model_side side, struct infer_work *w,
                   float *vectors)
{
    const struct net *net = &f->m->net;
    if (f->m->sides != NULL) {
        infer_side(f, b, rows, side, 0, w, vectors);
        return;
    }
    size_t K = f->m->n_tasks, width = net->vectors.width;
    size_t buf = net->vectors.buf[side];
    size_t ld = net->buffers[buf].width;
    for (size_t first = 0; first < b->n_rows; first += NET_CHUNK) {
        next_chunk(f, b, rows, first, w);
        for (size_t i = 0; i < w->chunk->n * K; i++)
            memcpy(vectors + (first * K + i) * width,
                   w->chunk->act[buf] + i / K * ld + i % K * (ld / K),
                   width * sizeof *vectors);
    }
}
