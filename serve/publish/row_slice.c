/* Compares a server's embedding rows with the published ones. The keys of both are in the order of hash_mix(key), so
 * one pass over all of them finds the differences. Rows are compared as a file stores them. */
#include "serve/publish/row_slice.h"

#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/parallel.h"
#include "common/base/smaller.h"
#include "serve/infer/damage.h"
#include "serve/infer/lookup.h"

#define WHAT "embedding rows to publish"

enum { PIECE_BYTES = 1 << 18 };

/* A copy of the embedding rows for some consecutive keys of a server's list. */
struct copied_rows {
    struct listed_keys keys;
    uint8_t *removed;
    float *weights;
    size_t capacity;
};

static enum status make_room(struct arena *arena, size_t dim, struct copied_rows *out, struct error *err)
{
    out->capacity = PIECE_BYTES / (dim * sizeof(float) + sizeof(uint64_t)) + 1;
    ARENA_WITH(mem_array, arena, out->removed, out->capacity);
    ARENA_WITH(mem_array, arena, out->weights, out->capacity * dim);
    return arena_status(arena, WHAT, err);
}

static void copy_rows(const struct listed_rows *rows, size_t table, size_t first, struct copied_rows *to)
{
    const struct listed_keys *all = &rows->tables[table];
    to->keys = (struct listed_keys){all->keys + first, smaller(all->n - first, to->capacity)};
    rows->copy(rows->server, table, to->keys, to->removed, to->weights);
}

/* ---- writing ---- */

static enum status feed_table(void *arg, size_t table, struct table_output *out, struct error *err)
{
    const struct listed_rows *rows = arg;
    struct arena arena = {0};
    struct copied_rows c;
    enum status st = make_room(&arena, rows->dim[table], &c, err);
    for (size_t first = 0; st == ST_OK && first < rows->tables[table].n; first += c.capacity) {
        copy_rows(rows, table, first, &c);
        const struct row_piece piece = {.n = c.keys.n, .keys = c.keys.keys, .removed = c.removed, .rows = c.weights};
        st = table_write_floats(out, &piece, err);
    }
    arena_close(&arena);
    return st;
}

enum status row_slice_write(const struct listed_rows *rows, enum section_type type, const char *path,
                            struct chain_part *out, struct error *err)
{
    char head[96];
    struct arena arena = {0};
    struct listed_rows source = *rows;
    uint64_t *counts;
    ARENA_ARRAY(&arena, counts, rows->n_tables + 1);
    for (size_t t = 0; counts && t < rows->n_tables; t++) counts[t] = rows->tables[t].n;
    snprintf(head, sizeof head, ROW_PART_HEAD ", \"" PARTS_BUCKETS "\": [%zu, %zu]", rows->buckets.first,
             rows->buckets.end);
    const struct row_shape shape = {.n_tables = rows->n_tables, .name = rows->name, .dim = rows->dim, .type = type};
    const struct table_source tables = {
        .shape = &shape, .counts = counts, .has_removed = true, .feed = feed_table, .arg = &source};
    const struct contents part = {.head = head, .shares = true, .rows = &tables};
    out->buckets = rows->buckets;
    enum status st = arena_status(&arena, WHAT, err);
    if (st == ST_OK) st = contents_write(&part, path, &out->file, err);
    arena_close(&arena);
    return st;
}

/* ---- the published rows of one table, in order ---- */

struct layer_cursor {
    struct lookup table;
    size_t at, end;
    uint64_t mixed; /* the hash of the cursor's current key, by which the file is sorted */
};

struct published_rows {
    struct layer_cursor v[PARTS_MAX_OF_ROWS]; /* the published files that have rows left, newest first */
    size_t n;
    struct layer_cursor *next; /* the file with the next key that is not removed; NULL at the end */
};

static uint64_t cursor_key(const struct layer_cursor *c)
{
    return c->table.keys.keys[c->at];
}

/* Steps over the next key in all published files that have it. */
static void pass_key(struct published_rows *p)
{
    const uint64_t mixed = p->next->mixed;
    for (size_t i = p->n; i-- > 0;) {
        struct layer_cursor *c = &p->v[i];
        if (c->mixed != mixed) continue;
        if (++c->at < c->end)
            c->mixed = hash_mix(cursor_key(c));
        else
            memmove(c, c + 1, (--p->n - i) * sizeof *c);
    }
}

static void find_next(struct published_rows *p)
{
    for (; p->n; pass_key(p)) {
        struct layer_cursor *least = p->v;
        for (struct layer_cursor *c = p->v + 1; c < p->v + p->n; c++)
            if (c->mixed < least->mixed) least = c;
        p->next = least;
        if (!least->table.removed || !least->table.removed[least->at]) return;
    }
    p->next = NULL;
}

/* ---- comparing ---- */

struct subtraction {
    const struct listed_rows *rows;
    const struct row_chain *chain;
    struct bundle *files[PARTS_MAX_OF_ROWS]; /* NULL for a part with no keys in the server's hash buckets */
    struct listed_keys *differences;         /* [n_tables] the keys whose rows differ from the published ones */
    uint64_t most; /* if more rows differ, over all tables, a full version is written instead */
    _Atomic uint64_t found;
};

/* The state of comparing a server's rows of one embedding table with the published ones. */
struct table_subtraction {
    struct published_rows published;
    struct copied_rows own;
    unsigned char *packed; /* one row as a file stores it */
    struct listed_keys *out;
    size_t capacity; /* the room in out->keys */
};

static enum status open_published(const struct subtraction *s, size_t table, struct published_rows *out,
                                  struct error *err)
{
    static const struct init_cfg unused;
    const struct listed_rows *rows = s->rows;
    for (size_t i = 0; i < s->chain->n; i++) {
        struct layer_cursor *c = &out->v[out->n];
        if (!s->files[i]) continue;
        TRY(lookup_open(s->files[i], rows->name[table], rows->dim[table], &unused, 0, false, &c->table, err));
        if (c->table.type != s->chain->shape->type)
            return error_set(err, ST_DATA, "%s: table %s has rows of another type", s->files[i]->path,
                             rows->name[table]);
        const struct lookup_keys *k = &c->table.keys;
        c->at = partition_lower(k->keys, k->n, rows->buckets.first);
        c->end = partition_lower(k->keys, k->n, rows->buckets.end);
        if (c->at >= c->end) continue;
        c->mixed = hash_mix(cursor_key(c));
        out->n++;
    }
    find_next(out);
    return ST_OK;
}

static enum status add_difference(struct table_subtraction *t, uint64_t key, struct error *err)
{
    TRY(ARRAY_NEED(t->out->keys, t->capacity, t->out->n + 1, WHAT, err));
    t->out->keys[t->out->n++] = key;
    return ST_OK;
}

/* Lists the next published key as removed, since the server has no row for it. */
static enum status add_removal(struct table_subtraction *t, struct error *err)
{
    TRY(add_difference(t, cursor_key(t->published.next), err));
    pass_key(&t->published);
    find_next(&t->published);
    return ST_OK;
}

static bool is_next_row(struct table_subtraction *t, const float *weights)
{
    const struct layer_cursor *c = t->published.next;
    const struct lookup *l = &c->table;
    size_t width = l->dim * section_type_bytes(l->type);
    float scale = 0;
    lookup_pack(l->type, weights, l->dim, t->packed, &scale);
    if (l->scales && l->scales[c->at] != scale) return false;
    return !memcmp((const char *)l->rows + c->at * width, t->packed, width);
}

static enum status compare_row(struct table_subtraction *t, uint64_t key, const float *weights, struct error *err)
{
    struct published_rows *p = &t->published;
    const uint64_t mixed = hash_mix(key);
    while (p->next && p->next->mixed < mixed) TRY(add_removal(t, err));
    if (!p->next || p->next->mixed != mixed) return add_difference(t, key, err);
    bool is_same = is_next_row(t, weights);
    pass_key(p);
    find_next(p);
    return is_same ? ST_OK : add_difference(t, key, err);
}

static enum status count_differences(struct subtraction *s, size_t n, struct error *err)
{
    if (atomic_fetch_add(&s->found, n) + n <= s->most) return ST_OK;
    return error_set(err, ST_STOPPED, "most embedding rows have changed");
}

static enum status compare_table(struct subtraction *s, size_t table, struct table_subtraction *t, struct error *err)
{
    const size_t dim = s->rows->dim[table];
    size_t counted = 0;
    TRY(open_published(s, table, &t->published, err));
    for (size_t first = 0; first < s->rows->tables[table].n; first += t->own.capacity) {
        copy_rows(s->rows, table, first, &t->own);
        for (size_t i = 0; i < t->own.keys.n; i++)
            TRY(compare_row(t, t->own.keys.keys[i], t->own.weights + i * dim, err));
        TRY(count_differences(s, t->out->n - counted, err));
        counted = t->out->n;
    }
    while (t->published.next) TRY(add_removal(t, err));
    return count_differences(s, t->out->n - counted, err);
}

static enum status subtract_table(void *arg, UNUSED size_t thread, size_t table, struct error *err)
{
    struct subtraction *s = arg;
    const size_t dim = s->rows->dim[table];
    struct arena arena = {0};
    struct table_subtraction t = {.out = &s->differences[table]};
    ARENA_WITH(mem_array, &arena, t.packed, dim * sizeof(float));
    enum status st = make_room(&arena, dim, &t.own, err);
    if (st == ST_OK) st = compare_table(s, table, &t, err);
    arena_close(&arena);
    return st;
}

static enum status verify_part(void *arg, UNUSED size_t thread, size_t i, struct error *err)
{
    const struct subtraction *s = arg;
    const struct chain_part *part = &s->chain->parts[i];
    if (s->files[i]) TRY(damage_confirm_file(s->files[i], err));
    if (!range_has(s->rows->buckets, part->buckets.first)) return ST_OK;
    return version_folder_check(s->files[i]->path, part->file.id, err);
}

/* Compares the server's rows with the published files, and only then verifies their checksums. If the files are of
 * another model, the comparison gives up early, which saves verifying them. Comparing unverified files is safe,
 * since it reads nothing outside their sections even if they are damaged. */
static enum status subtract(struct subtraction *s, struct error *err)
{
    const struct listed_rows *rows = s->rows;
    char path[PATH_MAX];
    for (size_t i = 0; i < s->chain->n; i++) {
        const struct chain_part *part = &s->chain->parts[i];
        if (part->buckets.end <= rows->buckets.first || part->buckets.first >= rows->buckets.end) continue;
        version_folder_part(s->chain->folder, part->file.id, path);
        TRY(bundle_open(path, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED | BUNDLE_WATCHED, &s->files[i], err));
    }
    for (size_t t = 0; t < rows->n_tables; t++) s->most += rows->tables[t].n;
    s->most /= 2;
    TRY(parallel_for(rows->n_threads, rows->n_tables, subtract_table, s, err));
    return parallel_for(rows->n_threads, s->chain->n, verify_part, s, err);
}

enum status row_slice_subtract(const struct listed_rows *rows, const struct row_chain *chain, struct error *err)
{
    struct subtraction s = {.rows = rows, .chain = chain};
    s.differences = mem_zeroed(rows->n_tables + 1, sizeof *s.differences);
    if (!s.differences) return mem_error(err, WHAT, rows->n_tables * sizeof *s.differences);
    enum status st = subtract(&s, err);
    for (size_t t = 0; t < rows->n_tables; t++) {
        mem_free(st == ST_OK ? rows->tables[t].keys : s.differences[t].keys);
        if (st == ST_OK) rows->tables[t] = s.differences[t];
    }
    for (size_t i = 0; i < chain->n; i++) bundle_close(s.files[i]);
    mem_free(s.differences);
    return st;
}
