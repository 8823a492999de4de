#include "common/base/step_shapes.h"
#include "common/store/ckpt/ckpt_copies.h"
#include "ps/server_impl.h"

#include <assert.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/math/running_mean.h"
#include "common/store/ckpt/ckpt.h"

/* ---- create ---- */

static void copy_tables(struct server *s, const struct server_spec *spec)
{
    for (size_t i = 0; i < spec->n_tables; i++) {
        struct server_table *t = &s->tables[i];
        t->name = arena_strdup(&s->arena, spec->tables[i].name);
        t->dim = spec->tables[i].dim;
        s->rows16[i] = spec->tables[i].bf16;
        t->optimizer = spec->tables[i].optimizer;
        t->layout = optim_layout(t->optimizer.kind, t->dim);
        t->is_given = spec->tables[i].is_given;
        t->l2 = spec->tables[i].l2;
        t->empty_every = spec->tables[i].empty_every;
        t->has_max_rows = spec->tables[i].max_rows > 0;
        if (t->empty_every) t->copies = arena_printf(&s->arena, "%s" CKPT_COPIES, spec->tables[i].name);
        t->admit = spec->tables[i].admit;
        if (t->admit > 1) t->waiting = arena_printf(&s->arena, "%s" CKPT_WAITING, spec->tables[i].name);
    }
}

bool server_is_part(const struct server *s, size_t f, size_t *end)
{
    const struct dense_part *p = &s->spec.dense_part;
    size_t at = f + s->dense.first, start = p->every ? at - at % p->every : 0;
    size_t first = start + p->floats.first, last = start + p->floats.end;
    bool inside = at >= first && at < last;
    size_t stop = inside ? last : at < first ? first : p->every ? start + p->every : SIZE_MAX;
    *end = stop - s->dense.first;
    return inside;
}

/* The shards write these arrays first. */
static void make_dense(struct server *s)
{
    struct arena *a = &s->arena;
    ARENA_WITH(mem_huge, a, s->params, s->n_dense);
    if (s->spec.only_scores) return;
    if (s->spec.bf16 && s->spec.kept_answers)
        ARENA_WITH(mem_huge, a, s->rounded, s->n_dense);
    else if (s->spec.bf16)
        dense_delta_encoder_init(a, s->n_dense, &s->sent);
    const struct dense_part *part = &s->spec.dense_part;
    s->n_slots = optim_layout(s->spec.dense_optimizer.kind, 1).n_slots;
    size_t n = optim_layout(part->optimizer.kind, 1).n_slots;
    if (part->floats.end > part->floats.first && n > s->n_slots) s->n_slots = n;
    for (size_t i = 0; i < s->n_slots; i++) ARENA_WITH(mem_huge, a, s->slots[i], s->n_dense);
    if (s->spec.averages) {
        ARENA_WITH(mem_huge, a, s->mean, s->n_dense);
        ARENA_ARRAY(a, s->mean_counts, s->n_dense);
        ARENA_ARRAY(a, s->mean_spans, s->n_dense);
        s->mean_limit = RUNNING_MEAN_MOST;
    }
    if (s->spec.clip_norm > 0) {
        if (s->spec.n_lanes > 1) ARENA_WITH(mem_huge, a, s->joined, s->n_dense);
        ARENA_ARRAY(a, s->squares, s->n_blocks);
    }
}

static struct range shard_dense(const struct server *s, size_t i)
{
    struct range r = partition_part(s->n_blocks, i, s->spec.n_shards);
    r.first *= DENSE_BLOCK;
    r.end *= DENSE_BLOCK;
    if (r.first > s->n_dense) r.first = s->n_dense;
    if (r.end > s->n_dense) r.end = s->n_dense;
    return r;
}

struct range server_shard_buckets(const struct server *s, size_t shard)
{
    struct range r = partition_part(s->buckets.end - s->buckets.first, shard, s->spec.n_shards);
    return (struct range){s->buckets.first + r.first, s->buckets.first + r.end};
}

void server_fresh_slots(struct server *s, struct range floats)
{
    float dense = optim_initial_state(&s->spec.dense_optimizer);
    float part = optim_initial_state(&s->spec.dense_part.optimizer);
    for (size_t i = 0; i < s->n_slots; i++) {
        size_t end;
        for (size_t f = floats.first; f < floats.end; f++)
            s->slots[i][f] = server_is_part(s, f, &end) ? part : dense;
    }
}

static enum status make_shard(struct server *s, size_t i, const struct server_spec *spec,
                              struct error *err)
{
    struct shard *h = &s->shards[i];
    h->buckets = server_shard_buckets(s, i);
    h->dense = shard_dense(s, i);
    const size_t bytes = (h->dense.end - h->dense.first) * sizeof(float);
    memset(s->params + h->dense.first, 0, bytes);
    if (s->mean) memset(s->mean + h->dense.first, 0, bytes);
    server_fresh_slots(s, h->dense);
    struct arena *a = &h->arena;
    ARENA_ARRAY(a, h->tables, STORES_PER_TABLE * spec->n_tables);
    ARENA_ARRAY(a, h->evictable, STORES_PER_TABLE * spec->n_tables);
    TRY(arena_status(a, "server", err));
    h->waiting = h->tables + spec->n_tables;
    h->copies = h->waiting + spec->n_tables;
    size_t max_dim = 1;
    for (size_t t = 0; t < spec->n_tables; t++) {
        const struct table_spec *ts = &spec->tables[t];
        struct table_shape shape = {.name = ts->name,
                                    .dim = ts->dim,
                                    .bf16 = ts->bf16,
                                    .n_state = spec->only_scores ? 0 : s->tables[t].layout.floats,
                                    .initial_state = optim_initial_state(&ts->optimizer),
                                    .init = ts->init,
                                    .seed = spec->seed,
                                    .buckets = h->buckets,
                                    .max_rows = ts->max_rows,
                                    .shares_memory = spec->table_memory > 0 && !ts->is_given,
                                    .heap = &h->heap};
        TRY(table_create(&shape, &h->tables[t], err));
        if (shape.shares_memory) TRY(table_check_memory(h->tables[t], spec->table_memory, err));
        const struct table_shape keys = {
            .name = s->tables[t].waiting, .buckets = h->buckets, .max_rows = ts->max_rows,
            .shares_memory = shape.shares_memory, .heap = &h->heap};
        if (keys.name) TRY(table_create(&keys, &h->waiting[t], err));
        shape.name = s->tables[t].copies;
        if (shape.name) {
            TRY(table_create(&shape, &h->copies[t], err));
            table_attach_copies(h->tables[t], h->copies[t]);
        }
        if (ts->dim > max_dim) max_dim = ts->dim;
    }
    for (size_t t = 0; t < STORES_PER_TABLE * spec->n_tables; t++)
        if (t >= spec->n_tables || !spec->tables[t].is_given) h->evictable[t] = h->tables[t];
    ARENA_ARRAY(a, h->grad, max_dim);
    ARENA_ARRAY(a, h->before, max_dim);
    ARENA_ARRAY(a, h->weights, max_dim);
    ARENA_WITH(mem_array, a, h->drawn, JOIN_KEYS * max_dim);
    ARENA_ARRAY(a, h->requests, spec->n_tables);
    ARENA_ARRAY(a, h->recalled, spec->n_lanes);
    ARENA_ARRAY(a, h->recalled_first, spec->n_lanes);
    ARENA_ARRAY(a, h->pulls, spec->n_workers);
    for (size_t w = 0; h->pulls && w < spec->n_workers; w++)
        pulls_make(a, spec->staleness + 1, spec->n_tables, &h->pulls[w]);
    join_work_make(a, spec->n_lanes, max_dim, &h->work);
    return arena_status(a, "server", err);
}

struct making {
    struct server *server;
    const struct server_spec *spec;
    size_t n_threads;
};

static void make_own_shards(void *arg, size_t thread)
{
    const struct making *m = arg;
    for (size_t i = thread; i < m->spec->n_shards; i += m->n_threads) {
        struct shard *h = &m->server->shards[i];
        h->status = make_shard(m->server, i, m->spec, &h->err);
    }
}

enum status server_status_of_shards(const struct server *s, struct error *err)
{
    for (const struct shard *h = s->shards; h < s->shards + s->spec.n_shards; h++) {
        if (h->status == ST_OK) continue;
        if (err) *err = h->err;
        return h->status;
    }
    return ST_OK;
}

static enum status make_shards(struct server *s, const struct server_spec *spec, struct error *err)
{
    struct making m = {s, spec, spec->threads ? threads_size(spec->threads) : 1};
    if (spec->threads)
        threads_run(spec->threads, "make shards", make_own_shards, &m);
    else
        make_own_shards(&m, 0);
    return server_status_of_shards(s, err);
}

static void make_slot(struct server *s, struct worker_slot *slot)
{
    ARENA_ARRAY(&s->arena, slot->n_rows, s->spec.n_tables);
    slot->answer = ARENA_ARRAY(&s->arena, slot->ring, s->n_answers);
    for (size_t i = 0; slot->ring && i < s->n_answers; i++)
        ARENA_ARRAY(&s->arena, slot->ring[i].of_table, s->spec.n_tables);
}

static enum status fill(struct server *s, const struct server_spec *spec,
                        struct error *err)
{
    s->spec = *spec;
    s->spec.tables = NULL;
    s->buckets = partition_buckets(spec->index, spec->n_servers);
    s->dense = partition_dense(spec->n_dense, spec->index, spec->n_servers);
    s->n_dense = s->dense.end - s->dense.first;
    s->n_blocks = (s->n_dense + DENSE_BLOCK - 1) / DENSE_BLOCK;
    s->n_senders = spec->n_workers;
    s->n_answers = spec->kept_answers ? spec->kept_answers : 1;
    struct arena *a = &s->arena;
    ARENA_ARRAY(a, s->boundaries, spec->n_servers + 1);
    ARENA_ARRAY(a, s->tables, spec->n_tables);
    ARENA_ARRAY(a, s->rows16, spec->n_tables);
    ARENA_ARRAY(a, s->shards, spec->n_shards);
    ARENA_ARRAY(a, s->workers, spec->n_workers);
    TRY(arena_status(a, "server", err));
    for (size_t i = 0; i < spec->n_servers; i++)
        s->boundaries[i + 1] = partition_buckets(i, spec->n_servers).end;
    copy_tables(s, spec);
    make_dense(s);
    for (size_t w = 0; w < spec->n_workers; w++) make_slot(s, &s->workers[w]);
    ARENA_ARRAY(a, s->chains, spec->n_tables);
    join_plan_make(a, spec->n_lanes, spec->bf16, &s->plan);
    ARENA_ARRAY(a, s->sender_of_part, spec->n_lanes);
    TRY(arena_status(a, "server", err));
    return make_shards(s, spec, err);
}

enum status server_create(const struct server_spec *spec, struct server **out,
                          struct error *err)
{
    struct server *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "server", sizeof *s);
    enum status st = fill(s, spec, err);
    if (st != ST_OK) {
        server_destroy(s);
        return st;
    }
    *out = s;
    return ST_OK;
}

static void close_shard(struct shard *h, size_t n_tables, size_t n_workers)
{
    for (size_t t = 0; h->tables && t < STORES_PER_TABLE * n_tables; t++) table_destroy(h->tables[t]);
    for (size_t w = 0; h->pulls && w < n_workers; w++) pulls_close(&h->pulls[w]);
    heap_close(&h->heap);
    arena_close(&h->arena);
}

void server_destroy(struct server *s)
{
    if (!s) return;
    server_save_stop(s);
    changed_rows_close(s);
    for (size_t i = 0; s->shards && i < s->spec.n_shards; i++)
        close_shard(&s->shards[i], s->spec.n_tables, s->spec.n_workers);
    for (size_t w = 0; s->workers && w < s->spec.n_workers; w++)
        for (size_t i = 0; s->workers[w].ring && i < s->n_answers; i++) mem_free(s->workers[w].ring[i].floats);
    mem_free(s->decay);
    arena_close(&s->rates_arena);
    arena_close(&s->arena);
    mem_free(s);
}

void server_clear(struct server *s)
{
    server_save_stop(s);
    for (size_t i = 0; i < s->spec.n_shards; i++)
        for (size_t t = 0; t < STORES_PER_TABLE * s->spec.n_tables; t++)
            if (s->shards[i].tables[t]) table_clear(s->shards[i].tables[t]);
    server_fresh_slots(s, (struct range){0, s->n_dense});
}

/* ---- accept ---- */

/* Where the rows asked for will stand. */
static enum status place_answer(struct server *s, struct worker_slot *slot,
                                struct error *err)
{
    size_t floats = 0;
    const struct wire_keys *pulls =
        slot->view.flags & (WIRE_NO_PULL | WIRE_DENSE_HALF) ? NULL : slot->view.pulls;
    for (size_t t = 0; t < s->spec.n_tables; t++) {
        slot->n_rows[t] = pulls ? pulls[t].n : 0;
        floats += (slot->n_rows[t] * s->tables[t].dim + 1) / 2 * 2;
    }
    if (++slot->answer == slot->ring + s->n_answers) slot->answer = slot->ring;
    struct answer_rows *rows = slot->answer;
    if (floats > rows->capacity) {
        size_t capacity = floats + floats / 2;
        mem_free(rows->floats);
        rows->capacity = 0;
        rows->floats = mem_array(capacity, sizeof *rows->floats);
        if (!rows->floats)
            return mem_error(err, "embedding rows of a reply", capacity * sizeof *rows->floats);
        rows->capacity = capacity;
    }
    float *at = rows->floats;
    for (size_t t = 0; t < s->spec.n_tables; t++) {
        size_t n = slot->n_rows[t] * s->tables[t].dim;
        rows->of_table[t] = at;
        if (n & 1) at[n] = 0;
        at += (n + 1) / 2 * 2;
    }
    return ST_OK;
}

static bool has_part(const struct wire_step *m, const struct wire_part *part)
{
    for (size_t i = 0; i < m->n_parts; i++)
        if (part == &m->parts[i]) return true;
    return false;
}

/* Senders are in the order of their lanes, like the plan's parts, so the search is short. */
static void find_senders(struct server *s)
{
    for (size_t i = 0, w = 0; i < s->plan.n_parts; i++) {
        while (!has_part(&s->workers[w].view, s->plan.parts[i])) w = (w + 1) % s->n_senders;
        s->sender_of_part[i] = w;
    }
}

/* A step decay counts base batches. In whole steps, the error of its interval would add up. */
static double scheduled_lr(const struct server_spec *spec, const struct optimizer_cfg *o, uint64_t updates)
{
    struct schedule_cfg schedule = spec->schedule;
    uint64_t done = step_shifted(updates, spec->step_shift);
    if (schedule.decay == DECAY_STEP && done >= schedule.warmup_steps && o->batches > 0) {
        schedule.warmup_steps = 0;
        done = (uint64_t)((double)done * o->batches);
    }
    return optim_lr(&schedule, o->lr, done, step_shifted(spec->total_steps, spec->step_shift));
}

struct optim server_dense_step(const struct server *s, bool is_part, uint64_t updates)
{
    const struct server_spec *spec = &s->spec;
    const struct optimizer_cfg *o = is_part ? &spec->dense_part.optimizer : &spec->dense_optimizer;
    double lr = scheduled_lr(spec, o, updates);
    if (!is_part && spec->later_rate > 0 && updates >= spec->later_step) lr *= spec->later_rate;
    return optim_make(o, lr, s->past.dense_updates + updates + 1);
}

struct optim server_table_step(const struct server *s, size_t table, uint64_t updates)
{
    const struct optimizer_cfg *o = &s->tables[table].optimizer;
    const double lr = s->tables[table].empty_every ? o->lr : scheduled_lr(&s->spec, o, updates);
    return optim_make(o, lr, s->past.sparse_updates + updates + 1);
}

/* All messages are here: the order of additions and the numbers of this update. */
static enum status plan_step(struct server *s, struct error *err)
{
    join_plan_clear(&s->plan);
    s->clip_scale = 1.0f;
    s->finished = false;
    if (s->flags & WIRE_NONFINITE) s->pushing = false;
    rates_step(s);
    if (!s->pushing) return ST_OK;
    for (size_t w = 0; w < s->n_senders; w++) {
        const struct wire_step *m = &s->workers[w].view;
        for (size_t i = 0; i < m->n_parts; i++)
            TRY(join_plan_add(&s->plan, &m->parts[i], err));
    }
    TRY(join_plan_finish(&s->plan, err));
    join_plan_chains(&s->plan, s->spec.n_tables, s->chains);
    find_senders(s);
    s->dense_step = server_dense_step(s, false, s->updates);
    s->part_step = server_dense_step(s, true, s->updates);
    for (size_t i = 0; i < s->spec.n_tables; i++) {
        const struct optim step = server_table_step(s, i, s->updates);
        /* Mostly it is the same, and a write would take its line from every thread's cache. */
        if (!optim_equal(&step, &s->tables[i].step)) s->tables[i].step = step;
    }
    return ST_OK;
}

enum status server_accept(struct server *s, size_t worker, const struct wire_step *m,
                          struct error *err)
{
    assert(!s->spec.only_scores && !s->loan.has_changes);
    TRY(step_sync_check(s, worker, m, err));
    struct worker_slot *slot = &s->workers[worker];
    slot->view = *m;
    TRY(place_answer(s, slot, err));
    step_sync_arrive(s, worker, m);
    return server_step_ready(s) ? plan_step(s, err) : ST_OK;
}

/* ---- answer ---- */

/* Counters move on once a step, when its first answer is asked for. */
static enum status finish_step(struct server *s, struct error *err)
{
    assert(server_step_ready(s));
    TRY(server_status_of_shards(s, err));
    if (server_saves(s)) s->flags |= WIRE_SAVING;
    s->finished = true;
    if (s->half == WIRE_DENSE_HALF) return ST_OK;
    for (size_t i = 0; i < s->spec.n_shards; i++) {
        struct shard *h = &s->shards[i];
        s->stats.keys_pushed += h->keys_pushed;
        s->stats.keys_pulled += h->keys_pulled;
        s->stats.evicted += h->evicted;
        h->keys_pushed = h->keys_pulled = h->evicted = 0;
    }
    bool pushed = !(s->workers[0].view.flags & WIRE_NO_PUSH);
    s->step += pushed;
    s->updates += s->pushing;
    s->stats.steps += pushed;
    s->stats.skipped += pushed && !s->pushing;
    return ST_OK;
}

enum status server_answer(struct server *s, size_t worker, struct wire_answer *out,
                          struct error *err)
{
    if (!s->finished) TRY(finish_step(s, err));
    struct worker_slot *slot = &s->workers[worker];
    step_sync_leave(s, worker);
    *out = (struct wire_answer){.step = slot->view.step,
                                .flags = s->flags | s->half | (s->spec.bf16 ? WIRE_BF16 : 0),
                                .updates = s->updates + (s->half == WIRE_DENSE_HALF && s->pushing),
                                .n_tables = s->spec.n_tables,
                                .n_dense = wire_dense_floats(s->half, s->n_dense),
                                .dense = s->spec.bf16 ? s->rounded : s->params,
                                .dense16 = s->sent.last,
                                .rows = slot->answer->of_table,
                                .rows16 = s->rows16,
                                .n_rows = slot->n_rows};
    return ST_OK;
}

/* ---- reports ---- */

uint64_t server_rows(const struct server *s, size_t table)
{
    uint64_t n = 0;
    for (size_t i = 0; i < s->spec.n_shards; i++)
        n += table_rows(s->shards[i].tables[table]);
    return n;
}

uint64_t server_bytes(const struct server *s)
{
    uint64_t n = s->n_dense * (sizeof *s->params + (s->sent.last || s->rounded ? sizeof(float) : 0));
    for (size_t i = 0; i < OPTIM_MAX_SLOTS; i++)
        n += s->slots[i] ? s->n_dense * sizeof(float) : 0;
    if (s->mean) n += s->n_dense * (sizeof *s->mean + sizeof *s->mean_counts + sizeof *s->mean_spans);
    for (size_t i = 0; i < s->spec.n_shards; i++)
        for (size_t t = 0; t < STORES_PER_TABLE * s->spec.n_tables; t++)
            if (s->shards[i].tables[t]) n += table_bytes(s->shards[i].tables[t]);
    for (size_t w = 0; w < s->spec.n_workers; w++)
        for (size_t i = 0; i < s->n_answers; i++) n += s->workers[w].ring[i].capacity * sizeof(float);
    return n;
}
