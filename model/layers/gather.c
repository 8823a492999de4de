#include "model/layers/gather.h"

#include <string.h>

#include "common/base/compiler.h"
#include "common/base/smaller.h"
#include "common/math/vec.h"

enum { AHEAD = 12, LIST_AHEAD = 32 }; /* rows between a prefetch and its use */
enum { BAND = 32 };                   /* examples that stay in the cache while all features are written */
enum { TILE = 64 };                   /* floats; rows of so many are wide */

void gather_pooled(const struct batch_id *f, const struct model_input *in,
                   const struct model_rows *rows, size_t r, float *out)
{
    size_t first = gather_first(f, r), end = gather_first(f, r + 1);
    if (rows->pooled != NULL && rows->pooled[in->place] != NULL && in->own_feature == NULL) {
        const struct model_part part = rows->part[in->table];
        memcpy(out, rows->pooled[in->place] + r * part.width + part.first,
               in->width * sizeof *out);
        return;
    }
    if (end - first == 1 && f->factor == NULL) {
        const float *row = gather_row(rows, in->table, f->row[f->idx[first]], in->width);
        for (size_t j = 0; j < in->width; j++) out[j] = 0.0f + row[j];
        return;
    }
    memset(out, 0, in->width * sizeof *out);
    for (size_t i = first; i < end && f->factor != NULL; i++)
        vec_axpy(in->width, f->factor[i],
                 gather_row(rows, in->table, f->row[f->idx[i]], in->width), out);
    if (f->factor != NULL) return;
    for (size_t i = first; i < end; i++)
        vec_add(in->width, gather_row(rows, in->table, f->row[f->idx[i]], in->width),
                out);
    if (in->pool != POOL_SUM && end > first)
        vec_scale(in->width, gather_scale(in->pool, end - first), out);
}

ALWAYS_INLINE void prefetch_tiles(const size_t cols, const float *row, size_t width)
{
    for (size_t col = 0; col < width; col += cols)
#pragma GCC unroll 4
        for (size_t j = 0; j < cols; j += 16) PREFETCH_FAR(row + col + j);
}

/* Columns [col, col + cols) of a list's pooled vector, whose sums stay in registers. The first tile
 * asks for later rows, because a large table's do not fit the cache. Memory delivers a whole row
 * faster than its tiles one by one. */
ALWAYS_INLINE void pool_tile(const size_t cols, const struct batch_id *f, const struct model_input *in,
                             const struct model_rows *rows, struct range list, size_t col, float *out)
{
    typedef float v8 LOOSE_VECTOR_OF(32);
    v8 sum[TILE / 8] = {0};
    for (size_t o = list.first; o < list.end; o++) {
        const float *row = gather_row(rows, in->table, f->row[f->idx[o]], in->width) + col;
        if (col == 0 && o + LIST_AHEAD < f->n)
            prefetch_tiles(cols, gather_row(rows, in->table, f->row[f->idx[o + LIST_AHEAD]], in->width), in->width);
#pragma GCC unroll 8
        for (size_t j = 0; j < cols / 8; j++) sum[j] += ((const v8 *)row)[j];
    }
    const float scale = gather_scale(in->pool, list.end - list.first);
#pragma GCC unroll 8
    for (size_t j = 0; j < cols / 8; j++) ((v8 *)(out + col))[j] = sum[j] * scale;
}

/* The width is a multiple of cols. */
ALWAYS_INLINE void pool_lists(const size_t cols, const struct batch_id *f, const struct model_input *in,
                              const struct model_rows *rows, struct range examples, float *out, size_t ld)
{
    for (size_t r = examples.first; r < examples.end; r++, out += ld)
        for (size_t col = 0; col < in->width; col += cols)
            pool_tile(cols, f, in, rows, (struct range){f->off[r], f->off[r + 1]}, col, out);
}

/* A table's rows for loops in which the look-ups of gather_row() would take longer than a short row. */
struct short_rows {
    const float *const *at;
    const float *all;
    const uint32_t *place, *row_of;
    struct model_part part;
};

ALWAYS_INLINE struct short_rows short_rows_of(size_t width, size_t table, const struct batch_id *f,
                                              const struct model_rows *rows)
{
    const float *const *at = rows->at != NULL ? rows->at[table] : NULL;
    return (struct short_rows){.at = at,
                               .all = at == NULL ? rows->rows[table] : NULL,
                               .place = at == NULL && rows->place != NULL ? rows->place[table] : NULL,
                               .row_of = gather_has_all_rows(f) ? NULL : f->row,
                               .part = rows->part != NULL ? rows->part[table] : (struct model_part){0, width}};
}

ALWAYS_INLINE const float *short_row(const struct short_rows *s, uint32_t distinct)
{
    const size_t u = s->row_of != NULL ? s->row_of[distinct] : distinct;
    if (s->at != NULL) return s->at[u] + s->part.first;
    return s->all + (s->place != NULL ? s->place[u] : u) * s->part.width + s->part.first;
}

/* The bits of gather_pooled(), for rows of one float without factors. */
static void pool_floats(const struct batch_id *f, const struct model_input *in, const struct model_rows *rows,
                        struct range examples, float *out, size_t ld)
{
    const struct short_rows s = short_rows_of(1, in->table, f, rows);
    const uint32_t *idx = f->idx, *off = f->off;
    if (off == NULL) {
        for (size_t r = examples.first; r < examples.end; r++, out += ld) *out = 0.0f + *short_row(&s, idx[r]);
        return;
    }
    for (size_t r = examples.first; r < examples.end; r++, out += ld) {
        float sum = 0;
        for (size_t o = off[r]; o < off[r + 1]; o++) sum += *short_row(&s, idx[o]);
        *out = sum * gather_scale(in->pool, off[r + 1] - off[r]);
    }
}

/* Single ids with rows of four floats, as a task's own embeddings have. */
static void gather_fours(const struct batch_id *f, const struct model_input *in, const struct model_rows *rows,
                         struct range examples, float *out, size_t ld)
{
    typedef float v4 LOOSE_VECTOR_OF(16);
    const struct short_rows s = short_rows_of(4, in->table, f, rows);
    const uint32_t *idx = f->idx;
    const size_t n = f->n;
    for (size_t r = examples.first; r < examples.end; r++, out += ld) {
        if (r + BAND < n) PREFETCH_FAR(short_row(&s, idx[r + BAND]));
        PREFETCH_FAR(out + BAND * ld);
        *(v4 *)out = 0.0f + *(const v4 *)short_row(&s, idx[r]);
    }
}

/* Single ids with rows of sixteen floats, the usual size. */
ALWAYS_INLINE void gather_sixteens(const struct batch_id *f, const struct model_input *in,
                                   const struct model_rows *rows, struct range examples, float *out, size_t ld)
{
    typedef float v8 LOOSE_VECTOR_OF(32);
    const struct short_rows s = short_rows_of(16, in->table, f, rows);
    const uint32_t *idx = f->idx;
    const size_t n = f->n;
    for (size_t r = examples.first; r < examples.end; r++, out += ld) {
        const float *row = short_row(&s, idx[r]);
        PREFETCH(out + AHEAD * ld + 15);
        if (r + AHEAD < n) PREFETCH_FAR(short_row(&s, idx[r + AHEAD]));
        *(v8 *)out = 0.0f + *(const v8 *)row;
        *(v8 *)(out + 8) = 0.0f + *(const v8 *)(row + 8);
    }
}

/* Single ids with rows of 5 to 15 floats, in vectors of four, of which the last overlaps the one before.
 * Such a row often lies in two cache lines. */
ALWAYS_INLINE void gather_narrow(const struct batch_id *f, const struct model_input *in,
                                 const struct model_rows *rows, struct range examples, float *out, size_t ld)
{
    typedef float v4 LOOSE_VECTOR_OF(16);
    const size_t width = in->width, n = f->n;
    const struct short_rows s = short_rows_of(width, in->table, f, rows);
    const uint32_t *idx = f->idx;
    for (size_t r = examples.first; r < examples.end; r++, out += ld) {
        const float *row = short_row(&s, idx[r]);
        PREFETCH_FAR(out + BAND * ld + width - 1);
        if (r + BAND < n) {
            const float *later = short_row(&s, idx[r + BAND]);
            PREFETCH(idx + r + 2 * BAND);
            PREFETCH_FAR(later);
            PREFETCH_FAR(later + width - 1);
        }
#pragma GCC unroll 3
        for (size_t j = 0; j < 12; j += 4)
            if (j + 4 < width) *(v4 *)(out + j) = 0.0f + *(const v4 *)(row + j);
        *(v4 *)(out + width - 4) = 0.0f + *(const v4 *)(row + width - 4);
    }
}

VECTOR_CLONES
void gather_pooled_rows(const struct batch_id *f, const struct model_input *in,
                        const struct model_rows *rows, size_t first, size_t n, float *out,
                        size_t ld)
{
    size_t width = in->width;
    if (width == 1 && f->factor == NULL) {
        pool_floats(f, in, rows, (struct range){first, first + n}, out, ld);
        return;
    }
    if (f->off != NULL && f->factor == NULL && rows->pooled == NULL && width % 8 == 0) {
        const struct range examples = {first, first + n};
        if (width % TILE == 0)
            pool_lists(TILE, f, in, rows, examples, out, ld);
        else if (width % 16 == 0)
            pool_lists(16, f, in, rows, examples, out, ld);
        else
            pool_lists(8, f, in, rows, examples, out, ld);
        return;
    }
    if (f->off != NULL || f->factor != NULL) {
        for (size_t r = 0; r < n; r++) gather_pooled(f, in, rows, first + r, out + r * ld);
        return;
    }
    if (width == 16) {
        gather_sixteens(f, in, rows, (struct range){first, first + n}, out, ld);
        return;
    }
    if (width == 4) {
        gather_fours(f, in, rows, (struct range){first, first + n}, out, ld);
        return;
    }
    if (width > 4 && width < 16) {
        gather_narrow(f, in, rows, (struct range){first, first + n}, out, ld);
        return;
    }
    typedef float v8 LOOSE_VECTOR_OF(32);
    for (size_t r = first; r < first + n; r++, out += ld) {
        const float *row = gather_row(rows, in->table, f->row[f->idx[r]], width);
        size_t j = 0;
        PREFETCH(out + AHEAD * ld + width - 1); /* the feature before has touched its beginning */
        if (r + AHEAD < f->n) {
            const float *later = gather_row(rows, in->table, f->row[f->idx[r + AHEAD]], width);
            for (size_t at = 0; at < width; at += 16) PREFETCH_FAR(later + at);
        }
        for (; j + 8 <= width; j += 8) *(v8 *)(out + j) = 0.0f + *(const v8 *)(row + j);
        for (; j < width; j++) out[j] = 0.0f + row[j];
    }
}

/* ---- items ---- */

VECTOR_CLONES
void gather_occurrences(const struct batch_id *f, const struct model_input *in, const struct model_rows *rows,
                        struct range occurrences, float *out, ptrdiff_t step)
{
    enum { FAR_AHEAD = 64 };
    typedef float v8 LOOSE_VECTOR_OF(32);
    const struct batch_id list = *f;
    const size_t table = in->table, width = in->width;
    for (size_t o = occurrences.first; o < occurrences.end; o++) {
        if (o + FAR_AHEAD < list.n) PREFETCH_FAR(gather_row(rows, table, list.row[list.idx[o + FAR_AHEAD]], width));
        const float *row = gather_row(rows, table, list.row[list.idx[o]], width);
        float *to = out + (ptrdiff_t)(o - occurrences.first) * step;
        size_t j = 0;
        for (; j + 8 <= width; j += 8) *(v8 *)(to + j) = *(const v8 *)(row + j);
        for (; j < width; j++) to[j] = row[j];
    }
}

void gather_set_length(size_t max_len, size_t width, bool training, size_t length, float *row)
{
    const size_t before = training ? (size_t)row[max_len * width] : max_len;
    if (before > length) memset(row + length * width, 0, (before - length) * width * sizeof *row);
    row[max_len * width] = (float)length;
}

void gather_sequences(const struct model_input *in, struct net_items items, const struct batch *b,
                      const struct model_rows *rows, size_t first, size_t n, bool training, float *out, size_t ld)
{
    const struct batch_id *f = &b->ids[in->place];
    const size_t width = in->width;
    const ptrdiff_t step = items.newest_first ? (ptrdiff_t)width : -(ptrdiff_t)width;
    for (size_t r = first; r < first + n; r++, out += ld) {
        const struct range kept = gather_kept(f, items, r);
        const size_t length = kept.end - kept.first;
        gather_set_length(items.max_len, width, training, length, out);
        if (length == 0) continue;
        gather_occurrences(f, in, rows, kept, out + gather_position(items, kept, kept.first) * width, step);
        for (size_t o = kept.first; f->factor != NULL && o < kept.end; o++)
            vec_scale(width, f->factor[o], out + gather_position(items, kept, o) * width);
    }
}

/* ---- parts ---- */

void gather_input(const struct model_input *in, const struct batch *b, const struct model_rows *rows,
                  size_t first, size_t n, float *out, size_t ld)
{
    if (in->kind == INPUT_ID) {
        gather_pooled_rows(&b->ids[in->place], in, rows, first, n, out, ld);
        return;
    }
    for (size_t r = first; r < first + n; r++, out += ld) {
        if (in->kind == INPUT_DENSE) {
            memcpy(out, b->dense + r * b->n_dense + in->place, in->width * sizeof *out);
            continue;
        }
        uint32_t level = b->one_hot[in->place][r];
        memset(out, 0, in->width * sizeof *out);
        if (level != ONE_HOT_NONE) out[level] = 1;
    }
}

void gather_begin(const struct batch *b, const struct model_rows *rows, size_t first, struct level_chunk *c)
{
    c->batch = b;
    c->embeddings = rows;
    c->first = first;
}

/* Examples [first, first + n) of a part without items. Dense inputs that are neighbours in the batch and
 * in the part are copied together. */
static void gather_band(const struct model *m, const struct net_part *part, const struct level_chunk *c,
                        size_t first, size_t n)
{
    const size_t ld = m->net.buffers[part->buf].width;
    float *out = c->act[part->buf] + (first - c->first) * ld;
    for (const struct net_gathered *g = part->inputs, *end = g + part->n_inputs; g < end;) {
        const struct model_input *in = &m->inputs[g->input];
        const size_t col = g++->col;
        if (in->kind != INPUT_DENSE) {
            gather_input(in, c->batch, c->embeddings, first, n, out + col, ld);
            continue;
        }
        size_t width = in->width;
        for (; g < end && g->col == col + width; width += m->inputs[g++->input].width)
            if (m->inputs[g->input].kind != INPUT_DENSE || m->inputs[g->input].place != in->place + width) break;
        for (size_t r = 0; r < n; r++)
            memcpy(out + r * ld + col, c->batch->dense + (first + r) * c->batch->n_dense + in->place,
                   width * sizeof *out);
    }
}

void gather_parts(const struct model *m, const struct batch *b, const struct model_rows *rows,
                  size_t first, struct level_chunk *c)
{
    const struct net *net = &m->net;
    gather_begin(b, rows, first, c);
    for (const struct net_part *part = net->parts; part < net->parts + net->n_parts; part++) {
        if (part->items.max_len > 0) {
            gather_sequences(&m->inputs[part->inputs->input], part->items, b, rows, first, c->n,
                             c->grad[part->buf] != NULL, c->act[part->buf] + part->inputs->col,
                             net->buffers[part->buf].width);
            continue;
        }
        for (size_t r = 0; r < c->n; r += BAND) gather_band(m, part, c, first + r, smaller(BAND, c->n - r));
    }
}

/* ---- direct inputs ---- */

/* The tasks' logits stand side by side (model/plan/outputs.c sees to it). */
static float *logits_of(const struct net *net, float *const *base)
{
    return base[net->heads[0].buf] + net->heads[0].col;
}

static size_t logits_ld(const struct net *net)
{
    return net->buffers[net->heads[0].buf].width;
}

/* First of the input's rows of the weights of direct numbers. */
static size_t weight_of(const struct model *m, size_t input)
{
    return m->net.direct.w + m->direct_row[input] * m->net.direct.ld;
}

/* z[n, ldz] += the rows of a single-valued feature, for the examples from `first` on. */
ALWAYS_INLINE void add_direct_rows(size_t width, const struct model_input *in, const struct batch_id *f,
                                   const struct model_rows *rows, size_t first, size_t n,
                                   float *restrict z, size_t ldz)
{
    const struct short_rows s = short_rows_of(width, in->table, f, rows);
    const uint32_t *idx = f->idx + first;
    if (width == 1 && s.part.width == 1 && s.all && !s.place && !s.row_of) { /* a linear model's inner loop */
        for (size_t r = 0; r < n; r++) z[r * ldz] += s.all[idx[r]];
        return;
    }
    for (size_t r = 0; r < n; r++, z += ldz) {
        const float *row = short_row(&s, idx[r]);
        for (size_t k = 0; k < width; k++) z[k] += row[k];
    }
}

static void direct_id_forward(const struct model_input *in, const struct batch_id *f,
                              const struct model_rows *rows, size_t first, size_t n, float *z, size_t ldz)
{
    if (f->off == NULL && f->factor == NULL) {
        if (in->width == 1)
            add_direct_rows(1, in, f, rows, first, n, z, ldz);
        else
            add_direct_rows(in->width, in, f, rows, first, n, z, ldz);
        return;
    }
    for (size_t r = first; r < first + n; r++, z += ldz) {
        size_t begin = gather_first(f, r), end = gather_first(f, r + 1);
        float scale = gather_scale(in->pool, end - begin);
        for (size_t o = begin; o < end; o++) {
            const float *row = gather_row(rows, in->table, f->row[f->idx[o]], in->width);
            float factor = gather_factor(f, o, scale);
            for (size_t k = 0; k < in->width; k++) z[k] += factor * row[k];
        }
    }
}

static void add_column(size_t n, float weight, const float *x, size_t ldx, float *z, size_t ldz)
{
    for (size_t r = 0; r < n; r++) z[r * ldz] += x[r * ldx] * weight;
}

/* Another thread may have built the batch, and an input is summed sooner than its indexes come. */
static void prefetch_indexes(const struct model_input *in, const struct batch *b, size_t first, size_t n)
{
    if (in->kind != INPUT_ID || b->ids[in->place].off != NULL) return;
    for (size_t r = first; r < first + n; r += 16) PREFETCH(b->ids[in->place].idx + r);
}

void gather_direct_forward(const struct model *m, const size_t *input, size_t n_inputs,
                           const float *params, const struct batch *b,
                           const struct model_rows *rows, size_t first,
                           struct level_chunk *c)
{
    size_t K = m->n_ranking, ld = m->net.direct.ld, ldz = logits_ld(&m->net);
    for (size_t i = 0; i < n_inputs; i++) {
        const struct model_input *in = &m->inputs[input[i]];
        const float *w = params + weight_of(m, input[i]);
        float *z = logits_of(&m->net, c->act);
        if (i + 2 < n_inputs) prefetch_indexes(&m->inputs[input[i + 2]], b, first, c->n);
        if (in->kind == INPUT_ID) {
            direct_id_forward(in, &b->ids[in->place], rows, first, c->n, z, ldz);
            continue;
        }
        if (in->kind == INPUT_ONE_HOT) {
            for (size_t r = first; r < first + c->n; r++, z += ldz) {
                uint32_t level = b->one_hot[in->place][r];
                if (level != ONE_HOT_NONE) vec_add(K, w + level * ld, z);
            }
            continue;
        }
        const float *x = b->dense + first * b->n_dense + in->place;
        for (size_t j = 0; j < in->width; j++)
            for (size_t k = 0; k < K; k++) add_column(c->n, w[j * ld + k], x + j, b->n_dense, z + k, ldz);
    }
}

/* ---- backward ---- */

/* A source for each place where a part has the input. */
static enum status add_part_sources(const struct model *m, const struct net_part *part, size_t input,
                                    const struct level_chunk *lane, struct row_grads *row_grads, struct error *err)
{
    size_t ld = m->net.buffers[part->buf].width;
    if (!net_depends_on(&m->net, part->buf, input)) return ST_OK;
    if (part->items.max_len > 0)
        return row_grads_add(row_grads, row_source_sequence(&m->inputs[input], &part->items, lane->grad[part->buf], ld), err);
    for (const struct net_gathered *g = part->inputs; g < part->inputs + part->n_inputs; g++)
        if (g->input == input && !g->stops)
            TRY(row_grads_add(row_grads, row_source_pooled(&m->inputs[input], lane->grad[part->buf] + g->col, ld), err));
    return ST_OK;
}

enum status gather_add_sources(const struct model *m, const struct level_chunk *lane,
                               struct row_grads *row_grads, struct error *err)
{
    const struct net *net = &m->net;
    for (size_t i = 0; i < m->n_inputs; i++) {
        const struct model_input *in = &m->inputs[i];
        if (in->kind != INPUT_ID) continue;
        if (in->direct && m->n_direct > 0) /* a side has the inputs of the whole model */
            TRY(row_grads_add(row_grads, row_source_pooled(in, logits_of(net, lane->grad), logits_ld(net)), err));
        for (size_t j = 0; j < net->n_parts; j++) TRY(add_part_sources(m, &net->parts[j], i, lane, row_grads, err));
    }
    return ST_OK;
}

void gather_direct_sums(const struct model *m, const struct batch *b,
                        const struct level_chunk *lane, struct sums *s)
{
    size_t K = m->n_ranking, B = b->n_rows, ldz = logits_ld(&m->net);
    for (size_t i = 0; i < m->n_direct;) {
        const struct model_input *in = &m->inputs[m->direct[i]];
        const float *dz = logits_of(&m->net, lane->grad);
        struct matrix w = {.in = in->width, .out = K, .w = weight_of(m, m->direct[i++]), .ldw = m->net.direct.ld};
        if (in->kind == INPUT_ONE_HOT && share_take_one(&s->share, 8 * (B + w.in)))
            sums_levels(s, w.w, w.ldw, w.in, b->one_hot[in->place], B, K, dz, ldz);
        if (in->kind != INPUT_DENSE) continue;
        /* Neighbours in the batch make one product. */
        for (; i < m->n_direct; i++) {
            const struct model_input *next = &m->inputs[m->direct[i]];
            if (next->kind != INPUT_DENSE || next->place != in->place + w.in) break;
            w.in += next->width;
        }
        sums_product(s, &w, SUMS_NO_BIAS, B, (struct sums_rows){b->dense + in->place, NULL, b->n_dense},
                     (struct sums_rows){dz, NULL, ldz});
    }
}
