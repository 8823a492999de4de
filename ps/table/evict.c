/* Evicts rows by age, and from tables with a limit on rows or bytes. The least recently used
 * go first. Limits apply to each bucket, so the result does not depend on the number of
 * servers or shards. */
#include <assert.h>
#include <stdlib.h>

#include "common/base/mem.h"
#include "ps/table/table_impl.h"

enum {
    /* Evicting 1/20 of the limit at once spreads the cost of scanning a bucket over many
     * insertions. */
    EVICT_ROWS_DIVISOR = 20,
    EVICT_BYTES_DIVISOR = 32, /* with a limit on bytes, eviction frees 1/32 of the limit at a time */
    PREFETCH_AHEAD = 8        /* the prefetch distance, in rows */
};

/* A row that may be evicted. */
struct row_use {
    uint64_t last_step, count, key;
    size_t table;
};

static bool evicts_before(const struct row_use *a, const struct row_use *b)
{
    if (a->last_step != b->last_step) return a->last_step < b->last_step;
    if (a->count != b->count) return a->count < b->count;
    return a->key != b->key ? a->key < b->key : a->table < b->table;
}

/* Moves the k rows to evict first to the front (quickselect). No two entries are
 * equal. */
static void select_first(struct row_use *v, size_t n, size_t k)
{
    /* Only [low, high) still needs partitioning: the entries before it are evicted earlier, and those after it
     * later. */
    size_t low = 0, high = n;
    while (low < k && k < high) {
        const struct row_use pivot = v[low + (high - low) / 2];
        size_t i = low, j = high - 1;
        for (;; i++, j--) {
            while (evicts_before(&v[i], &pivot)) i++;
            while (evicts_before(&pivot, &v[j])) j--;
            if (i >= j) break;
            struct row_use x = v[i];
            v[i] = v[j];
            v[j] = x;
        }
        if (i == low) i++; /* the pivot is the minimum */
        if (k < i)
            high = i;
        else
            low = i;
    }
}

static const struct row *row_of(const struct table *t, const struct index_slot *s)
{
    return block_row(t->blocks, t->stride, s->row - 1);
}

/* Lists when and how often each row of a bucket (a hash range of keys) was used, in out[n_rows]. */
static void list_part(const struct table *t, const struct index_part *p, size_t number, struct row_use *out)
{
    size_t n = 0;
    for (size_t i = 0; i < p->n_slots; i++) {
        if (i + PREFETCH_AHEAD < p->n_slots && p->slots[i + PREFETCH_AHEAD].row)
            PREFETCH(row_of(t, &p->slots[i + PREFETCH_AHEAD]));
        if (!p->slots[i].row) continue;
        const struct row *r = row_of(t, &p->slots[i]);
        const struct row_usage usage = table_usage(t, r);
        out[n++] = (struct row_use){usage.last_step, usage.count, r->key, number};
    }
    assert(n == p->n_rows);
}

void table_attach_copies(struct table *t, struct table *copies)
{
    assert(t->n_parts == copies->n_parts);
    t->copies = copies;
    copies->holds_copies = true;
}

static enum status evict_row(struct table *t, uint64_t key, struct error *err)
{
    if (t->copies) TRY(table_remove(t->copies, key, err));
    return table_remove(t, key, err);
}

static enum status evict_from(struct table *t, const struct index_part *p, size_t n_evict, struct row_use *uses,
                              struct error *err)
{
    list_part(t, p, 0, uses);
    select_first(uses, p->n_rows, n_evict);
    for (size_t i = 0; i < n_evict; i++) TRY(evict_row(t, uses[i].key, err));
    return ST_OK;
}

enum status table_evict(struct table *t, uint64_t *evicted, struct error *err)
{
    if (!t->over) return ST_OK;
    size_t most = 0;
    for (size_t i = 0; i < t->n_parts; i++)
        if (t->parts[i].n_rows > most) most = t->parts[i].n_rows;
    struct row_use *uses = mem_array(most, sizeof *uses);
    if (!uses) return mem_error(err, t->name, most * sizeof *uses);
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < t->n_parts; i++) {
        const struct index_part *p = &t->parts[i];
        uint64_t limit = bucket_limit(t, t->buckets.first + i);
        if (p->n_rows <= limit) continue;
        size_t n_evict = p->n_rows - (size_t)(limit - limit / EVICT_ROWS_DIVISOR);
        st = evict_from(t, p, n_evict, uses, err);
        *evicted += n_evict;
    }
    t->over = st != ST_OK;
    mem_free(uses);
    return st;
}

static enum status evict_at_once(struct table *t, struct error *err)
{
    assert(!t->n_removed);
    for (size_t i = 0; (t->removals.tracking || t->changes.since) && i < t->n_rows; i++) {
        const uint64_t key = block_row(t->blocks, t->stride, i)->key;
        TRY(removals_add(&t->removals, key, err));
        if (t->changes.since) changes_add(t, key);
    }
    table_drop_rows(t);
    return ST_OK;
}

enum status table_evict_all(struct table *t, struct error *err)
{
    const bool has_copies = t->copies && table_rows(t->copies);
    if (!t->snapshot && !has_copies) return evict_at_once(t, err);
    for (size_t i = 0; i < t->n_parts; i++) {
        const struct index_part *p = &t->parts[i];
        struct row_use *uses = mem_array(p->n_rows + 1, sizeof *uses);
        if (!uses) return mem_error(err, t->name, p->n_rows * sizeof *uses);
        enum status st = evict_from(t, p, p->n_rows, uses, err);
        mem_free(uses);
        TRY(st);
    }
    return ST_OK;
}

/* Lists a table's keys from its hash index, because removed rows stay in the rows' memory while a snapshot is saved. */
enum status table_list_keys(const struct table *t, uint64_t **keys, size_t *n, struct error *err)
{
    *n = 0;
    *keys = mem_array(t->n_rows + 1, sizeof **keys);
    if (!*keys) return mem_error(err, t->name, t->n_rows * sizeof **keys);
    for (const struct index_part *p = t->parts; p < t->parts + t->n_parts; p++)
        for (size_t i = 0; i < p->n_slots; i++)
            if (p->slots[i].row) (*keys)[(*n)++] = row_of(t, &p->slots[i])->key;
    assert(*n <= t->n_rows);
    return ST_OK;
}

/* ---- by age ---- */

struct expiry {
    uint64_t min_step;
    size_t first_bucket, n_buckets;
};

static bool is_due(const struct expiry *e, size_t bucket)
{
    return (bucket + N_BUCKETS - e->first_bucket) % N_BUCKETS < e->n_buckets;
}

static enum status expire_part(struct table *t, struct index_part *p, const struct expiry *e, uint64_t *evicted,
                               struct error *err)
{
    size_t n = p->n_rows;
    struct row_use *uses = mem_array(n + 1, sizeof *uses);
    if (!uses) return mem_error(err, t->name, n * sizeof *uses);
    enum status st = ST_OK;
    list_part(t, p, 0, uses);
    for (const struct row_use *u = uses; st == ST_OK && u < uses + n; u++)
        if (u->last_step < e->min_step && is_due(e, partition_bucket(u->key))) st = table_remove(t, u->key, err);
    mem_free(uses);
    *evicted += n - p->n_rows;
    return st;
}

enum status table_expire(struct table *t, uint64_t min_step, size_t first_bucket, size_t n_buckets, uint64_t *evicted,
                         struct error *err)
{
    const struct expiry e = {min_step, first_bucket, n_buckets};
    for (size_t bucket = t->buckets.first; bucket < t->buckets.end; bucket++) {
        if (!is_due(&e, bucket)) continue;
        if (t->n_parts == 1) return expire_part(t, t->parts, &e, evicted, err);
        TRY(expire_part(t, &t->parts[bucket - t->buckets.first], &e, evicted, err));
    }
    return ST_OK;
}

/* ---- tables that share memory ---- */

/* The memory that all tables use in one bucket (a hash range of keys). */
struct bucket_usage {
    struct table *const *tables;
    size_t n_tables, part;
    size_t n_rows, narrowest; /* narrowest: the smallest row, in bytes */
    uint64_t bytes;
};

static struct bucket_usage measure(struct table *const *tables, size_t n, size_t part)
{
    struct bucket_usage b = {.tables = tables, .n_tables = n, .part = part, .narrowest = SIZE_MAX};
    for (size_t t = 0; t < n; t++) {
        if (!tables[t]) continue;
        size_t rows = tables[t]->parts[part].n_rows, bytes = table_row_bytes(tables[t]);
        if (!tables[t]->holds_copies) b.n_rows += rows;
        b.bytes += rows * bytes;
        if (bytes < b.narrowest) b.narrowest = bytes;
    }
    return b;
}

static uint64_t bytes_with_copies(struct table *t, size_t part)
{
    struct table *const both[] = {t, t->copies};
    return measure(both, 2, part).bytes;
}

static int compare_uses(const void *a, const void *b)
{
    return evicts_before(b, a) - evicts_before(a, b);
}

static enum status evict_down_to(struct bucket_usage *b, uint64_t bytes, struct row_use *uses, uint64_t *evicted,
                                 struct error *err)
{
    for (size_t t = 0, at = 0; t < b->n_tables; t++) {
        if (!b->tables[t] || b->tables[t]->holds_copies) continue;
        const struct index_part *p = &b->tables[t]->parts[b->part];
        list_part(b->tables[t], p, t, uses + at);
        at += p->n_rows;
    }
    size_t most = (b->bytes - bytes) / b->narrowest + 1;
    if (most > b->n_rows) most = b->n_rows;
    select_first(uses, b->n_rows, most);
    qsort(uses, most, sizeof *uses, compare_uses);
    for (const struct row_use *u = uses; u < uses + most && b->bytes > bytes; u++) {
        struct table *t = b->tables[u->table];
        uint64_t before = bytes_with_copies(t, b->part);
        TRY(evict_row(t, u->key, err));
        b->bytes -= before - bytes_with_copies(t, b->part);
        *evicted += t->dim > 0;
    }
    for (size_t t = 0; t < b->n_tables; t++)
        if (b->tables[t]) TRY(table_shrink(b->tables[t], &b->tables[t]->parts[b->part], err));
    return ST_OK;
}

enum status table_evict_bytes(struct table *const *tables, size_t n, uint64_t max_bytes, uint64_t *evicted,
                              struct error *err)
{
    uint64_t share = max_bytes / N_BUCKETS;
    size_t n_parts = 0;
    for (size_t t = 0; t < n; t++)
        if (tables[t]) n_parts = tables[t]->n_parts;
    for (size_t i = 0; i < n_parts; i++) {
        struct bucket_usage b = measure(tables, n, i);
        if (b.bytes <= share) continue;
        struct row_use *uses = mem_array(b.n_rows, sizeof *uses);
        if (!uses) return mem_error(err, "rows to evict", b.n_rows * sizeof *uses);
        enum status st = evict_down_to(&b, share - share / EVICT_BYTES_DIVISOR, uses, evicted, err);
        mem_free(uses);
        TRY(st);
    }
    return ST_OK;
}

enum status table_check_memory(const struct table *t, uint64_t max_bytes, struct error *err)
{
    size_t least = 2 * table_row_bytes(t) * N_BUCKETS;
    if (max_bytes >= least) return ST_OK;
    error_set(err, ST_USAGE, "train.table_memory: too small for table %s, which needs at least %zu KiB", t->name,
              least >> 10);
    return error_hint(err, ST_USAGE, "raise it, and check that it has a unit, as in 8 GiB");
}
