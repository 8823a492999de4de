/* Tables that hold at most so many rows or bytes: which rows go (table_evict). */
#include <assert.h>
#include <stdlib.h>

#include "common/base/mem.h"
#include "ps/table/table_impl.h"

enum {
    GOES = 20, /* this part of its share goes at a time: a bucket is read once for many */
    BYTES_GO = 32, /* likewise */
    AHEAD = 8      /* rows that are fetched ahead */
};

/* When and how often a row was used. */
struct use {
    uint64_t last_step, count, key;
    size_t table;
};

static bool goes_before(const struct use *a, const struct use *b)
{
    if (a->last_step != b->last_step) return a->last_step < b->last_step;
    if (a->count != b->count) return a->count < b->count;
    return a->key != b->key ? a->key < b->key : a->table < b->table;
}

/* Moves the k that go first to the front (quickselect). No two are alike. */
static void select_first(struct use *v, size_t n, size_t k)
{
    /* What is before low goes before all others, what is from high on after them. */
    size_t low = 0, high = n;
    while (low < k && k < high) {
        const struct use pivot = v[low + (high - low) / 2];
        size_t i = low, j = high - 1;
        for (;; i++, j--) {
            while (goes_before(&v[i], &pivot)) i++;
            while (goes_before(&pivot, &v[j])) j--;
            if (i >= j) break;
            struct use x = v[i];
            v[i] = v[j];
            v[j] = x;
        }
        if (i == low) i++; /* the pivot goes first of all */
        if (k < i)
            high = i;
        else
            low = i;
    }
}

static const struct row *row_of(const struct table *t, const struct slot *s)
{
    return block_row(t->blocks, t->stride, s->row - 1);
}

/* The uses of a bucket's rows, out[n_rows]. */
static void list_part(const struct table *t, const struct part *p, size_t number,
                      struct use *out)
{
    size_t n = 0;
    for (size_t i = 0; i < p->n_slots; i++) {
        if (i + AHEAD < p->n_slots && p->slots[i + AHEAD].row)
            PREFETCH(row_of(t, &p->slots[i + AHEAD]));
        if (!p->slots[i].row) continue;
        const struct row *r = row_of(t, &p->slots[i]);
        out[n++] = (struct use){r->last_step, r->count, r->key, number};
    }
    assert(n == p->n_rows);
}

static enum status evict_from(struct table *t, const struct part *p, size_t gone,
                              struct use *uses, struct error *err)
{
    list_part(t, p, 0, uses);
    select_first(uses, p->n_rows, gone);
    for (size_t i = 0; i < gone; i++) TRY(table_remove(t, uses[i].key, err));
    return ST_OK;
}

enum status table_evict(struct table *t, uint64_t *evicted, struct error *err)
{
    if (!t->over) return ST_OK;
    size_t most = 0;
    for (size_t i = 0; i < t->n_parts; i++)
        if (t->parts[i].n_rows > most) most = t->parts[i].n_rows;
    struct use *uses = mem_array(most, sizeof *uses);
    if (!uses) return mem_error(err, t->name, most * sizeof *uses);
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < t->n_parts; i++) {
        const struct part *p = &t->parts[i];
        uint64_t limit = bucket_limit(t, t->buckets.first + i);
        if (p->n_rows <= limit) continue;
        size_t gone = p->n_rows - (size_t)(limit - limit / GOES);
        st = evict_from(t, p, gone, uses, err);
        *evicted += gone;
    }
    t->over = st != ST_OK;
    mem_free(uses);
    return st;
}

enum status table_evict_all(struct table *t, struct error *err)
{
    for (size_t i = 0; i < t->n_parts; i++) {
        const struct part *p = &t->parts[i];
        struct use *uses = mem_array(p->n_rows + 1, sizeof *uses);
        if (!uses) return mem_error(err, t->name, p->n_rows * sizeof *uses);
        enum status st = evict_from(t, p, p->n_rows, uses, err);
        mem_free(uses);
        TRY(st);
    }
    return ST_OK;
}

/* ---- tables that share memory ---- */

/* One bucket of all tables. */
struct bucket {
    struct table *const *tables;
    size_t n_tables, part;
    size_t n_rows, narrowest; /* bytes of a row */
    uint64_t bytes;
};

static struct bucket measure(struct table *const *tables, size_t n, size_t part)
{
    struct bucket b = {
        .tables = tables, .n_tables = n, .part = part, .narrowest = SIZE_MAX};
    for (size_t t = 0; t < n; t++) {
        if (!tables[t]) continue;
        size_t rows = tables[t]->parts[part].n_rows, bytes = table_row_bytes(tables[t]);
        b.n_rows += rows;
        b.bytes += rows * bytes;
        if (bytes < b.narrowest) b.narrowest = bytes;
    }
    return b;
}

static int compare_uses(const void *a, const void *b)
{
    return goes_before(b, a) - goes_before(a, b);
}

static enum status evict_down_to(struct bucket *b, uint64_t bytes, struct use *uses,
                                 uint64_t *evicted, struct error *err)
{
    for (size_t t = 0, at = 0; t < b->n_tables; t++) {
        if (!b->tables[t]) continue;
        const struct part *p = &b->tables[t]->parts[b->part];
        list_part(b->tables[t], p, t, uses + at);
        at += p->n_rows;
    }
    size_t most = (b->bytes - bytes) / b->narrowest + 1;
    if (most > b->n_rows) most = b->n_rows;
    select_first(uses, b->n_rows, most);
    qsort(uses, most, sizeof *uses, compare_uses);
    for (const struct use *u = uses; b->bytes > bytes; u++) {
        struct table *t = b->tables[u->table];
        TRY(table_remove(t, u->key, err));
        b->bytes -= table_row_bytes(t);
        *evicted += t->dim > 0;
    }
    for (size_t t = 0; t < b->n_tables; t++)
        if (b->tables[t])
            TRY(table_shrink(b->tables[t], &b->tables[t]->parts[b->part], err));
    return ST_OK;
}

enum status table_evict_bytes(struct table *const *tables, size_t n, uint64_t max_bytes,
                              uint64_t *evicted, struct error *err)
{
    uint64_t share = max_bytes / N_BUCKETS;
    size_t n_parts = 0;
    for (size_t t = 0; t < n; t++)
        if (tables[t]) n_parts = tables[t]->n_parts;
    for (size_t i = 0; i < n_parts; i++) {
        struct bucket b = measure(tables, n, i);
        if (b.bytes <= share) continue;
        struct use *uses = mem_array(b.n_rows, sizeof *uses);
        if (!uses) return mem_error(err, "rows to evict", b.n_rows * sizeof *uses);
        enum status st = evict_down_to(&b, share - share / BYTES_GO, uses, evicted, err);
        mem_free(uses);
        TRY(st);
    }
    return ST_OK;
}

enum status table_check_memory(const struct table *t, uint64_t max_bytes,
                               struct error *err)
{
    size_t least = 2 * table_row_bytes(t) * N_BUCKETS;
    if (max_bytes >= least) return ST_OK;
    error_set(err, ST_USAGE,
              "train.table_memory: too small for table %s, which needs at least %zu KiB",
              t->name, least >> 10);
    return error_hint(err, ST_USAGE,
                      "raise it, and check that it has a unit, as in 8 GiB");
}
