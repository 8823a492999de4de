/* Each id feature counts its keys in a hash set. They are sorted only when a table is
 * asked for (data_keys.h). */
#include "worker/ckpt/data_keys.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/sets.h"
#include "common/base/smaller.h"

enum { SCAN_ROWS = 4096, GROUP = 512 /* keys that are added to a set together */ };

struct tally {
    struct key_set set;
    uint32_t *times; /* [capacity] by the number in the set; 0 beyond its members */
    size_t capacity;
};

struct data_keys {
    const struct session *session;
    uint64_t n_examples;
    struct tally features[]; /* [n_features]; only id features have keys */
};

static enum status no_memory(size_t n_keys, struct error *err)
{
    return mem_error(err, "the ids of the examples", n_keys * sizeof(struct key_use));
}

enum status data_keys_create(const struct session *s, struct data_keys **out,
                             struct error *err)
{
    size_t n = s->schema->n_features;
    struct data_keys *k = mem_zeroed(1, sizeof *k + n * sizeof *k->features);
    if (!k) return no_memory(n, err);
    k->session = s;
    *out = k;
    return ST_OK;
}

void data_keys_destroy(struct data_keys *k)
{
    if (!k) return;
    for (size_t i = 0; i < k->session->schema->n_features; i++) {
        key_set_close(&k->features[i].set);
        mem_free(k->features[i].times);
    }
    mem_free(k);
}

/* ---- counting ---- */

/* Counts a batch's distinct ids from `first` on, at most GROUP of them. */
static bool count_group(struct tally *t, const uint64_t *table_keys,
                        const struct batch_id *id, size_t first)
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
        t->times[numbers[i]] =
            (uint32_t)smaller(t->times[numbers[i]] + times, UINT32_MAX);
    }
    return true;
}

static enum status count_batch(struct data_keys *k, const struct batch *b,
                               struct error *err)
{
    const struct session *s = k->session;
    for (size_t i = 0; i < s->schema->n_features; i++) {
        const struct schema_feature *f = &s->schema->features[i];
        if (f->kind != FEATURE_ID) continue;
        const struct batch_id *id = &b->ids[f->place];
        for (size_t first = 0; first < id->n_distinct; first += GROUP)
            if (!count_group(&k->features[i], b->tables[f->table].keys, id, first))
                return no_memory(k->features[i].set.n, err);
    }
    k->n_examples += b->n_rows;
    if (s->spec.net) transport_progress(s->spec.net, k->n_examples);
    return ST_OK;
}

enum status data_keys_add(struct data_keys *k, struct dataset *data,
                          struct range examples, struct error *err)
{
    struct scan *scan;
    const struct batch *b;
    TRY(scan_open(data, k->session->fit, examples.first, examples.end, SCAN_ROWS, &scan,
                  err));
    enum status st = scan_next(scan, &b, err);
    while (st == ST_OK && b) {
        st = count_batch(k, b, err);
        if (st == ST_OK) st = scan_next(scan, &b, err);
    }
    scan_close(scan);
    return st;
}

/* ---- sorting ---- */

/* Keys fall into bins by their bucket and their first `bits` bits. The bins are in the
 * wanted order, and hashed keys leave each of them with only a few. */
static size_t bin_of(uint64_t key, unsigned bits)
{
    return (size_t)partition_bucket(key) << bits | (size_t)(key >> 1 >> (63 - bits));
}

static int by_key(const void *a, const void *b)
{
    uint64_t x = ((const struct key_use *)a)->key, y = ((const struct key_use *)b)->key;
    return (x > y) - (x < y);
}

static void sort_bin(struct key_use *v, size_t n)
{
    enum { FEW = 32 };
    if (n > FEW) qsort(v, n, sizeof *v, by_key);
    for (size_t i = 1; i < n; i++) {
        const struct key_use use = v[i];
        size_t at = i;
        for (; at && v[at - 1].key > use.key; at--) v[at] = v[at - 1];
        v[at] = use;
    }
}

/* 0 for a feature that does not have this table. */
static size_t count_keys(const struct data_keys *k, size_t feature, size_t table)
{
    const struct schema_feature *f = &k->session->schema->features[feature];
    return f->kind == FEATURE_ID && f->table == table ? k->features[feature].set.n : 0;
}

/* ends[bins + 1] is zero, and is overwritten. */
static void sort_uses(const struct data_keys *k, size_t table, unsigned bits,
                      size_t *ends, struct key_use *uses)
{
    size_t n_features = k->session->schema->n_features,
           n_bins = (size_t)N_BUCKETS << bits;
    for (size_t f = 0; f < n_features; f++)
        for (size_t i = 0, n = count_keys(k, f, table); i < n; i++)
            ends[bin_of(k->features[f].set.keys[i], bits) + 1]++;
    for (size_t bin = 0; bin < n_bins; bin++) ends[bin + 1] += ends[bin];
    for (size_t f = 0; f < n_features; f++)
        for (size_t i = 0, n = count_keys(k, f, table); i < n; i++) {
            const struct tally *t = &k->features[f];
            uses[ends[bin_of(t->set.keys[i], bits)]++] =
                (struct key_use){t->set.keys[i], (uint32_t)f, t->times[i]};
        }
    for (size_t bin = 0, first = 0; bin < n_bins; first = ends[bin++])
        sort_bin(uses + first, ends[bin] - first);
}

enum status data_keys_of_table(const struct data_keys *k, size_t table,
                               struct table_keys *out, struct error *err)
{
    enum { BIN_KEYS = 8 };
    size_t n = 0;
    unsigned bits = 0;
    for (size_t f = 0; f < k->session->schema->n_features; f++)
        n += count_keys(k, f, table);
    while (((size_t)N_BUCKETS << bits) * BIN_KEYS < n) bits++;
    *out = (struct table_keys){.uses = mem_array(n, sizeof *out->uses),
                               .keys = mem_array(n, sizeof *out->keys),
                               .n_uses = n};
    if (!out->uses || !out->keys) return no_memory(n, err);
    size_t *ends = mem_zeroed(((size_t)N_BUCKETS << bits) + 1, sizeof *ends);
    if (!ends) return no_memory(n, err);
    sort_uses(k, table, bits, ends, out->uses);
    mem_free(ends);
    for (size_t i = 0; i < n; i++)
        if (!i || out->uses[i].key != out->uses[i - 1].key)
            out->keys[out->n_keys++] = out->uses[i].key;
    return ST_OK;
}

void table_keys_close(struct table_keys *t)
{
    mem_free(t->uses);
    mem_free(t->keys);
    *t = (struct table_keys){0};
}
