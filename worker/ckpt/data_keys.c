/* Collects the keys of examples (data_keys.h). Each thread counts the keys of each id feature in a hash set. They are
 * merged and sorted only when a table is asked for. */
#include "worker/ckpt/data_keys.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/key_sort.h"
#include "common/base/containers/sets.h"
#include "common/base/parallel.h"
#include "common/base/smaller.h"

enum {
    SCAN_ROWS = 4096,
    GROUP = 512,           /* the keys that are inserted into a hash set in one call */
    THREAD_ROWS = 1 << 15, /* fewer examples are not worth a thread */
    MOST_THREADS = 8       /* each thread may hold its own copy of a frequent key */
};

struct tally {
    struct key_set set;
    uint32_t *times; /* [capacity] each key's count, by its number in the set; 0 beyond the set's keys */
    size_t capacity;
};

struct data_keys {
    const struct session *session;
    _Atomic uint64_t n_examples;
    size_t n_threads, n_tallies;
    struct tally tallies[]; /* [n_features, n_threads]; only id features have keys */
};

static enum status no_memory(size_t n_keys, struct error *err)
{
    return mem_error(err, "the ids of the examples", n_keys * sizeof(struct key_use));
}

enum status data_keys_create(const struct session *s, struct data_keys **out, struct error *err)
{
    const size_t n_threads = parallel_threads(s->spec.threads, MOST_THREADS), n = s->schema->n_features * n_threads;
    struct data_keys *k = mem_zeroed(1, sizeof *k + n * sizeof *k->tallies);
    if (!k) return no_memory(n, err);
    k->session = s;
    k->n_threads = n_threads;
    k->n_tallies = n;
    *out = k;
    return ST_OK;
}

void data_keys_destroy(struct data_keys *k)
{
    if (!k) return;
    for (size_t i = 0; i < k->n_tallies; i++) {
        key_set_close(&k->tallies[i].set);
        mem_free(k->tallies[i].times);
    }
    mem_free(k);
}

/* ---- counting ---- */

/* Counts a batch's distinct ids from `first` on, at most GROUP of them. */
static bool count_group(struct tally *t, const uint64_t *table_keys, const struct batch_id *id, size_t first)
{
    uint64_t keys[GROUP];
    uint32_t numbers[GROUP];
    size_t n = smaller(GROUP, id->n_distinct - first), had = t->capacity;
    for (size_t i = 0; i < n; i++) keys[i] = table_keys[id->row[first + i]];
    if (!ARRAY_RESERVE(t->times, t->capacity, t->set.n + n)) return false;
    memset(t->times + had, 0, (t->capacity - had) * sizeof *t->times);
    if (!key_set_add_all(&t->set, keys, n, numbers)) return false;
    for (size_t i = 0; i < n; i++) {
        size_t times = id->t_off[first + i + 1] - id->t_off[first + i];
        t->times[numbers[i]] = (uint32_t)smaller(t->times[numbers[i]] + times, UINT32_MAX);
    }
    return true;
}

static enum status count_batch(struct data_keys *k, size_t thread, const struct batch *b, struct error *err)
{
    const struct session *s = k->session;
    for (size_t i = 0; i < s->schema->n_features; i++) {
        const struct schema_feature *f = &s->schema->features[i];
        if (f->kind != FEATURE_ID) continue;
        const struct batch_id *id = &b->ids[f->place];
        struct tally *t = &k->tallies[i * k->n_threads + thread];
        for (size_t first = 0; first < id->n_distinct; first += GROUP)
            if (!count_group(t, b->tables[f->table].keys, id, first)) return no_memory(t->set.n, err);
    }
    const uint64_t done = atomic_fetch_add(&k->n_examples, b->n_rows) + b->n_rows;
    if (s->spec.net) transport_progress(s->spec.net, done);
    return ST_OK;
}

/* The examples are cut into n equal stretches, and at most `most` examples at the start of each are counted. */
struct stretches {
    struct data_keys *keys;
    struct dataset *data;
    struct range examples;
    size_t n;
    uint64_t most;
};

static enum status count_stretch(void *arg, size_t thread, size_t i, struct error *err)
{
    const struct stretches *all = arg;
    const struct range own = partition_part(all->examples.end - all->examples.first, i, all->n);
    const uint64_t first = all->examples.first + own.first, end = first + smaller(own.end - own.first, all->most);
    struct scan *scan;
    const struct batch *b;
    TRY(scan_open(all->data, all->keys->session->fit, first, end, SCAN_ROWS, &scan, err));
    enum status st = scan_next(scan, &b, err);
    while (st == ST_OK && b) {
        st = count_batch(all->keys, thread, b, err);
        if (st == ST_OK) st = scan_next(scan, &b, err);
    }
    scan_close(scan);
    return st;
}

enum status data_keys_add(struct data_keys *k, struct dataset *data, struct range examples, struct error *err)
{
    const size_t n = smaller(k->n_threads, 1 + (examples.end - examples.first) / THREAD_ROWS);
    return parallel_for(n, n, count_stretch, &(struct stretches){k, data, examples, n, UINT64_MAX}, err);
}

enum status data_keys_add_sample(struct data_keys *k, struct dataset *data, uint64_t most, struct error *err)
{
    enum { PARTS = 64 };
    const struct range all = {0, dataset_rows(data)};
    if (all.end <= most) return data_keys_add(k, data, all, err);
    return parallel_for(k->n_threads, PARTS, count_stretch, &(struct stretches){k, data, all, PARTS, most / PARTS},
                        err);
}

/* ---- sorting ---- */

static uint64_t key_of(const struct key_use *use)
{
    return use->key;
}
KEY_SORT_DEFINE(sort_by_key, struct key_use, key_of)

/* Returns a tally's number of keys in a table, or 0 if its feature does not have this table. */
static size_t count_keys(const struct data_keys *k, size_t tally, size_t table)
{
    const struct schema_feature *f = &k->session->schema->features[tally / k->n_threads];
    return f->kind == FEATURE_ID && f->table == table ? k->tallies[tally].set.n : 0;
}

/* Fills uses[] in (bucket, key, feature) order, with an entry for each thread that has seen the key. */
static enum status collect_uses(const struct data_keys *k, size_t table, struct key_use *uses, struct error *err)
{
    size_t ends[N_BUCKETS + 1] = {0}, fullest = 0;
    for (size_t f = 0; f < k->n_tallies; f++)
        for (size_t i = 0, n = count_keys(k, f, table); i < n; i++)
            ends[partition_bucket(k->tallies[f].set.keys[i]) + 1]++;
    for (size_t b = 0; b < N_BUCKETS; b++) {
        if (ends[b + 1] > fullest) fullest = ends[b + 1];
        ends[b + 1] += ends[b];
    }
    for (size_t f = 0; f < k->n_tallies; f++)
        for (size_t i = 0, n = count_keys(k, f, table); i < n; i++) {
            const struct tally *t = &k->tallies[f];
            uses[ends[partition_bucket(t->set.keys[i])]++] =
                (struct key_use){t->set.keys[i], (uint32_t)(f / k->n_threads), t->times[i]};
        }
    struct key_use *scratch = mem_array(fullest, sizeof *scratch);
    if (!scratch) return no_memory(fullest, err);
    for (size_t b = 0, first = 0; b < N_BUCKETS; first = ends[b++]) sort_by_key(uses + first, scratch, ends[b] - first);
    mem_free(scratch);
    return ST_OK;
}

/* Appends the next use in sorted order, or adds it to the last one if another thread has seen the same. */
static void add_use(struct table_keys *t, struct key_use use)
{
    if (!t->n_keys || t->keys[t->n_keys - 1] != use.key) {
        t->keys[t->n_keys++] = use.key;
    } else if (t->uses[t->n_uses - 1].feature == use.feature) {
        use.times = (uint32_t)smaller((size_t)t->uses[--t->n_uses].times + use.times, UINT32_MAX);
    }
    t->uses[t->n_uses++] = use;
}

enum status data_keys_of_table(const struct data_keys *k, size_t table, struct table_keys *out, struct error *err)
{
    size_t n = 0;
    for (size_t f = 0; f < k->n_tallies; f++) n += count_keys(k, f, table);
    *out = (struct table_keys){.uses = mem_array(n, sizeof *out->uses), .keys = mem_array(n, sizeof *out->keys)};
    if (!out->uses || !out->keys) return no_memory(n, err);
    TRY(collect_uses(k, table, out->uses, err));
    for (size_t i = 0; i < n; i++) add_use(out, out->uses[i]);
    return ST_OK;
}

void table_keys_close(struct table_keys *t)
{
    mem_free(t->uses);
    mem_free(t->keys);
    *t = (struct table_keys){0};
}
