/* Merges the embedding rows of a checkpoint, and of those that it builds on, into one sorted table. For each key the
 * newest entry wins, which is either a row or its removal. */
#include "common/store/ckpt/ckpt_internal.h"

#include <assert.h>
#include <string.h>

/* How many rows are read at a time from each checkpoint of a chain while they are merged. It is small, because there
 * may be many such buffers, and first touching their memory costs more than further reads do. */
enum { MERGED_ROWS = 4096 };

/* One sorted list of keys: the rows of one checkpoint, or the keys that it removed. */
struct key_stream {
    struct ckpt_reader *reader;
    struct ckpt_rows rows;
    size_t at;
    size_t bucket; /* the hash bucket of the current key; N_BUCKETS at the end */
    uint64_t key;
    bool removes;
};

struct ckpt_walk {
    struct arena arena; /* owns the arrays */
    const struct ckpt_table *table;
    enum ckpt_part part;
    bool removed;             /* yield the removed keys instead of the rows */
    const struct ckpt *since; /* this checkpoint of the chain and older ones are skipped; NULL: none */
    const uint64_t *wanted;   /* [n_wanted] the only keys to yield; NULL: all */
    size_t n_wanted;
    struct key_stream *streams; /* the streams of keys to merge, the newest first */
    size_t n;
    /* The merged rows that ckpt_walk_next() returns. */
    uint64_t *keys, *last_step, *count;
    float *weights, *slots[2];
};

static enum status load_key(struct key_stream *s, struct error *err)
{
    if (s->at == s->rows.n) {
        TRY(ckpt_reader_next(s->reader, &s->rows, err));
        s->at = 0;
    }
    s->bucket = N_BUCKETS;
    if (!s->rows.n) return ST_OK;
    s->key = s->rows.keys[s->at];
    s->bucket = partition_bucket(s->key);
    return ST_OK;
}

/* Whether only one checkpoint's list of keys is read, so that its rows are passed through without merging. */
static bool is_single_stream(const struct ckpt_walk *w)
{
    return w->n == 1 && !w->removed;
}

static bool has_removed(struct ckpt *c, size_t table)
{
    const struct manifest *m = ckpt_manifest(c);
    bool any = false;
    if (!m->meta.base) return false;
    for (size_t i = 0; i < m->n_sparse; i++) any |= m->files[i].removed[table] > 0;
    return any;
}

static enum status add_stream(struct ckpt_walk *w, struct ckpt *c, size_t table, struct range buckets,
                              enum ckpt_part part, struct error *err)
{
    const struct range files = {0, ckpt_manifest(c)->n_sparse};
    struct key_stream *s = &w->streams[w->n];
    TRY(ckpt_reader_open(c, files, table, buckets, part, &s->reader, err));
    if (w->wanted) ckpt_reader_select(s->reader, w->wanted, w->n_wanted);
    w->n++;
    s->removes = part == CKPT_REMOVED;
    return ST_OK;
}

static enum status open_streams(struct ckpt_walk *w, struct ckpt *c, size_t table, struct range buckets,
                                struct error *err)
{
    size_t n = 0;
    for (struct ckpt *link = c; link != w->since; link = ckpt_below(link)) n += 2;
    ARENA_ARRAY(&w->arena, w->streams, n + 1);
    TRY(arena_status(&w->arena, ckpt_path(c), err));
    for (struct ckpt *link = c; link != w->since; link = ckpt_below(link)) {
        TRY(add_stream(w, link, table, buckets, w->part, err));
        if (has_removed(link, table)) TRY(add_stream(w, link, table, buckets, CKPT_REMOVED, err));
    }
    for (size_t i = 0; i < w->n && !is_single_stream(w); i++) {
        ckpt_reader_limit(w->streams[i].reader, MERGED_ROWS);
        TRY(load_key(&w->streams[i], err));
    }
    return ST_OK;
}

static enum status make_buffers(struct ckpt_walk *w, struct error *err)
{
    const struct ckpt_table *t = w->table;
    if (is_single_stream(w)) return ST_OK; /* nothing is merged, so the file reader's own buffers are used */
    ARENA_WITH(mem_array, &w->arena, w->keys, MERGED_ROWS);
    if (w->part == CKPT_ROWS || w->part == CKPT_USES) {
        ARENA_WITH(mem_array, &w->arena, w->last_step, MERGED_ROWS);
        ARENA_WITH(mem_array, &w->arena, w->count, MERGED_ROWS);
    }
    if (w->part == CKPT_ROWS || w->part == CKPT_WEIGHTS)
        ARENA_WITH(mem_array, &w->arena, w->weights, MERGED_ROWS * (t->dim + 1));
    for (size_t i = 0; w->part == CKPT_ROWS && i < t->n_slots; i++)
        ARENA_WITH(mem_array, &w->arena, w->slots[i], MERGED_ROWS * t->slot_width[i]);
    return arena_status(&w->arena, t->name, err);
}

/* Opens a walk over a table. Takes ownership of w, which is NULL if its allocation failed. */
static enum status open_walk(struct ckpt_walk *w, struct ckpt *c, size_t table, struct range buckets,
                             struct ckpt_walk **out, struct error *err)
{
    if (!w) return mem_error(err, ckpt_path(c), sizeof *w);
    assert(table < ckpt_n_tables(c) && buckets.end <= N_BUCKETS);
    w->table = ckpt_table(c, table);
    enum status st = open_streams(w, c, table, buckets, err);
    if (st == ST_OK) st = make_buffers(w, err);
    if (st == ST_OK)
        *out = w;
    else
        ckpt_walk_close(w);
    return st;
}

enum status ckpt_walk_open(struct ckpt *c, size_t table, struct range buckets, bool keys_only, struct ckpt_walk **out,
                           struct error *err)
{
    struct ckpt_walk *w = mem_zeroed(1, sizeof *w);
    if (w) w->part = keys_only ? CKPT_KEYS : CKPT_ROWS;
    return open_walk(w, c, table, buckets, out, err);
}

enum status ckpt_walk_uses(struct ckpt *c, size_t table, struct range buckets, struct ckpt_walk **out,
                           struct error *err)
{
    struct ckpt_walk *w = mem_zeroed(1, sizeof *w);
    if (w) w->part = CKPT_USES;
    return open_walk(w, c, table, buckets, out, err);
}

enum status ckpt_walk_keys(struct ckpt *c, size_t table, const uint64_t *keys, size_t n, enum ckpt_part part,
                           struct ckpt_walk **out, struct error *err)
{
    assert(part != CKPT_REMOVED);
    struct range buckets = {0, 0};
    if (n) buckets = (struct range){partition_bucket(keys[0]), partition_bucket(keys[n - 1]) + 1};
    struct ckpt_walk *w = mem_zeroed(1, sizeof *w);
    if (w) {
        w->part = part;
        w->wanted = keys;
        w->n_wanted = n;
    }
    return open_walk(w, c, table, buckets, out, err);
}

enum status ckpt_walk_changes(struct ckpt *c, const struct ckpt *since, size_t table, struct range buckets,
                              bool removed, struct ckpt_walk **out, struct error *err)
{
    struct ckpt_walk *w = mem_zeroed(1, sizeof *w);
    if (w) {
        w->part = removed ? CKPT_KEYS : CKPT_ROWS;
        w->removed = removed;
        w->since = since;
    }
    return open_walk(w, c, table, buckets, out, err);
}

void ckpt_walk_close(struct ckpt_walk *w)
{
    if (!w) return;
    for (size_t i = 0; i < w->n; i++) ckpt_reader_close(w->streams[i].reader);
    arena_close(&w->arena);
    mem_free(w);
}

static void copy_row(const struct ckpt_walk *w, const struct key_stream *s, size_t to)
{
    const struct ckpt_table *t = w->table;
    const struct ckpt_rows *rows = &s->rows;
    size_t from = s->at;
    w->keys[to] = s->key;
    if (w->count) {
        w->last_step[to] = rows->last_step[from];
        w->count[to] = rows->count[from];
    }
    if (w->weights && t->dim) memcpy(w->weights + to * t->dim, rows->weights + from * t->dim, t->dim * sizeof(float));
    for (size_t i = 0; w->part == CKPT_ROWS && i < t->n_slots; i++) {
        size_t width = t->slot_width[i];
        memcpy(w->slots[i] + to * width, rows->slots[i] + from * width, width * sizeof(float));
    }
}

/* Returns the stream whose current key comes next in the merge, or NULL if all have ended. If several streams are at
 * that key, it returns the one from the newest checkpoint. */
static struct key_stream *find_smallest(const struct ckpt_walk *w)
{
    struct key_stream *least = &w->streams[0];
    if (!w->n) return NULL;
    for (struct key_stream *s = least + 1; s < w->streams + w->n; s++)
        if (s->bucket < least->bucket || (s->bucket == least->bucket && s->key < least->key)) least = s;
    return least->bucket < N_BUCKETS ? least : NULL;
}

static enum status skip_key(struct ckpt_walk *w, size_t bucket, uint64_t key, struct error *err)
{
    for (struct key_stream *s = w->streams; s < w->streams + w->n; s++) {
        if (s->key != key || s->bucket != bucket) continue;
        s->at++;
        TRY(load_key(s, err));
    }
    return ST_OK;
}

enum status ckpt_walk_next(struct ckpt_walk *w, struct ckpt_rows *rows, struct error *err)
{
    if (is_single_stream(w)) return ckpt_reader_next(w->streams[0].reader, rows, err);
    size_t n = 0;
    while (n < MERGED_ROWS) {
        const struct key_stream *s = find_smallest(w);
        if (!s) break;
        if (s->removes == w->removed) copy_row(w, s, n++);
        TRY(skip_key(w, s->bucket, s->key, err));
    }
    *rows = (struct ckpt_rows){.n = n,
                               .keys = w->keys,
                               .last_step = w->last_step,
                               .count = w->count,
                               .weights = w->weights,
                               .slots = {w->slots[0], w->slots[1]}};
    return ST_OK;
}

enum status ckpt_read_rows(struct ckpt *c, size_t table, struct range buckets,
                           enum status (*visit)(void *arg, const struct ckpt_rows *rows, struct error *err), void *arg,
                           struct error *err)
{
    struct ckpt_walk *w;
    struct ckpt_rows rows;
    TRY(ckpt_walk_open(c, table, buckets, false, &w, err));
    enum status st = ckpt_walk_next(w, &rows, err);
    while (st == ST_OK && rows.n) {
        st = visit(arg, &rows, err);
        if (st == ST_OK) st = ckpt_walk_next(w, &rows, err);
    }
    ckpt_walk_close(w);
    return st;
}

static enum status replay_part(struct ckpt *c, size_t table, struct range buckets, enum ckpt_part part,
                               const struct ckpt_replay *to, struct error *err)
{
    const struct range files = {0, ckpt_manifest(c)->n_sparse};
    struct ckpt_reader *r;
    struct ckpt_rows rows;
    TRY(ckpt_reader_open(c, files, table, buckets, part, &r, err));
    enum status st = ckpt_reader_next(r, &rows, err);
    while (st == ST_OK && rows.n) {
        st = part == CKPT_REMOVED ? to->drop(to->arg, &rows, err)
             : ckpt_base(c)       ? to->change(to->arg, &rows, err)
                                  : to->put(to->arg, &rows, err);
        if (st == ST_OK) st = ckpt_reader_next(r, &rows, err);
    }
    ckpt_reader_close(r);
    return st;
}

enum status ckpt_replay(struct ckpt *c, size_t table, struct range buckets, const struct ckpt_replay *to,
                        struct error *err)
{
    for (struct ckpt *done = NULL; done != c;) {
        struct ckpt *link = c;
        while (ckpt_below(link) != done) link = ckpt_below(link);
        if (done) TRY(replay_part(link, table, buckets, CKPT_REMOVED, to, err));
        TRY(replay_part(link, table, buckets, CKPT_ROWS, to, err));
        done = link;
    }
    return ST_OK;
}
