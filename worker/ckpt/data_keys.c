/* Collects the keys of examples (data_keys.h). Each id feature counts its keys in a hash set. They are sorted only
 * when a table is asked for. */
#include "worker/ckpt/data_keys.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/key_sort.h"
#include "common/base/containers/sets.h"
#include "common/base/smaller.h"

enum { SCAN_ROWS = 4096, GROUP = 512 /* GROUP: the keys that are inserted into a hash set in one call */ };

struct tally {
    struct key_set set;
    uint32_t *times; /* [capacity] each key's count, by its number in the set; 0 beyond the set's keys */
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

enum status data_keys_create(const struct session *s, struct data_keys **out, struct error *err)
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

static enum status count_batch(struct data_keys *k, const struct batch *b, struct error *err)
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

enum status data_keys_add(struct data_keys *k, struct dataset *data, struct range examples, struct error *err)
{
    struct scan *scan;
    const struct batch *b;
    TRY(scan_open(data, k->session->fit, examples.first, examples.end, SCAN_ROWS, &scan, err));
    enum status st = scan_next(scan, &b, err);
    while (st == ST_OK && b) {
        st = count_batch(k, b, err);
        if (st == ST_OK) st = scan_next(scan, &b, err);
    }
    scan_close(scan);
    return st;
}

enum status data_keys_add_sample(struct data_keys *k, struct dataset *data, uint64_t most, struct error *err)
{
    enum { PARTS = 64 };
    const uint64_t rows = dataset_rows(data);
    if (rows <= most) return data_keys_add(k, data, (struct range){0, rows}, err);
    for (size_t i = 0; i < PARTS; i++) {
        const uint64_t first = partition_part(rows, i, PARTS).first;
        TRY(data_keys_add(k, data, (struct range){first, first + most / PARTS}, err));
    }
    return ST_OK;
}

/* ---- sorting ---- */

static uint64_t key_of(const struct key_use *use)
{
    return use->key;
}
KEY_SORT_DEFINE(sort_by_key, struct key_use, key_of)

/* Returns a feature's number of keys in a table, or 0 if it does not have this table. */
static size_t count_keys(const struct data_keys *k, size_t feature, size_t table)
{
    const struct schema_feature *f = &k->session->schema->features[feature];
    return f->kind == FEATURE_ID && f->table == table ? k->features[feature].set.n : 0;
}

/* Fills uses[] in (bucket, key) order. */
static enum status collect_uses(const struct data_keys *k, size_t table, struct key_use *uses, struct error *err)
{
    size_t n_features = k->session->schema->n_features;
    size_t ends[N_BUCKETS + 1] = {0}, fullest = 0;
    for (size_t f = 0; f < n_features; f++)
        for (size_t i = 0, n = count_keys(k, f, table); i < n; i++)
            ends[partition_bucket(k->features[f].set.keys[i]) + 1]++;
    for (size_t b = 0; b < N_BUCKETS; b++) {
        if (ends[b + 1] > fullest) fullest = ends[b + 1];
        ends[b + 1] += ends[b];
    }
    for (size_t f = 0; f < n_features; f++)
        for (size_t i = 0, n = count_keys(k, f, table); i < n; i++) {
            const struct tally *t = &k->features[f];
            uses[ends[partition_bucket(t->set.keys[i])]++] = (struct key_use){t->set.keys[i], (uint32_t)f, t->times[i]};
        }
    struct key_use *scratch = mem_array(fullest, sizeof *scratch);
    if (!scratch) return no_memory(fullest, err);
    for (size_t b = 0, first = 0; b < N_BUCKETS; first = ends[b++]) sort_by_key(uses + first, scratch, ends[b] - first);
    mem_free(scratch);
    return ST_OK;
}

enum status data_keys_of_table(const struct data_keys *k, size_t table, struct table_keys *out, struct error *err)
{
    size_t n = 0;
    for (size_t f = 0; f < k->session->schema->n_features; f++) n += count_keys(k, f, table);
    *out = (struct table_keys){
        .uses = mem_array(n, sizeof *out->uses), .keys = mem_array(n, sizeof *out->keys), .n_uses = n};
    if (!out->uses || !out->keys) return no_memory(n, err);
    TRY(collect_uses(k, table, out->uses, err));
    for (size_t i = 0; i < n; i++)
        if (!i || out->uses[i].key != out->uses[i - 1].key) out->keys[out->n_keys++] = out->uses[i].key;
    return ST_OK;
}

void table_keys_close(struct table_keys *t)
{
    mem_free(t->uses);
    mem_free(t->keys);
    *t = (struct table_keys){0};
}
