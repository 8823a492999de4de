/* Each thread takes an equal range of buckets, of every table. It merges the lanes' keys once, and
 * notes from which lane each came. Writing the union and adding the gradients then only replay that
 * order, so their work grows with the lanes' keys, not with lanes times the union. */
#include "worker/step/lanes.h"

#include <assert.h>
#include <string.h>

#include "common/base/bfloat16.h"
#include "common/base/bucket_range.h"
#include "common/base/mem.h"
#include "common/net/key_merge.h"
#include "common/net/lane_sum.h"

/* An entry of a merged order is a local lane, and these flags. */
enum {
    LAST_OF_PART = 1 << 29, /* no later lane of its part has the key */
    LAST_OF_ALL = 1 << 30,
    LANE_BITS = LAST_OF_PART - 1
};

/* One thread's share of one table in one step. */
struct table_share {
    struct range entries; /* in the merged order */
    uint32_t *first_key;  /* [n_local] its first index in each lane */
    /* [n_parts + 1] for each part, and then for all lanes: its distinct keys, and those of the
     * earlier threads */
    uint32_t *n_united, *before;
};

struct step_slot {
    const struct batch **batches; /* [n_local] */
    struct wire_keys *pull;       /* [n_tables] */
    uint32_t **place;             /* [n_local, n_tables] -> [max_keys]; NULL for a single lane */
    /* The rest exists only with several lanes. */
    uint32_t **order;           /* [n_tables] -> an entry for each key of each lane */
    uint64_t **keys;            /* [n_tables] -> the union */
    struct table_share *shares; /* [threads, n_tables] */
};

/* What one part pushes of one table. */
struct part_run {
    uint64_t *keys;
    uint32_t *counts;
    float *grads;
};

/* The next key of a lane in a replay. */
struct lane_cursor {
    const uint64_t *key;
    const uint32_t *count;
    const float *grad;
    uint32_t *place;
};

/* What only one thread uses. */
struct uniter {
    _Alignas(64) struct key_merge merge;
    struct lane_cursor *cursors; /* [n_local] */
    struct lane_term *terms;     /* [n_local] */
    uint32_t *written;           /* [n_parts] the next index in each run */
};

struct lanes {
    size_t first, n_local, n_tables, n_params, n_parts, n_threads;
    bool bf16;
    size_t *dim, *max_keys;
    size_t *keys_of; /* [n_tables] the first table with the same keys; only its keys are merged */
    const bool *is_given;
    struct wire_node *parts; /* the maximal aligned subtrees of the lanes */
    uint32_t *part_of;       /* [n_local] */
    size_t n_slots;
    struct step_slot *slots;
    struct wire_run *wire_runs;
    struct wire_part *wire_parts;
    struct threads *threads;
    struct part_run *runs;  /* [n_tables, n_parts]; these two only with several lanes */
    struct uniter *uniters; /* [threads] */
    struct arena arena;
};

static bool is_pushed(const struct lanes *l, size_t table)
{
    return !l->is_given || !l->is_given[table];
}

/* ---- making; the large arrays are not cleared, so only their used pages take memory ---- */

/* Cuts the lanes into the fewest aligned subtrees, from left to right. Which lanes a
 * part holds follows from the tree alone, so all workers' parts fit together. */
static void find_parts(struct lanes *l)
{
    for (size_t lane = 0; lane < l->n_local; l->n_parts++) {
        const struct wire_node node = wire_largest_node(l->first + lane, l->first + l->n_local);
        l->parts[l->n_parts] = node;
        for (size_t i = 0; i < (size_t)1 << node.level; i++) l->part_of[lane++] = (uint32_t)l->n_parts;
    }
}

static size_t first_with_keys(const struct lanes *l, const size_t *source, size_t table)
{
    for (size_t t = 0; source && t < table; t++)
        if (source[t] == source[table] && is_pushed(l, t)) return t;
    return table;
}

static void share_keys(const struct lanes *l, struct step_slot *slot, size_t table)
{
    const size_t first = l->keys_of[table];
    slot->order[table] = slot->order[first];
    slot->keys[table] = slot->keys[first];
    for (size_t i = 0; i < l->n_local; i++)
        slot->place[i * l->n_tables + table] = slot->place[i * l->n_tables + first];
}

static void make_shares(struct lanes *l, struct table_share *of_thread)
{
    const size_t counts = l->n_parts + 1, each = l->n_local + 2 * counts;
    uint32_t *at;
    ARENA_ARRAY(&l->arena, at, l->n_tables * each);
    for (size_t t = 0; at && t < l->n_tables; t++, at += each)
        of_thread[t] = (struct table_share){.n_united = at, .before = at + counts, .first_key = at + 2 * counts};
}

static enum status make_slot(struct lanes *l, struct step_slot *slot, struct error *err)
{
    struct arena *a = &l->arena;
    ARENA_ARRAY(a, slot->batches, l->n_local);
    ARENA_ARRAY(a, slot->pull, l->n_tables);
    ARENA_ARRAY(a, slot->place, l->n_local * l->n_tables);
    if (l->n_local < 2) return ST_OK;
    ARENA_ARRAY(a, slot->order, l->n_tables);
    ARENA_ARRAY(a, slot->keys, l->n_tables);
    ARENA_ARRAY(a, slot->shares, l->n_threads * l->n_tables);
    TRY(arena_status(a, "lanes", err));
    for (size_t i = 0; i < l->n_threads; i++) make_shares(l, slot->shares + i * l->n_tables);
    for (size_t t = 0; t < l->n_tables; t++) {
        if (l->keys_of[t] != t) {
            share_keys(l, slot, t);
            continue;
        }
        ARENA_WITH(mem_array, a, slot->order[t], l->n_local * l->max_keys[t]);
        ARENA_WITH(mem_array, a, slot->keys[t], l->n_local * l->max_keys[t]);
        for (size_t i = 0; i < l->n_local; i++)
            ARENA_WITH(mem_array, a, slot->place[i * l->n_tables + t], l->max_keys[t]);
    }
    return ST_OK;
}

static void make_uniters(struct lanes *l)
{
    struct arena *a = &l->arena;
    ARENA_ARRAY(a, l->runs, l->n_tables * l->n_parts);
    for (size_t i = 0; l->runs && i < l->n_tables * l->n_parts; i++) {
        const size_t t = i / l->n_parts, most = l->max_keys[t] << l->parts[i % l->n_parts].level;
        if (!is_pushed(l, t)) continue;
        if (l->keys_of[t] == t) {
            ARENA_WITH(mem_array, a, l->runs[i].keys, most);
            ARENA_WITH(mem_array, a, l->runs[i].counts, most);
        } else {
            l->runs[i] = l->runs[l->keys_of[t] * l->n_parts + i % l->n_parts];
        }
        ARENA_WITH(mem_array, a, l->runs[i].grads, most * l->dim[t]);
    }
    ARENA_ARRAY(a, l->uniters, l->n_threads);
    for (struct uniter *u = l->uniters; u && u < l->uniters + l->n_threads; u++) {
        key_merge_make(a, l->n_local, &u->merge);
        ARENA_ARRAY(a, u->cursors, l->n_local);
        ARENA_ARRAY(a, u->terms, l->n_local);
        ARENA_ARRAY(a, u->written, l->n_parts);
    }
}

static enum status fill(struct lanes *l, const struct lanes_spec *spec, struct error *err)
{
    struct arena *a = &l->arena;
    ARENA_ARRAY(a, l->dim, l->n_tables);
    ARENA_ARRAY(a, l->max_keys, l->n_tables);
    ARENA_ARRAY(a, l->keys_of, l->n_tables);
    ARENA_ARRAY(a, l->parts, l->n_local);
    ARENA_ARRAY(a, l->part_of, l->n_local);
    ARENA_ARRAY(a, l->slots, l->n_slots);
    TRY(arena_status(a, "lanes", err));
    memcpy(l->dim, spec->dim, l->n_tables * sizeof *l->dim);
    memcpy(l->max_keys, spec->max_keys, l->n_tables * sizeof *l->max_keys);
    for (size_t t = 0; t < l->n_tables; t++) l->keys_of[t] = first_with_keys(l, spec->source, t);
    find_parts(l);
    ARENA_ARRAY(a, l->wire_parts, l->n_parts);
    ARENA_ARRAY(a, l->wire_runs, l->n_parts * l->n_tables);
    if (l->n_local > 1) make_uniters(l);
    for (size_t s = 0; s < l->n_slots; s++) TRY(make_slot(l, &l->slots[s], err));
    return arena_status(a, "lanes", err);
}

enum status lanes_create(const struct lanes_spec *spec, struct lanes **out, struct error *err)
{
    struct lanes *l = mem_zeroed(1, sizeof *l);
    if (!l) return mem_error(err, "lanes", sizeof *l);
    assert(spec->first <= spec->end && spec->end <= spec->n_lanes); /* a worker may have none */
    l->first = spec->first;
    l->n_local = spec->end - spec->first;
    l->n_tables = spec->n_tables;
    l->n_params = spec->n_params;
    l->n_slots = spec->n_slots;
    l->is_given = spec->is_given;
    l->bf16 = spec->bf16;
    l->threads = spec->threads;
    l->n_threads = threads_size(spec->threads);
    enum status st = fill(l, spec, err);
    if (st != ST_OK) {
        lanes_destroy(l);
        return st;
    }
    *out = l;
    return ST_OK;
}

void lanes_destroy(struct lanes *l)
{
    if (!l) return;
    arena_close(&l->arena);
    mem_free(l);
}

/* ---- unions ---- */

/* The work of the threads on one step. */
struct step_job {
    const struct lanes *lanes;
    struct step_slot *slot;
    float *const *const *row_grad;
};

static struct table_share *share_of_table(const struct step_job *j, size_t thread, size_t table)
{
    return &j->slot->shares[thread * j->lanes->n_tables + j->lanes->keys_of[table]];
}

static void merge_share(const struct step_job *j, size_t thread, size_t table)
{
    const struct lanes *l = j->lanes;
    const struct range buckets = partition_buckets(thread, l->n_threads);
    struct table_share *s = share_of_table(j, thread, table);
    struct key_merge merge = l->uniters[thread].merge;
    struct range entries = {0, 0};
    for (size_t lane = 0; lane < l->n_local; lane++) {
        const struct batch_table *t = &j->slot->batches[lane]->tables[table];
        const struct range r = bucket_range(t->keys, t->n, (struct range){0, N_BUCKETS}, buckets);
        key_merge_set(&merge, lane, t->keys, r);
        s->first_key[lane] = (uint32_t)r.first;
        entries.first += r.first;
        entries.end += r.end;
    }
    s->entries = entries;
    memset(s->n_united, 0, l->n_parts * sizeof *s->n_united);
    key_merge_begin(&merge, l->n_local);
    uint32_t *order = j->slot->order[table], n_keys = 0;
    for (size_t i = entries.first; i < entries.end; i++) {
        const uint64_t key = key_merge_key(&merge);
        const size_t lane = key_merge_take(&merge).list;
        /* These are true at random, so nothing branches on them. */
        const uint32_t last = !key_merge_is_at(&merge, key), part = l->part_of[lane];
        const uint32_t last_of_part = last | (l->part_of[key_merge_list(&merge)] != part);
        order[i] = (uint32_t)lane | last * LAST_OF_ALL | last_of_part * LAST_OF_PART;
        s->n_united[part] += last_of_part;
        n_keys += last;
    }
    s->n_united[l->n_parts] = n_keys;
}

/* Points the thread's cursors at the start of its share. */
static struct lane_cursor *begin_replay(const struct step_job *j, size_t thread, size_t table)
{
    const struct lanes *l = j->lanes;
    const uint32_t *first = share_of_table(j, thread, table)->first_key;
    struct lane_cursor *cursors = l->uniters[thread].cursors;
    for (size_t lane = 0; lane < l->n_local; lane++) {
        const struct batch_table *t = &j->slot->batches[lane]->tables[table];
        struct lane_cursor *c = &cursors[lane];
        if (first[lane] == t->n) continue;
        if (j->row_grad) {
            c->count = t->count + first[lane];
            c->grad = j->row_grad[lane][table] + first[lane] * l->dim[table];
            PREFETCH(c->count);
            PREFETCH(c->grad);
            PREFETCH(c->grad + KEY_MERGE_AHEAD);
        } else {
            c->key = t->keys + first[lane];
            c->place = j->slot->place[lane * l->n_tables + table] + first[lane];
            PREFETCH(c->key);
            PREFETCH(c->key + KEY_MERGE_AHEAD / 2);
            PREFETCH(c->place);
        }
    }
    return cursors;
}

/* Writes the share of the union, and where its keys of each lane stand in it. */
static void write_share(const struct step_job *j, size_t thread, size_t table)
{
    const struct lanes *l = j->lanes;
    const struct table_share *s = share_of_table(j, thread, table);
    for (size_t p = 0; p <= l->n_parts; p++) {
        uint32_t n = 0;
        for (size_t i = 0; i < thread; i++) n += share_of_table(j, i, table)->n_united[p];
        s->before[p] = n;
    }
    struct lane_cursor *cursors = begin_replay(j, thread, table);
    const uint32_t *order = j->slot->order[table];
    uint64_t *keys = j->slot->keys[table];
    uint32_t at = s->before[l->n_parts];
    for (size_t i = s->entries.first, end = s->entries.end; i < end; i++) {
        struct lane_cursor *c = &cursors[order[i] & LANE_BITS];
        PREFETCH(c->key + KEY_MERGE_AHEAD);
        PREFETCH(c->place + KEY_MERGE_AHEAD);
        keys[at] = *c->key++;
        *c->place++ = at;
        at += (order[i] & LAST_OF_ALL) != 0;
    }
    if (thread + 1 == l->n_threads) j->slot->pull[table] = (struct wire_keys){at, keys};
}

/* Other threads wrote the lanes' keys, so each list would begin with a cache miss. */
ALWAYS_INLINE void prefetch_keys(const struct step_job *j, size_t thread, size_t table)
{
    const struct range buckets = partition_buckets(thread, j->lanes->n_threads);
    for (size_t lane = 0; table < j->lanes->n_tables && lane < j->lanes->n_local; lane++) {
        const struct batch_table *t = &j->slot->batches[lane]->tables[table];
        bucket_prefetch(t->keys, t->n, (struct range){0, N_BUCKETS}, buckets);
    }
}

static void unite_phases(void *arg, size_t thread)
{
    const struct step_job *j = arg;
    for (size_t t = 0; t < j->lanes->n_tables; t++) {
        if (j->lanes->keys_of[t] != t) continue;
        prefetch_keys(j, thread, t + 1);
        merge_share(j, thread, t);
    }
    threads_barrier(j->lanes->threads, thread, "index keys of lanes");
    for (size_t t = 0; t < j->lanes->n_tables; t++)
        if (j->lanes->keys_of[t] == t) write_share(j, thread, t);
}

void lanes_set(struct lanes *l, size_t s, const struct batch *const *batches)
{
    struct step_slot *slot = &l->slots[s];
    for (size_t i = 0; i < l->n_local; i++) slot->batches[i] = batches[i];
    if (l->n_local > 1)
        threads_run(l->threads, "merge keys of lanes", unite_phases, &(struct step_job){l, slot, NULL});
    for (size_t t = 0; l->n_local > 1 && t < l->n_tables; t++) slot->pull[t] = slot->pull[l->keys_of[t]];
    for (size_t t = 0; l->n_local == 1 && t < l->n_tables; t++)
        slot->pull[t] = (struct wire_keys){batches[0]->tables[t].n, batches[0]->tables[t].keys};
}

const struct wire_keys *lanes_pull(const struct lanes *l, size_t slot)
{
    return l->slots[slot].pull;
}

const uint32_t *const *lanes_place(const struct lanes *l, size_t slot, size_t lane)
{
    return (const uint32_t *const *)&l->slots[slot].place[lane * l->n_tables];
}

/* ---- sums ---- */

static void sum_share(const struct step_job *j, size_t thread, size_t table)
{
    const struct lanes *l = j->lanes;
    const struct table_share *s = share_of_table(j, thread, table);
    if (s->entries.first == s->entries.end) return;
    const struct uniter *u = &l->uniters[thread];
    const uint32_t *order = j->slot->order[table];
    const size_t dim = l->dim[table];
    struct lane_cursor *cursors = begin_replay(j, thread, table);
    memcpy(u->written, s->before, l->n_parts * sizeof *u->written);
    const uint64_t *key = j->slot->keys[table] + s->before[l->n_parts];
    uint32_t count = 0;
    for (size_t i = s->entries.first, n = 0; i < s->entries.end; i++) {
        const size_t lane = order[i] & LANE_BITS;
        struct lane_cursor *c = &cursors[lane];
        PREFETCH(c->count + KEY_MERGE_AHEAD);
        count += *c->count++;
        u->terms[n++] = (struct lane_term){(uint32_t)(l->first + lane), c->grad};
        c->grad += dim;
        PREFETCH(c->grad + dim + KEY_MERGE_AHEAD);
        if (!(order[i] & LAST_OF_PART)) continue;
        const struct part_run *run = &l->runs[table * l->n_parts + l->part_of[lane]];
        const size_t at = u->written[l->part_of[lane]]++;
        run->keys[at] = *key;
        key += (order[i] & LAST_OF_ALL) != 0;
        run->counts[at] = count;
        lane_sum(u->terms, n, dim, l->bf16, run->grads + at * dim);
        n = count = 0;
    }
}

static void round_share(const struct step_job *j, size_t thread, size_t table)
{
    const struct range own = partition_part(j->slot->pull[table].n, thread, j->lanes->n_threads);
    const size_t dim = j->lanes->dim[table];
    bfloat16_round((own.end - own.first) * dim, j->row_grad[0][table] + own.first * dim);
}

static void reduce_phase(void *arg, size_t thread)
{
    const struct step_job *j = arg;
    for (size_t t = 0; t < j->lanes->n_tables; t++)
        if (is_pushed(j->lanes, t)) (j->lanes->n_local > 1 ? sum_share : round_share)(j, thread, t);
}

void lanes_reduce(struct lanes *l, size_t slot, float *const *const *row_grad)
{
    if (l->n_local > 1 || l->bf16)
        threads_run(l->threads, "reduce rows", reduce_phase, &(struct step_job){l, &l->slots[slot], row_grad});
}

static struct wire_run run_of(const struct step_job *j, size_t part, size_t table)
{
    const struct lanes *l = j->lanes;
    const struct batch_table *t = &j->slot->batches[0]->tables[table];
    if (!is_pushed(l, table)) return (struct wire_run){0, t->keys, t->count, j->row_grad[0][table]};
    if (l->n_local == 1) return (struct wire_run){t->n, t->keys, t->count, j->row_grad[0][table]};
    const struct table_share *last = share_of_table(j, l->n_threads - 1, table);
    const struct part_run *run = &l->runs[table * l->n_parts + part];
    return (struct wire_run){last->before[part] + last->n_united[part], run->keys, run->counts, run->grads};
}

const struct wire_part *lanes_parts(struct lanes *l, size_t slot, float *const *dense,
                                    float *const *const *row_grad, size_t *n_parts)
{
    const struct step_job job = {l, &l->slots[slot], row_grad};
    size_t n = 0;
    for (size_t p = 0; p < l->n_parts; p++) {
        if (!dense[p]) continue;
        struct wire_run *runs = &l->wire_runs[n * l->n_tables];
        for (size_t t = 0; t < l->n_tables; t++) runs[t] = run_of(&job, p, t);
        l->wire_parts[n++] = (struct wire_part){.node = l->parts[p], .dense = dense[p], .runs = runs};
    }
    *n_parts = n;
    return l->wire_parts;
}

uint64_t lanes_message_bytes(const struct lanes *l)
{
    uint64_t bytes = l->n_parts * l->n_params * sizeof(float);
    for (size_t t = 0; t < l->n_tables; t++) {
        uint64_t pulled = sizeof(uint64_t);
        uint64_t pushed = sizeof(uint64_t) + sizeof(uint32_t) + l->dim[t] * sizeof(float);
        bytes += l->n_local * l->max_keys[t] * (pulled + pushed);
    }
    return bytes;
}
