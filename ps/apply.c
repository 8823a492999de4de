/* The work of a step, shard by shard: join what the workers pushed, apply the
 * optimiser once per key and per dense float, copy the rows asked for next. A
 * block of dense floats, or some dozens of rows, go through all of it while they
 * are in the nearest cache. */
#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/bfloat16.h"
#include "common/base/bucket_range.h"
#include "common/base/smaller.h"
#include "common/math/vec.h"
#include "ps/server_impl.h"

enum { LINE_FLOATS = 16 };

enum status server_not_finite(const struct server *s, const char *what, struct error *err)
{
    error_set(err, ST_INTERNAL,
              "step %llu: the gradient of %s overflowed when it was summed over the batch",
              (unsigned long long)s->step, what);
    return error_hint(err, ST_INTERNAL, "lower the learning rate, or set train.clip_norm");
}

/* Floats [f, f + n), each with its optimiser. */
static void apply_floats(struct server *s, size_t f, size_t n, const float *g)
{
    for (size_t at = f, end = f + n; at < end;) {
        size_t stop;
        bool inside = server_is_part(s, at, &stop);
        stop = smaller(stop, end);
        float *slots[OPTIM_MAX_SLOTS] = {s->slots[0] ? s->slots[0] + at : NULL,
                                         s->slots[1] ? s->slots[1] + at : NULL};
        optim_dense(inside ? &s->part_step : &s->dense_step, stop - at, g + (at - f),
                    s->params + at, slots, s->decay ? s->decay + at : NULL);
        at = stop;
    }
}

/* With clipping, the sum of several parts is kept from the phase that found its norm. */
static bool keeps_joined(const struct server *s)
{
    return server_clips(s) && s->plan.n_parts > 1;
}

static void apply_block(struct server *s, struct shard *h, size_t f, size_t n)
{
    const float *g = keeps_joined(s) ? s->joined + f : join_dense(&s->plan, &h->work, f, n);
    float clipped[DENSE_BLOCK];
    if (s->clip_scale != 1.0f) {
        g = memcpy(clipped, g, n * sizeof *g);
        vec_scale(n, s->clip_scale, clipped);
    }
    if (!optim_is_finite(n, g)) {
        h->status = server_not_finite(s, "the dense parameters", &h->err);
        return;
    }
    struct rates_block before;
    rates_before(s, f, n, &before);
    apply_floats(s, f, n, g);
    rates_after(s, f, n, &before);
    if (s->mean) mean_update(s, f, n);
}

ALWAYS_INLINE void prefetch_bytes(const void *start, size_t bytes)
{
    for (size_t at = 0; at < bytes; at += LINE_FLOATS * sizeof(float))
        PREFETCH_FAR((const char *)start + at);
}

/* The gradient comes from other cores, and is read alone first, to be widened or checked. Its
 * next block loads while the optimiser divides. */
ALWAYS_INLINE void prefetch_block(const struct server *s, size_t f, size_t n)
{
    for (size_t i = 0; i < s->plan.n_parts; i++) {
        const struct wire_part *p = s->plan.parts[i];
        if (p->dense16)
            prefetch_bytes(p->dense16 + f, n * sizeof *p->dense16);
        else if (s->plan.n_parts == 1)
            prefetch_bytes(p->dense + f, n * sizeof *p->dense);
    }
    if (s->mean) {
        PREFETCH_FAR(s->mean_counts + f);
        PREFETCH_FAR(s->mean_spans + f);
    }
    if (!s->sent.last) return;
    prefetch_bytes(s->sent.last + f, n * sizeof *s->sent.last);
    prefetch_bytes(s->sent.differences + f, n);
}

static void step_dense(struct server *s, struct shard *h)
{
    bool learns = s->pushing && s->plan.n_parts; /* no parts: no lane had a row */
    for (size_t f = h->dense.first; f < h->dense.end; f += DENSE_BLOCK) {
        size_t n = smaller(h->dense.end - f, DENSE_BLOCK);
        if (learns) prefetch_block(s, f + n, smaller(h->dense.end - f - n, DENSE_BLOCK));
        if (learns && h->status == ST_OK) apply_block(s, h, f, n);
        if (s->rounded) bfloat16_copy_rounded(n, s->params + f, s->rounded + f);
        if (s->sent.last) dense_delta_update(&s->sent, f, n, s->params + f);
    }
}

/* Rows, and ids that wait for one, beyond what the table may hold. */
static enum status evict(struct shard *h, size_t t)
{
    uint64_t ids = 0;
    if (h->waiting[t]) TRY(table_evict(h->waiting[t], &ids, &h->err));
    return table_evict(h->tables[t], &h->evicted, &h->err);
}

/* A fresh huge page takes 0.1 ms, or some ms in a virtual machine, and all threads wait for the
 * one that touches it. So the shards take their pages in the same steps, each as many as it has
 * needed since the last time. */
static void reserve_pages(const struct server *s, struct shard *h, size_t used_before)
{
    enum { EVERY = 32 }; /* steps */
    if (h->heap.used > used_before) h->grown += h->heap.used - used_before;
    if (s->step % EVERY != EVERY / 2) return;
    if (s->spec.n_shards > 1 || s->spec.n_servers > 1) heap_reserve(&h->heap, h->grown);
    h->grown = 0;
}

static enum status apply_tables(struct server *s, struct shard *h)
{
    size_t used = h->heap.used;
    for (size_t t = 0; t < s->spec.n_tables; t++) {
        if (s->chains[t].first == t) TRY(server_apply_rows(s, h, t, &h->err));
        if (s->tables[t].has_max_rows) TRY(evict(h, t));
    }
    if (s->spec.table_memory)
        return table_evict_bytes(h->evictable, STORES_PER_TABLE * s->spec.n_tables, s->spec.table_memory,
                                 &h->evicted, &h->err);
    reserve_pages(s, h, used);
    return ST_OK;
}

/* Gives the keys at missing[n] their initial rows. Narrow rows are drawn together, which fills vectors. */
static void draw_missing(const struct table *table, const uint64_t *keys, const uint32_t *missing,
                         size_t n, float *out)
{
    enum { NARROW = 16 };
    size_t dim = table_dim(table);
    if (dim > NARROW) {
        for (size_t i = 0; i < n; i++) table_initial(table, keys[missing[i]], out + missing[i] * dim);
        return;
    }
    if (!n) return;
    uint64_t unknown[TABLE_SEARCH_KEYS];
    float drawn[TABLE_SEARCH_KEYS * NARROW];
    for (size_t i = 0; i < n; i++) unknown[i] = keys[missing[i]];
    table_initial_many(table, n, unknown, drawn);
    for (size_t i = 0; i < n; i++) memcpy(out + missing[i] * dim, drawn + i * dim, dim * sizeof *out);
}

/* Rows of n keys side by side; unknown keys get their initial row. */
static void copy_rows(const struct table *table, size_t n, const uint64_t *keys, float *out)
{
    size_t dim = table_dim(table);
    struct row *rows[TABLE_SEARCH_KEYS];
    uint32_t missing[TABLE_SEARCH_KEYS];
    for (size_t some; n; n -= some, keys += some, out += some * dim) {
        some = smaller(n, TABLE_SEARCH_KEYS);
        table_find(table, some, keys, rows);
        size_t n_missing = table_copy_weights(table, some, rows, out, missing);
        draw_missing(table, keys, missing, n_missing, out);
    }
}

void server_pull(const struct server *s, size_t table, size_t n, const uint64_t *keys,
                 float *out)
{
    for (size_t i = 0; i < s->spec.n_shards; i++) {
        const struct shard *h = &s->shards[i];
        size_t first = partition_lower(keys, n, h->buckets.first);
        size_t end = partition_lower(keys, n, h->buckets.end);
        if (end > first)
            copy_rows(h->tables[table], end - first, keys + first,
                      out + first * s->tables[table].dim);
    }
}

static enum status answer_pulls(struct server *s, struct shard *h, size_t sender)
{
    const struct worker_slot *slot = &s->workers[sender];
    if (!slot->view.pulls || slot->view.flags & WIRE_NO_PULL) return ST_OK;
    for (size_t t = 0; t < s->spec.n_tables; t++) {
        const struct wire_keys *k = &slot->view.pulls[t];
        struct range r = bucket_range(k->keys, k->n, s->buckets, h->buckets);
        size_t at = (size_t)(slot->answer->of_table[t] - slot->answer->floats) + r.first * s->tables[t].dim;
        h->requests[t] = (struct pull_request){0};
        if (r.end > r.first)
            h->requests[t] = (struct pull_request){r.end - r.first, k->keys + r.first, slot->answer->floats + at};
    }
    TRY(pulls_answer(&h->pulls[sender], h->tables, h->requests, &h->err));
    for (size_t t = 0; t < s->spec.n_tables; t++) {
        const struct pull_request *r = &h->requests[t];
        if (s->spec.bf16) bfloat16_round(r->n * s->tables[t].dim, r->weights);
        if (s->spec.n_servers > 1) bucket_move_count(s, t, r->keys, r->n);
        h->keys_pulled += r->n;
    }
    return ST_OK;
}

/* A shard among many has a few keys of each table. Each table would begin with a chain of cache
 * misses, for the keys, the gradients and the rows, which is longer than its work. */
ALWAYS_INLINE void prefetch_step(const struct server *s, const struct shard *h)
{
    enum { GRAD_LINES = 4 };
    for (size_t i = 0; s->pushing && i < s->plan.n_parts; i++)
        for (size_t t = 0; t < s->spec.n_tables; t++) {
            const struct wire_run *run = &s->plan.parts[i]->runs[t];
            if (!run->n) continue;
            size_t at = bucket_estimate(run->n, s->buckets, h->buckets.first);
            size_t dim = s->tables[t].dim, end = smaller(run->n * dim, at * dim + (size_t)GRAD_LINES * LINE_FLOATS);
            bucket_prefetch(run->keys, run->n, s->buckets, h->buckets);
            PREFETCH_FAR(run->counts + at);
            for (size_t f = at * dim; f < end; f += LINE_FLOATS) PREFETCH_FAR(run->grads + f);
        }
    for (size_t w = 0; w < s->n_senders; w++) {
        const struct wire_keys *k = s->workers[w].view.pulls;
        for (size_t t = 0; k && t < s->spec.n_tables; t++)
            bucket_prefetch(k[t].keys, k[t].n, s->buckets, h->buckets);
        if (s->pushing) pulls_prefetch(&h->pulls[w], h->tables);
    }
}

void server_apply(struct server *s, size_t shard)
{
    struct shard *h = &s->shards[shard];
    assert(shard < s->spec.n_shards && server_step_ready(s));
    h->status = ST_OK;
    if (s->spec.n_shards > 1 && s->half != WIRE_DENSE_HALF) prefetch_step(s, h);
    if (s->half != WIRE_ROWS_HALF) step_dense(s, h);
    if (s->half == WIRE_DENSE_HALF) return;
    if (h->status == ST_OK) h->status = each_epoch_begin(s, h, &h->err);
    if (h->status == ST_OK && s->pushing) h->status = apply_tables(s, h);
    for (size_t w = 0; h->status == ST_OK && w < s->n_senders; w++) h->status = answer_pulls(s, h, w);
}

/* ---- clipping ---- */

bool server_clips(const struct server *s)
{
    return s->spec.clip_norm > 0;
}

void server_join(struct server *s, size_t shard)
{
    struct shard *h = &s->shards[shard];
    if (!s->pushing || !server_clips(s)) return;
    for (size_t f = h->dense.first; f < h->dense.end; f += DENSE_BLOCK) {
        size_t n = h->dense.end - f < DENSE_BLOCK ? h->dense.end - f : DENSE_BLOCK;
        const float *g = join_dense(&s->plan, &h->work, f, n);
        if (keeps_joined(s)) memcpy(s->joined + f, g, n * sizeof *g);
        s->squares[f / DENSE_BLOCK] = g ? vec_sum_squares(n, g) : 0;
    }
}

void server_set_norm(struct server *s, double norm)
{
    if (norm > s->spec.clip_norm) s->clip_scale = (float)(s->spec.clip_norm / norm);
}

double server_norm(const struct server *s)
{
    double sum = 0;
    for (size_t b = 0; b < s->n_blocks; b++) sum += s->squares[b];
    return sqrt(sum);
}

/* ---- the phases of a step, in one process and on a server rank ---- */

struct shard_phase {
    struct server *server;
    void (*run)(struct server *s, size_t shard);
    size_t n_threads;
};

static void run_shards(void *arg, size_t thread)
{
    const struct shard_phase *p = arg;
    const struct range own = partition_part(p->server->spec.n_shards, thread, p->n_threads);
    for (size_t i = own.first; i < own.end; i++) p->run(p->server, i);
}

static void run_phase(struct server *s, struct threads *threads, const char *name,
                      void (*run)(struct server *s, size_t shard))
{
    threads_run(threads, name, run_shards, &(struct shard_phase){s, run, threads_size(threads)});
}

/* A small network has work for few threads, however many the embedding rows need. */
static struct threads *dense_threads(const struct server *s, struct threads *threads)
{
    enum { LEAST = 8, THREAD_BLOCKS = 4 };
    const size_t n = s->n_blocks * s->n_senders / THREAD_BLOCKS;
    return threads_first(threads, n > LEAST ? n : LEAST);
}

enum status server_update(struct server *s, struct threads *threads,
                          enum status (*global_norm)(void *arg, double *norm, struct error *err),
                          void *arg, struct error *err)
{
    assert(server_step_ready(s)); /* no float is added before all workers' parts are here */
    threads = threads_first(threads, s->spec.n_shards);
    if (server_clips(s) && s->pushing && s->half != WIRE_ROWS_HALF) {
        run_phase(s, dense_threads(s, threads), "join", server_join);
        double norm = server_norm(s);
        if (global_norm) TRY(global_norm(arg, &norm, err));
        server_set_norm(s, norm);
    }
    if (s->half == WIRE_DENSE_HALF)
        run_phase(s, dense_threads(s, threads), "apply dense", server_apply);
    else
        run_phase(s, threads, "apply", server_apply);
    return ST_OK;
}
