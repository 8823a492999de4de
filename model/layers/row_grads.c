/* Gradients of embedding rows, divided among threads (row_grads.h). */
#include "model/layers/row_grads.h"

#include <string.h>

#include "common/base/compiler.h"
#include "common/base/containers/array.h"
#include "common/base/smaller.h"
#include "common/math/vec.h"
#include "model/layers/gather.h"

enum { AHEAD = 16 }; /* occurrences between a prefetch and its use */
enum { WIDE = 64 };  /* embedding rows of at least so many floats are prefetched whole */
/* So many floats of gradients are cleared, summed and checked at a time, while they are in the cache. */
enum { PIECE = 32 * 1024 };

struct table_sources {
    struct row_source *v;
    size_t n, capacity;
    bool is_given; /* the table holds fixed vectors from a side table, and so gets no gradients */
};

struct row_grads {
    struct table_sources *tables;
    size_t n_tables;
    const struct row_grads *pool; /* the gradients from retrieval's negatives; NULL: none */
};

enum status row_grads_create(size_t n_tables, struct row_grads **out, struct error *err)
{
    struct row_grads *g = mem_zeroed(1, sizeof *g);
    if (g != NULL) g->tables = mem_zeroed(n_tables + 1, sizeof *g->tables);
    if (g == NULL || g->tables == NULL) {
        mem_free(g);
        return mem_error(err, "gradients of embedding rows", sizeof *g);
    }
    g->n_tables = n_tables;
    *out = g;
    return ST_OK;
}

void row_grads_destroy(struct row_grads *g)
{
    if (g == NULL) return;
    for (size_t t = 0; t < g->n_tables; t++) mem_free(g->tables[t].v);
    mem_free(g->tables);
    mem_free(g);
}

enum status row_grads_add(struct row_grads *g, struct row_source source, struct error *err)
{
    struct table_sources *t = &g->tables[source.input->table];
    t->is_given = source.input->is_given;
    if (t->is_given) return ST_OK;
    TRY(ARRAY_NEED(t->v, t->capacity, t->n + 1, "gradients of embedding rows", err));
    t->v[t->n++] = source;
    return ST_OK;
}

void row_grads_set_pool(struct row_grads *g, const struct row_grads *pool)
{
    g->pool = pool;
}

/* ---- pooled vectors ---- */

/* vec_axpy without a call, which costs more than a short row. */
ALWAYS_INLINE void add_row(size_t n, float a, const float *x, float *y)
{
    typedef float v8 LOOSE_VECTOR_OF(32);
    typedef float v4 LOOSE_VECTOR_OF(16);
    if (n == 4) {
        *(v4 *)y += a * *(const v4 *)x;
        return;
    }
    size_t i = 0;
    for (; i + 8 <= n; i += 8) *(v8 *)(y + i) += a * *(const v8 *)(x + i);
    for (; i < n; i++) y[i] += a * x[i];
}

/* Adds the gradients of a single-valued id feature to the embedding rows of its ids `distinct`. If those are all its
 * ids, it goes through the examples in order, and otherwise id by id. Both ways give the same sums. */
ALWAYS_INLINE void add_singles(size_t width, const struct row_source *s, const struct batch_id *id,
                               struct range distinct, struct row_target to)
{
    const uint32_t *row = id->row, *idx = id->idx, *example = id->t_row;
    const float *d = s->d;
    size_t ld = s->ld, end = id->t_off[distinct.end];
    if (distinct.end - distinct.first == id->n_distinct) {
        const bool has_all = gather_has_all_rows(id);
        if (width == 1 && has_all && to.ld == 1) { /* the fast path for linear models: one weight per id */
            for (size_t r = 0; r < end; r++) to.rows[idx[r]] += d[r * ld];
            return;
        }
        for (size_t r = 0; r < end; r++) {
            if (width != 1 && width != 4) PREFETCH(d + (r + AHEAD) * ld);
            /* Prefetch the end of a later example's gradient too. If its width is no multiple of a cache line, it
             * often ends in a line that reading the previous feature's gradient has not loaded. */
            if (width > 4 && width % 16 != 0) PREFETCH_FAR(d + (r + AHEAD + AHEAD) * ld + width - 1);
            add_row(width, 1, d + r * ld, to.rows + (has_all ? idx[r] : row[idx[r]]) * to.ld);
        }
        return;
    }
    for (size_t o = id->t_off[distinct.first]; o < end; o++) {
        size_t r = example[o];
        if (o + AHEAD < id->n)
            for (size_t at = 0; at < (width >= WIDE ? width : 1); at += 16) PREFETCH(d + example[o + AHEAD] * ld + at);
        add_row(width, 1, d + r * ld, to.rows + row[idx[r]] * to.ld);
    }
}

VECTOR_CLONES
static void add_pooled_clones(const struct row_source *s, const struct batch_id *id, struct range distinct,
                              struct row_target to)
{
    size_t width = s->input->width;
    if (id->off == NULL && id->factor == NULL) {
        if (width == 1)
            add_singles(1, s, id, distinct, to);
        else if (width == 4)
            add_singles(4, s, id, distinct, to);
        else if (width == 16)
            add_singles(16, s, id, distinct, to);
        else
            add_singles(width, s, id, distinct, to);
        return;
    }
    for (size_t u = distinct.first; u < distinct.end; u++)
        for (size_t o = id->t_off[u]; o < id->t_off[u + 1]; o++) {
            size_t r = id->t_row[o];
            if (width >= WIDE && o + AHEAD < id->n)
                for (size_t at = 0; at < width; at += 16) PREFETCH_FAR(s->d + id->t_row[o + AHEAD] * s->ld + at);
            size_t length = gather_first(id, r + 1) - gather_first(id, r);
            float factor = id->factor != NULL ? id->t_factor[o] : gather_scale(s->input->pool, length);
            add_row(width, factor, s->d + r * s->ld, to.rows + id->row[u] * to.ld);
        }
}

/* Only calls add_pooled_clones(), so that a function pointer can be taken. A pointer to a VECTOR_CLONES function
 * itself makes ld 2.40 abort when there is debugging information. */
static void add_pooled(const struct row_source *s, const struct batch_id *id, struct range distinct,
                       struct row_target to)
{
    add_pooled_clones(s, id, distinct, to);
}

struct row_source row_source_pooled(const struct model_input *input, const float *d, size_t ld)
{
    return (struct row_source){
        .input = input, .add = add_pooled, .occurrence_cost = 4 + input->width / 2, .d = d, .ld = ld};
}

/* ---- items of lists ---- */

/* Adds the gradients of a list's items to their rows. The occurrences are first listed without a branch, because
 * most belong to other threads. */
VECTOR_CLONES
static void add_items_clones(const struct row_source *s, const struct batch_id *id, struct range distinct,
                             struct row_target to)
{
    enum { SPAN = 4096 };
    const uint32_t first = (uint32_t)distinct.first, n_ids = (uint32_t)distinct.end - first;
    const uint32_t *idx = id->idx, *row = id->row;
    uint32_t own[SPAN];
    for (size_t o = 0; o < id->n;) {
        size_t n = 0;
        for (size_t end = id->n - o < SPAN ? id->n : o + SPAN; o < end; o++) {
            own[n] = (uint32_t)o;
            n += idx[o] - first < n_ids;
        }
        for (size_t i = 0; i < n; i++) {
            if (i + AHEAD < n) {
                PREFETCH(s->d + own[i + AHEAD] * s->ld);
                PREFETCH(to.rows + row[idx[own[i + AHEAD]]] * to.ld);
            }
            add_row(s->ld, 1, s->d + own[i] * s->ld, to.rows + row[idx[own[i]]] * to.ld);
        }
    }
}

static void add_items(const struct row_source *s, const struct batch_id *id, struct range distinct,
                      struct row_target to)
{
    add_items_clones(s, id, distinct, to);
}

struct row_source row_source_items(const struct model_input *input, const float *d)
{
    struct row_source s = row_source_pooled(input, d, input->width);
    s.add = add_items;
    return s;
}

/* ---- sequences ---- */

VECTOR_CLONES
static void add_sequences_clones(const struct row_source *s, const struct batch_id *id, struct range distinct,
                                 struct row_target to)
{
    const struct net_items items = *(const struct net_items *)s->owner;
    const size_t width = s->input->width;
    for (size_t r = 0; gather_first(id, r) < id->n; r++) {
        const struct range kept = gather_kept(id, items, r);
        for (size_t o = kept.first; o < kept.end; o++) {
            const size_t u = id->idx[o];
            if (u < distinct.first || u >= distinct.end) continue;
            const float *d = s->d + r * s->ld + gather_position(items, kept, o) * width;
            add_row(width, gather_factor(id, o, 1), d, to.rows + id->row[u] * to.ld);
        }
    }
}

static void add_sequences(const struct row_source *s, const struct batch_id *id, struct range distinct,
                          struct row_target to)
{
    add_sequences_clones(s, id, distinct, to);
}

struct row_source row_source_sequence(const struct model_input *input, const struct net_items *items, const float *d,
                                      size_t ld)
{
    struct row_source s = row_source_pooled(input, d, ld);
    s.add = add_sequences;
    s.owner = items;
    return s;
}

/* ---- tables ---- */

struct table_job {
    const struct table_sources *own, *of_pool;
    const struct batch *b;
    size_t dim, n_sources;
};

/* Returns the i-th source of gradients for the job's table, and the ids of the feature that it reads. */
static const struct row_source *source_of(const struct table_job *job, size_t i, const struct batch_id **id)
{
    const bool is_own = i < job->own->n;
    const struct row_source *s = is_own ? &job->own->v[i] : &job->of_pool->v[i - job->own->n];
    *id = &(is_own ? job->b : &job->b->pool->items)->ids[s->input->place];
    return s;
}

/* Counts the feature's distinct ids in the batch whose index among the table's rows is below `row`. */
static size_t ids_before(const struct batch_id *id, size_t row)
{
    size_t low = 0, high = id->n_distinct;
    if (high == 0 || id->row[high - 1] < row) return high;
    if (id->row[high - 1] == high - 1) return row;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (id->row[middle] < row)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint64_t cost_before(const void *arg, size_t row)
{
    const struct table_job *job = arg;
    uint64_t cost = row * (1 + job->dim / 4);
    for (size_t i = 0; i < job->n_sources; i++) {
        const struct batch_id *id;
        const struct row_source *s = source_of(job, i, &id);
        size_t u = ids_before(id, row);
        if (u > 0) cost += u * s->id_cost + id->t_off[u] * s->occurrence_cost;
    }
    return cost;
}

/* Whether every input that reads this embedding table is pooled. The gradients of pooled inputs can be computed for
 * a few ids at a time, at no extra cost. Other inputs, such as sequences, walk through all of a feature's ids in the
 * batch, however few are asked for. */
static bool all_are_pooled(const struct table_job *job)
{
    for (size_t i = 0; i < job->n_sources; i++) {
        const struct batch_id *id;
        if (source_of(job, i, &id)->add != add_pooled) return false;
    }
    return true;
}

static bool sum_rows(const struct table_job *job, struct range own, struct row_target to)
{
    /* If the gradients of consecutive embedding rows are contiguous in memory, they are handled as one piece.
     * Otherwise each row is a piece. */
    size_t rows = own.end - own.first, pieces = job->dim == to.ld ? 1 : rows;
    size_t floats = rows / pieces * job->dim;
    float *first = to.rows + own.first * to.ld;
    for (size_t i = 0; i < pieces; i++) memset(first + i * to.ld, 0, floats * sizeof *first);
    for (size_t i = 0; i < job->n_sources; i++) {
        const struct batch_id *id;
        const struct row_source *s = source_of(job, i, &id);
        struct range distinct = {ids_before(id, own.first), ids_before(id, own.end)};
        if (distinct.first < distinct.end) s->add(s, id, distinct, to);
    }
    bool moderate = true;
    for (size_t i = 0; i < pieces; i++) moderate &= vec_is_moderate(floats, first + i * to.ld);
    return moderate;
}

bool row_grads_of_table(const struct row_grads *g, const struct batch *b, size_t table, size_t dim,
                        struct row_target to, struct share *share)
{
    if (g->tables[table].is_given) return true;
    struct table_job job = {&g->tables[table], NULL, b, dim, g->tables[table].n};
    if (g->pool != NULL && b->pool != NULL) {
        job.of_pool = &g->pool->tables[table];
        job.n_sources += job.of_pool->n;
    }
    struct range own = share_take_uneven(share, b->tables[table].n, cost_before, &job);
    const size_t most = dim >= WIDE && all_are_pooled(&job) ? PIECE / dim + 1 : own.end;
    bool moderate = true;
    for (size_t first = own.first; first < own.end; first += most)
        moderate &= sum_rows(&job, (struct range){first, smaller(first + most, own.end)}, to);
    return moderate;
}
