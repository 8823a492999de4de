/* Answers the requests by which the leader fetches a server's embedding rows for a version to publish
 * (worker/publish). The first request makes a list of keys, which the other two then use. The leader sends them
 * between two steps, and the list is valid only until the next step. Each is shown as {request} -> {reply}:
 *
 *   WIRE_LIST_CHANGES  {all, min_count, max_age, whether each table is exempt from these two limits}
 *                      -> {known, number of keys of each table};
 *                      lists the keys changed since the last such request, or all keys, in
 *                      the order of hash_mix(key). `known` is 0 if the changes were not tracked,
 *                      so that only all keys can be listed. A row that min_count or max_age leaves
 *                      out counts as removed.
 *   WIRE_CHANGED_ROWS  {table, first, n} -> {keys, a byte for each that is 1 if its row
 *                      was removed, weights}; a table's list ends with its last row.
 *   WIRE_VERSION_FILES hands the lists to spec.version_files, which compares their rows with
 *                      the published ones or writes them. */
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/key_sort.h"
#include "common/base/parallel.h"
#include "ps/server_impl.h"
#include "ps/table/changes.h"

enum {
    PARALLEL_ROWS = 2048,   /* fewer rows are not worth waking threads */
    PARALLEL_KEYS = 1 << 15 /* fewer keys are not worth starting threads */
};

void changed_rows_close(struct server *s)
{
    for (size_t t = 0; s->listed && t < s->spec.n_tables; t++) mem_free(s->listed[t].keys);
    mem_free(s->listed);
    s->listed = NULL;
}

/* ---- listing ---- */

static uint64_t mixed_hash_of(const uint64_t *key)
{
    return hash_mix(*key);
}
KEY_SORT_DEFINE(sort_by_mixed_hash, uint64_t, mixed_hash_of)

/* Sorts the keys, and returns the number of distinct ones, which are left at the front. */
static size_t sort_distinct(uint64_t *keys, uint64_t *scratch, size_t n)
{
    size_t kept = 0;
    sort_by_mixed_hash(keys, scratch, n);
    for (size_t i = 0; i < n; i++)
        if (!kept || keys[kept - 1] != keys[i]) keys[kept++] = keys[i];
    return kept;
}

struct listing {
    struct server *server;
    bool all;
};

static size_t count_keys(const struct listing *l, size_t table)
{
    size_t n = 0;
    for (size_t i = 0; i < l->server->spec.n_shards; i++)
        n += changes_count(l->server->shards[i].tables[table], l->all);
    return n;
}

static enum status list_table(void *arg, size_t thread, size_t table, struct error *err)
{
    const struct listing *l = arg;
    const struct server *s = l->server;
    struct listed_keys *out = &s->listed[table];
    size_t n = count_keys(l, table);
    uint64_t *scratch = mem_array(n, sizeof *scratch);
    (void)thread;
    out->keys = mem_array(n, sizeof *out->keys);
    bool ok = scratch && out->keys;
    size_t taken = 0;
    for (size_t i = 0; ok && i < s->spec.n_shards; i++)
        taken += changes_take(s->shards[i].tables[table], l->all, s->past.steps + s->step, out->keys + taken);
    if (ok) out->n = sort_distinct(out->keys, scratch, taken);
    mem_free(scratch);
    return ok ? ST_OK : mem_error(err, "keys to publish", 2 * n * sizeof *scratch);
}

static bool all_changes_known(const struct server *s)
{
    for (size_t i = 0; i < s->spec.n_shards; i++)
        for (size_t t = 0; t < s->spec.n_tables; t++)
            if (!changes_are_known(s->shards[i].tables[t])) return false;
    return true;
}

enum status changed_rows_list(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    struct listing l = {s, wire_get(r) != 0};
    uint64_t min_count = wire_get(r), max_age = wire_get(r);
    size_t n_tables = s->spec.n_tables, n = 0;
    const struct row_filter usual = row_filter_at(s->past.steps + s->step, min_count, max_age);
    for (size_t t = 0; t < n_tables; t++) {
        /* The filter on min_count and max_age spares tables of vectors. Their rows are never trained, and so have
         * neither a count nor an age. */
        const bool is_spared = wire_get(r) || s->tables[t].is_given;
        const struct row_filter filter = is_spared ? (struct row_filter){0} : usual;
        for (size_t i = 0; i < s->spec.n_shards; i++) changes_set_filter(s->shards[i].tables[t], filter);
    }
    TRY(wire_close(r, err));
    changed_rows_close(s);
    s->listed = mem_zeroed(n_tables, sizeof *s->listed);
    if (!s->listed) return mem_error(err, "keys to publish", n_tables * sizeof *s->listed);
    bool known = l.all || all_changes_known(s);
    for (size_t t = 0; t < n_tables; t++) n += count_keys(&l, t);
    size_t threads = n < PARALLEL_KEYS ? 1 : s->spec.n_shards;
    if (known) TRY(parallel_for(threads, n_tables, list_table, &l, err));
    wire_begin_reply(reply, ST_OK, NULL);
    wire_put(reply, known);
    for (size_t t = 0; t < n_tables; t++) wire_put(reply, s->listed[t].n);
    return ST_OK;
}

/* ---- reading ---- */

struct copying {
    const struct server *server;
    size_t table, n, n_threads;
    const uint64_t *keys;
    uint8_t *removed;
    float *weights;
};

static void copy_from_shard(const struct copying *c, const struct table *t, struct range r)
{
    size_t dim = table_dim(t);
    struct row *rows[JOIN_KEYS];
    uint32_t missing[JOIN_KEYS];
    memset(c->removed + r.first, 0, r.end - r.first);
    for (size_t first = r.first; first < r.end; first += JOIN_KEYS) {
        size_t n = r.end - first < JOIN_KEYS ? r.end - first : JOIN_KEYS;
        float *weights = c->weights + first * dim;
        table_find(t, n, c->keys + first, rows);
        changes_filter_rows(t, n, rows);
        size_t n_missing = table_copy_weights(t, n, rows, weights, missing);
        for (size_t i = 0; i < n_missing; i++) {
            c->removed[first + missing[i]] = 1;
            memset(weights + missing[i] * dim, 0, dim * sizeof *weights);
        }
    }
}

/* Copies the requested embedding rows from the shards that this thread updates, whose memory is near it. */
static void copy_shards(void *arg, size_t thread)
{
    const struct copying *c = arg;
    for (size_t i = thread; i < c->server->spec.n_shards; i += c->n_threads) {
        const struct shard *h = &c->server->shards[i];
        struct range own = {partition_lower(c->keys, c->n, h->buckets.first),
                            partition_lower(c->keys, c->n, h->buckets.end)};
        copy_from_shard(c, h->tables[c->table], own);
    }
}

static void copy_rows(struct copying c)
{
    struct threads *threads = c.n < PARALLEL_ROWS ? NULL : c.server->spec.threads;
    c.n_threads = threads ? threads_size(threads) : 1;
    if (threads)
        threads_run(threads, "publish", copy_shards, &c);
    else
        copy_shards(&c, 0);
}

enum status changed_rows_read(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    uint64_t table = wire_get(r), first = wire_get(r), n = wire_get(r);
    TRY(wire_close(r, err));
    struct listed_keys *l = s->listed && table < s->spec.n_tables ? &s->listed[table] : NULL;
    if (!l || first >= l->n || n > l->n - first)
        return error_set(err, ST_PEER,
                         "received a request for embedding rows to publish that this "
                         "server has not listed");
    wire_begin_reply(reply, ST_OK, NULL);
    wire_put_bytes(reply, l->keys + first, n * sizeof *l->keys);
    size_t removed = wire_put_room(reply, n);
    size_t weights = wire_put_room(reply, n * s->tables[table].dim * sizeof(float));
    if (reply->failed) return mem_error(err, "embedding rows to publish", reply->n);
    copy_rows((struct copying){.server = s,
                               .table = table,
                               .n = n,
                               .keys = l->keys + first,
                               .removed = (uint8_t *)reply->text + removed,
                               .weights = (float *)(void *)(reply->text + weights)});
    if (first + n < l->n) return ST_OK;
    mem_free(l->keys);
    *l = (struct listed_keys){0};
    return ST_OK;
}

/* ---- the files of a version ---- */

static void copy_listed(const void *server, size_t table, struct listed_keys keys, uint8_t *removed, float *weights)
{
    struct copying c = {.server = server, .table = table, .n = keys.n, .n_threads = 1, .keys = keys.keys};
    c.removed = removed;
    c.weights = weights;
    copy_shards(&c, 0);
}

enum status changed_rows_files(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    if (!s->listed || !s->spec.version_files)
        return error_set(err, ST_PEER,
                         "received a request for the files of a version whose rows this "
                         "server has not listed");
    struct arena arena = {0};
    const char **name;
    size_t *dim;
    ARENA_ARRAY(&arena, name, s->spec.n_tables + 1);
    ARENA_ARRAY(&arena, dim, s->spec.n_tables + 1);
    enum status st = arena_status(&arena, "tables to publish", err);
    for (size_t t = 0; st == ST_OK && t < s->spec.n_tables; t++) {
        name[t] = s->tables[t].name;
        dim[t] = s->tables[t].dim;
    }
    const struct listed_rows rows = {.buckets = s->buckets,
                                     .n_tables = s->spec.n_tables,
                                     .n_threads = s->spec.n_shards,
                                     .name = name,
                                     .dim = dim,
                                     .tables = s->listed,
                                     .copy = copy_listed,
                                     .server = s};
    if (st == ST_OK) st = s->spec.version_files(&rows, s->spec.index, r, reply, err);
    arena_close(&arena);
    return st;
}
