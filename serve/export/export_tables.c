/* Tables: rows come in (bucket, key) order and go out in the order of their mixed hash,
 * whose top bits are the bucket, so that one bucket at a time is sorted. A delta gives out
 * only those that are not in its base as they are. */
#include "common/store/ckpt/ckpt_imported.h"
#include "serve/export/export_impl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/key_sort.h"
#include "common/base/partition.h"
#include "common/base/row_filter.h"
#include "common/math/tiny.h"
#include "common/store/ckpt/ckpt.h"
#include "serve/export/newer_vectors.h"
#include "serve/infer/lookup.h"

enum { PIECE_ROWS = 4096 };

struct item {
    uint64_t mixed, key;
    size_t row; /* of the bucket's floats */
    bool gone;  /* it has none any more */
    bool is_frequent;
};

/* One of the tables that a delta's base looks a key up in, the newest first. */
struct level {
    const struct lookup *table;
    size_t at; /* its rows that are behind */
};

struct table_writer {
    const struct export *e;
    struct table_output *out; /* NULL: rows are only counted */
    const char *name;
    bool is_given; /* its rows are vectors from a file, which are written as they are */
    struct row_filter filter;
    uint64_t frequent_count; /* the least of a frequent row; 0: there are none */
    size_t dim, width;     /* floats, bytes of a row that is written */
    struct level levels[LOADED_MOST_BASES + 1]; /* of a delta: what it is compared with */
    size_t n_levels;
    uint64_t *removed; /* since the base was exported, in (bucket, key) order; [removed_at, n_removed) to come */
    size_t n_removed, max_removed, removed_at;
    bool reads_changes; /* only those since the base's checkpoint */
    const struct newer_vectors *newer;
    size_t newer_at;
    uint64_t n; /* rows given out */
    /* a bucket */
    struct item *items, *scratch; /* [max_items] */
    float *rows;
    size_t n_items, max_items;
    /* what is given out, to be written in pieces */
    uint64_t keys[PIECE_ROWS];
    float scales[PIECE_ROWS];
    bool is_frequent[PIECE_ROWS];
    unsigned char *packed; /* [PIECE_ROWS + 1, width] the last one is being made */
    size_t n_pending;
};

/* ---- rows that are given out ---- */

static enum status no_memory(const struct table_writer *t, struct error *err)
{
    return mem_error(err, t->name, t->max_items * t->dim * sizeof(float));
}

/* Moves the frequent ones of the first n pending rows to the front, and returns their number. */
static size_t keep_frequent(struct table_writer *t, size_t n)
{
    size_t kept = 0;
    for (size_t i = 0; i < n; i++) {
        if (!t->is_frequent[i]) continue;
        t->keys[kept] = t->keys[i];
        t->scales[kept] = t->scales[i];
        memmove(t->packed + kept++ * t->width, t->packed + i * t->width, t->width);
    }
    return kept;
}

static enum status write_pending(struct table_writer *t, struct error *err)
{
    struct row_piece piece = {.n = t->n_pending, .keys = t->keys, .rows = t->packed, .scales = t->scales};
    t->n_pending = 0;
    TRY(table_write_rows(t->out, &piece, err));
    if (!t->frequent_count) return ST_OK;
    piece.n = keep_frequent(t, piece.n);
    return table_write_frequent(t->out, &piece, err);
}

/* Counts a row, and adds it to the output if there is one. The caller has put its weights at
 * packed[n_pending] and scales[n_pending]. */
static enum status give_out(struct table_writer *t, uint64_t key, struct error *err)
{
    if (t->out) {
        t->keys[t->n_pending++] = key;
        if (t->n_pending == PIECE_ROWS) TRY(write_pending(t, err));
    }
    t->n++;
    return ST_OK;
}

static unsigned char *next_packed(const struct table_writer *t)
{
    return t->packed + t->n_pending * t->width;
}

/* ---- against a base ---- */

/* The level that has the base's next row; NULL at the end. */
static struct level *base_next(struct table_writer *t, uint64_t *key)
{
    struct level *next = NULL;
    uint64_t least = 0;
    for (struct level *l = t->levels; l < t->levels + t->n_levels; l++) {
        if (l->at == l->table->keys.n) continue;
        uint64_t k = l->table->keys.keys[l->at], mixed = hash_mix(k);
        if (next && mixed >= least) continue;
        next = l;
        least = mixed;
        *key = k;
    }
    return next;
}

static void base_pass(struct table_writer *t, uint64_t key)
{
    for (struct level *l = t->levels; l < t->levels + t->n_levels; l++)
        if (l->at < l->table->keys.n && l->table->keys.keys[l->at] == key) l->at++;
}

/* Is the row that stands at packed[n_pending] the one that this level has next? */
static bool is_same(const struct table_writer *t, const struct level *l)
{
    if (t->e->spec->rows == SECTION_I8 && l->table->scales[l->at] != t->scales[t->n_pending]) return false;
    return !memcmp((const char *)l->table->rows + l->at * t->width, next_packed(t), t->width);
}

/* A row that is gone counts as never seen: the delta has its initial one. */
static enum status give_out_initial(struct table_writer *t, const struct level *l, uint64_t key, struct error *err)
{
    float *room = t->rows + t->n_items * t->dim;
    row_init(&l->table->init, &l->table->rng, key, t->dim, room);
    lookup_pack(t->e->spec->rows, room, t->dim, next_packed(t), &t->scales[t->n_pending]);
    return is_same(t, l) ? ST_OK : give_out(t, key, err);
}

/* Steps over rows of the base that the checkpoint has not got, or has as they are. */
static enum status pass_base(struct table_writer *t, uint64_t before, struct error *err)
{
    uint64_t key;
    for (struct level *l; (l = base_next(t, &key)) && hash_mix(key) < before; base_pass(t, key))
        if (!t->reads_changes) TRY(give_out_initial(t, l, key, err));
    return ST_OK;
}

static enum status give_out_item(struct table_writer *t, const struct item *x, struct error *err)
{
    uint64_t key = 0;
    struct level *l = base_next(t, &key);
    if (l && key != x->key) l = NULL;
    if (x->gone) {
        if (l) TRY(give_out_initial(t, l, key, err));
    } else {
        lookup_pack(t->e->spec->rows, t->rows + x->row * t->dim, t->dim, next_packed(t), &t->scales[t->n_pending]);
        t->is_frequent[t->n_pending] = x->is_frequent;
        if (!l || !is_same(t, l)) TRY(give_out(t, x->key, err));
    }
    if (l) base_pass(t, key);
    return ST_OK;
}

/* ---- a bucket ---- */

/* One row of floats more than items: room for an initial row. */
static bool make_room(struct table_writer *t)
{
    if (t->n_items < t->max_items) return true;
    size_t max = array_next_capacity(t->max_items, t->n_items + 1);
    if (!ARRAY_RESIZE(t->items, max) || !ARRAY_RESIZE(t->scratch, max) ||
        !ARRAY_RESIZE(t->rows, (max + 1) * t->dim))
        return false;
    t->max_items = max;
    return true;
}

static uint64_t mixed_key_of(const struct item *x)
{
    return x->mixed;
}
KEY_SORT_DEFINE(sort_items, struct item, mixed_key_of)

static enum status end_bucket(struct table_writer *t, struct error *err)
{
    sort_items(t->items, t->scratch, t->n_items);
    for (size_t i = 0; i < t->n_items; i++) {
        const struct item *x = &t->items[i];
        TRY(pass_base(t, x->mixed, err));
        TRY(give_out_item(t, x, err));
    }
    t->n_items = 0;
    return ST_OK;
}

/* ---- a table ---- */

static const struct range all_buckets = {0, N_BUCKETS};

/* row NULL: it is gone. */
static enum status add_item(struct table_writer *t, uint64_t key, const float *row, uint64_t count, struct error *err)
{
    if (t->n_items && partition_bucket(key) != partition_bucket(t->items[0].key)) TRY(end_bucket(t, err));
    if (!make_room(t)) return no_memory(t, err);
    float *to = t->rows + t->n_items * t->dim;
    if (row && t->is_given) memcpy(to, row, t->dim * sizeof *to);
    else if (row) tiny_flush_values(t->dim, row, to);
    t->items[t->n_items] = (struct item){hash_mix(key), key, t->n_items, !row, count >= t->frequent_count};
    t->n_items++;
    return ST_OK;
}

/* Those before a key; NULL: all. */
static enum status add_removed(struct table_writer *t, const uint64_t *key, struct error *err)
{
    for (; t->removed_at < t->n_removed; t->removed_at++) {
        uint64_t gone = t->removed[t->removed_at];
        if (key && partition_before(*key, gone)) return ST_OK;
        TRY(add_item(t, gone, NULL, 0, err));
    }
    return ST_OK;
}

/* Adds the newer vectors up to a key, or all if that is NULL. *replaces: the key itself has one. */
static enum status add_newer(struct table_writer *t, const uint64_t *key, bool *replaces, struct error *err)
{
    for (*replaces = false; t->newer_at < t->newer->n; t->newer_at++) {
        const struct newer_vector *v = &t->newer->v[t->newer_at];
        if (key && partition_before(*key, v->key)) break;
        *replaces = key && *key == v->key;
        TRY(add_item(t, v->key, v->row, 0, err));
    }
    return ST_OK;
}

static enum status take_rows(void *arg, const struct ckpt_rows *rows, struct error *err)
{
    struct table_writer *t = arg;
    for (size_t i = 0; i < rows->n; i++) {
        if (!row_filter_keeps(t->filter, rows->count[i], rows->last_step[i])) continue;
        bool is_replaced;
        TRY(add_newer(t, &rows->keys[i], &is_replaced, err));
        if (is_replaced) continue;
        TRY(add_removed(t, &rows->keys[i], err));
        TRY(add_item(t, rows->keys[i], rows->weights + i * t->dim, rows->count[i], err));
    }
    return ST_OK;
}

static enum status take_removed(void *arg, const struct ckpt_rows *rows, struct error *err)
{
    struct table_writer *t = arg;
    TRY(ARRAY_NEED(t->removed, t->max_removed, t->n_removed + rows->n, t->name, err));
    if (rows->n) memcpy(t->removed + t->n_removed, rows->keys, rows->n * sizeof *t->removed);
    t->n_removed += rows->n;
    return ST_OK;
}

/* What has changed since the base's checkpoint. */
static enum status visit_changes(struct table_writer *t, size_t table, bool removed,
                                 enum status (*visit)(void *arg, const struct ckpt_rows *rows, struct error *err),
                                 struct error *err)
{
    struct ckpt_walk *w;
    struct ckpt_rows rows;
    TRY(ckpt_walk_changes(t->e->ckpt, t->e->since, table, all_buckets, removed, &w, err));
    enum status st = ckpt_walk_next(w, &rows, err);
    while (st == ST_OK && rows.n) {
        st = visit(t, &rows, err);
        if (st == ST_OK) st = ckpt_walk_next(w, &rows, err);
    }
    ckpt_walk_close(w);
    return st;
}

static enum status read_rows(struct table_writer *t, size_t table, struct error *err)
{
    if (!t->reads_changes) return ckpt_read_rows(t->e->ckpt, table, all_buckets, take_rows, t, err);
    TRY(visit_changes(t, table, true, take_removed, err));
    TRY(visit_changes(t, table, false, take_rows, err));
    return add_removed(t, NULL, err);
}

static enum status walk_table(struct table_writer *t, size_t table, struct error *err)
{
    t->packed = mem_array(PIECE_ROWS + 1, t->width);
    if (!t->packed || !make_room(t)) return no_memory(t, err);
    TRY(read_rows(t, table, err));
    TRY(add_newer(t, NULL, &(bool){false}, err));
    TRY(end_bucket(t, err));
    TRY(pass_base(t, UINT64_MAX, err));
    return t->out ? write_pending(t, err) : ST_OK;
}

/* out NULL: counts. */
static enum status go_over_table(const struct export *e, size_t i, struct table_output *out, uint64_t *n,
                                 struct error *err)
{
    struct table_writer *t = mem_zeroed(1, sizeof *t);
    if (!t) return mem_error(err, "table", sizeof *t);
    t->e = e;
    t->out = out;
    t->name = e->shape.name[i];
    t->is_given = e->kinds->is_given[i];
    t->dim = e->shape.dim[i];
    t->newer = &e->newer_vectors[i];
    /* The base may have other vectors than its checkpoint. */
    t->reads_changes = e->since && !t->is_given;
    t->filter = export_filter(e, i);
    t->frequent_count = out ? e->frequent_count[i] : 0;
    t->width = t->dim * section_type_bytes(e->spec->rows);
    for (const struct lookup *l = e->base ? &e->base->tables.v[i] : NULL; l; l = l->base)
        t->levels[t->n_levels++].table = l;
    enum status st = walk_table(t, e->table[i], err);
    *n = t->n;
    mem_free(t->items);
    mem_free(t->scratch);
    mem_free(t->rows);
    mem_free(t->packed);
    mem_free(t->removed);
    mem_free(t);
    return st;
}

struct row_filter export_filter(const struct export *e, size_t table)
{
    if (e->kinds->is_given[table] || ckpt_table_is_imported(e->ckpt, e->kinds->name[table]))
        return (struct row_filter){0};
    return row_filter_at(e->steps, e->spec->min_count, e->spec->max_age);
}

static void warn_if_spared(const struct export *e, size_t table)
{
    const struct export_spec *spec = e->spec;
    const char *name = e->kinds->name[table];
    char text[512];
    if (!spec->warn || !(spec->min_count || spec->max_age) || !ckpt_table_is_imported(e->ckpt, name)) return;
    snprintf(text, sizeof text, "table %.255s keeps all its embedding rows despite %s, because imported vectors have no counts or ages",
             name, spec->min_count ? "--min-count" : "--max-age");
    spec->warn(NULL, text);
}

enum status export_count_rows(struct export *e, struct error *err)
{
    for (size_t t = 0; t < e->kinds->n; t++) {
        uint64_t n = ckpt_table_rows(e->ckpt, e->table[t]);
        if (e->spec->min_count || e->spec->max_age || e->base || e->newer_vectors[t].n)
            TRY(go_over_table(e, t, NULL, &n, err));
        e->kept[t] = n;
        warn_if_spared(e, t);
    }
    return ST_OK;
}

enum status export_feed_rows(void *arg, size_t table, struct table_output *out, struct error *err)
{
    uint64_t n;
    return go_over_table(arg, table, out, &n, err);
}
