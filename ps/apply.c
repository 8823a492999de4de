/* The work of a step, shard by shard: join what the workers pushed, apply the
 * optimiser once per key and per dense float, copy the rows asked for next. A
 * block of dense floats, or some dozens of rows, go through all of it while they
 * are in the nearest cache. */
#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/bfloat16.h"
#include "common/math/vec.h"
#include "ps/server_impl.h"

VECTOR_CLONES
static bool is_finite(size_t n, const float *x)
{
    uint32_t bad = 0;
    for (size_t i = 0; i < n; i++) {
        uint32_t bits;
        memcpy(&bits, &x[i], sizeof bits);
        bad |= (uint32_t)((bits & 0x7f800000u) == 0x7f800000u);
    }
    return !bad;
}

static void fail_not_finite(struct server *s, struct shard *h, const char *what)
{
    if (h->status != ST_OK) return;
    h->status = error_set(
        &h->err, ST_INTERNAL,
        "step %llu: the gradient of %s overflowed when it was summed over the batch",
        (unsigned long long)s->step, what);
    error_hint(&h->err, ST_INTERNAL, "lower the learning rate, or set train.clip_norm");
}

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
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

static void apply_block(struct server *s, struct shard *h, size_t f, size_t n)
{
    const float *g = s->joined ? s->joined + f : join_dense(&s->plan, &h->work, f, n);
    if (s->joined && s->clip_scale != 1.0f) vec_scale(n, s->clip_scale, s->joined + f);
    if (!is_finite(n, g)) {
        fail_not_finite(s, h, "the dense parameters");
        return;
    }
    struct rates_block before;
    rates_before(s, f, n, &before);
    apply_floats(s, f, n, g);
    rates_after(s, f, n, &before);
}

static void round_block(struct server *s, size_t f, size_t n)
{
    uint16_t bits[DENSE_BLOCK];
    bfloat16_from_floats(n, s->params + f, bits);
    dense_delta_update(&s->sent, f, n, bits);
}

static void step_dense(struct server *s, struct shard *h)
{
    bool learns = s->pushing && s->plan.n_parts; /* no parts: no lane had a row */
    for (size_t f = h->dense.first; f < h->dense.end; f += DENSE_BLOCK) {
        size_t n = smaller(h->dense.end - f, DENSE_BLOCK);
        if (learns && h->status == ST_OK) apply_block(s, h, f, n);
        if (s->spec.bf16) round_block(s, f, n);
    }
}

/* The optimiser's work on a row, as far as the table's rate lets it count. */
static void learn_row(const struct server_table *info, struct rate_now rate, const float *grad,
                      float *before, float *w, float *state)
{
    size_t dim = info->dim;
    if (rate.kind == RATE_FROZEN) return;
    if (rate.kind == RATE_SCALED) memcpy(before, w, dim * sizeof *before);
    optim_row(&info->step, dim, grad, w, state);
    for (size_t j = 0; rate.kind == RATE_SCALED && j < dim; j++)
        w[j] = before[j] + rate.x * (w[j] - before[j]);
}

/* A push of a row, or of an id that waits for one (dim 0). */
static void touch(const struct server *s, struct shard *h, size_t t, size_t dim, struct row *r)
{
    if (r->last_step < s->marked) h->changed_bytes += server_row_bytes(&s->tables[t], dim);
    table_touch(r, s->past.steps + s->step);
}

/* Adds a push to what an id without a row has been seen. *seen: occurrences before it, if
 * the id gets its row now, else *waits. */
static enum status count_waiting(struct server *s, struct shard *h, size_t t, size_t i,
                                 uint64_t *seen, bool *waits)
{
    struct table *waiting = h->waiting[t];
    uint64_t key = h->rows.keys[i];
    struct row *w;
    TRY(table_insert(waiting, key, NULL, &w, &h->err));
    table_change(waiting, w, NULL, NULL);
    *seen = w->count;
    w->count += h->rows.counts[i];
    touch(s, h, t, 0, w);
    *waits = w->count < s->tables[t].admit;
    return *waits ? ST_OK : table_remove(waiting, key, &h->err);
}

/* The row of a key that had none; NULL while its id waits for one. */
static enum status give_birth(struct server *s, struct shard *h, size_t t, size_t i,
                              struct row **out)
{
    uint64_t key = h->rows.keys[i], seen = 0;
    bool waits = false;
    *out = NULL;
    if (h->waiting[t]) TRY(count_waiting(s, h, t, i, &seen, &waits));
    if (waits) return ST_OK;
    const float *w = memo_initial(h->memo, t, h->tables[t], key);
    TRY(table_insert(h->tables[t], key, w, out, &h->err));
    (*out)->count = seen;
    return ST_OK;
}

static void apply_rows(struct server *s, struct shard *h, size_t t)
{
    struct rate_now rate = rates_of_table(s, t);
    const struct server_table *info = &s->tables[t];
    struct join_rows *in = &h->rows;
    struct row *rows[JOIN_KEYS];
    table_find(h->tables[t], in->n, in->keys, rows);
    for (size_t i = 0; i < in->n; i++) {
        if (!is_finite(info->dim, in->grads[i])) {
            fail_not_finite(s, h, info->name);
            return;
        }
        if (!rows[i]) {
            h->status = give_birth(s, h, t, i, &rows[i]);
            if (h->status != ST_OK) return;
            if (!rows[i]) continue;
        }
        struct table *table = h->tables[t];
        struct row *r = rows[i];
        const float *g = in->grads[i];
        float *state, *w = table_change(table, r, h->weights, &state);
        if (info->l2 > 0) {
            optim_add_l2(info->l2, info->dim, g, w, h->grad);
            g = h->grad;
        }
        learn_row(info, rate, g, h->before, w, state);
        touch(s, h, t, info->dim, r);
        r->count += in->counts[i];
        table_changed(table, r, w);
    }
    h->keys_pushed += in->n;
}

/* Rows, and ids that wait for one, beyond what the table may hold. */
static enum status evict(struct shard *h, size_t t)
{
    uint64_t ids = 0;
    if (h->waiting[t]) TRY(table_evict(h->waiting[t], &ids, &h->err));
    return table_evict(h->tables[t], &h->evicted, &h->err);
}

static void apply_table(struct server *s, struct shard *h, size_t t)
{
    join_runs_begin(&s->plan, &h->work, t, h->buckets);
    do {
        join_runs_next(&s->plan, &h->work, s->tables[t].dim, &h->rows);
        apply_rows(s, h, t);
    } while (h->rows.n && h->status == ST_OK);
    if (h->status == ST_OK) h->status = evict(h, t);
}

/* Rows of n keys side by side; unknown keys get their initial row, by way of the
 * memo unless it is NULL. */
static void copy_rows(const struct table *table, struct memo *memo, size_t number,
                      size_t n, const uint64_t *keys, float *out)
{
    size_t dim = table_dim(table);
    struct row *rows[JOIN_KEYS];
    for (size_t first = 0; first < n; first += JOIN_KEYS) {
        size_t some = n - first < JOIN_KEYS ? n - first : JOIN_KEYS;
        table_find(table, some, keys + first, rows);
        for (size_t i = 0; i < some; i++, out += dim) {
            uint64_t key = keys[first + i];
            const float *row = rows[i] ? table_read(table, rows[i], out, NULL)
                               : memo  ? memo_initial(memo, number, table, key)
                                       : NULL;
            if (!row)
                table_initial(table, key, out);
            else if (row != out)
                memcpy(out, row, dim * sizeof *out);
        }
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
            copy_rows(h->tables[table], NULL, table, end - first, keys + first,
                      out + first * s->tables[table].dim);
    }
}

static void answer_pull(struct server *s, struct shard *h, struct worker_slot *slot,
                        size_t t)
{
    if (!slot->n_rows[t]) return;
    const struct wire_keys *k = &slot->view.pulls[t];
    size_t first = partition_lower(k->keys, k->n, h->buckets.first);
    size_t end = partition_lower(k->keys, k->n, h->buckets.end);
    if (end <= first) return;
    float *out = slot->rows + (slot->answer[t] - slot->rows) + first * s->tables[t].dim;
    copy_rows(h->tables[t], h->memo, t, end - first, k->keys + first, out);
    if (s->spec.bf16) bfloat16_round((end - first) * s->tables[t].dim, out);
    if (s->spec.n_servers > 1) bucket_move_count(s, t, k->keys + first, end - first);
    h->keys_pulled += end - first;
}

/* With the first step of an epoch, skipped or not, rather than after the last one:
 * evaluations and checkpoints between two epochs have the rows. */
static enum status empty_tables(const struct server *s, struct shard *h)
{
    if (s->step == 0 || s->workers[0].view.flags & WIRE_NO_PUSH) return ST_OK;
    for (size_t t = 0; t < s->spec.n_tables; t++) {
        uint64_t every = s->tables[t].empty_every;
        if (every == 0 || s->step % every != 0) continue;
        if (rates_of_table(s, t).kind == RATE_FROZEN) continue;
        if (h->waiting[t]) TRY(table_evict_all(h->waiting[t], &h->err));
        TRY(table_evict_all(h->tables[t], &h->err));
    }
    return ST_OK;
}

void server_apply(struct server *s, size_t shard)
{
    struct shard *h = &s->shards[shard];
    assert(shard < s->spec.n_shards && server_step_ready(s));
    step_dense(s, h);
    if (h->status == ST_OK) h->status = empty_tables(s, h);
    if (s->pushing && h->status == ST_OK) {
        for (size_t t = 0; t < s->spec.n_tables; t++) apply_table(s, h, t);
        if (s->spec.table_memory && h->status == ST_OK)
            h->status = table_evict_bytes(h->tables, 2 * s->spec.n_tables, s->spec.table_memory,
                                          &h->evicted, &h->err);
    }
    for (size_t t = 0; t < s->spec.n_tables; t++)
        for (size_t w = 0; w < s->n_senders; w++)
            answer_pull(s, h, &s->workers[w], t);
}

/* ---- clipping ---- */

bool server_clips(const struct server *s)
{
    return s->spec.clip_norm > 0;
}

void server_join(struct server *s, size_t shard)
{
    struct shard *h = &s->shards[shard];
    if (!s->pushing || !s->joined) return;
    for (size_t f = h->dense.first; f < h->dense.end; f += DENSE_BLOCK) {
        size_t n = h->dense.end - f < DENSE_BLOCK ? h->dense.end - f : DENSE_BLOCK;
        const float *g = join_dense(&s->plan, &h->work, f, n);
        if (g)
            memcpy(s->joined + f, g, n * sizeof *g);
        else
            memset(s->joined + f, 0, n * sizeof *g);
        s->squares[f / DENSE_BLOCK] = vec_sum_squares(n, s->joined + f);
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
    for (size_t i = thread; i < p->server->spec.n_shards; i += p->n_threads) p->run(p->server, i);
}

enum status server_update(struct server *s, struct threads *threads,
                          enum status (*global_norm)(void *arg, double *norm, struct error *err),
                          void *arg, struct error *err)
{
    assert(server_step_ready(s)); /* no float is added before all workers' parts are here */
    size_t n = threads_size(threads);
    if (server_clips(s) && s->pushing) {
        threads_run(threads, "join", run_shards, &(struct shard_phase){s, server_join, n});
        double norm = server_norm(s);
        if (global_norm) TRY(global_norm(arg, &norm, err));
        server_set_norm(s, norm);
    }
    threads_run(threads, "apply", run_shards, &(struct shard_phase){s, server_apply, n});
    return ST_OK;
}
