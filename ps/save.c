/* Tables into a checkpoint, by a thread of their own while training goes on. Rows leave in
 * (bucket, key) order over all shards, as they were when the save began (snapshot.h). */
#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/store/ckpt/ckpt.h"
#include "ps/table/snapshot.h"
#include "ps/server_impl.h"

enum {
    CHUNK_ROWS = 8192,
    COPIES_SHARE = 4,       /* copies take a quarter of the tables' memory at most, */
    LEAST_COPIES = 16 << 20 /* or so many bytes */
};

struct save {
    struct server *server;
    struct arena arena;
    char *temp;
    struct ckpt_table
        *tables; /* those of the server, then the ids that wait for a row of one */
    size_t n_tables;
    struct cut **cuts; /* [n_tables][n_shards] */
    struct wire_save how;
    uint64_t since;    /* with changes: this step, as last_step */
    uint64_t *removed; /* of the table at hand */
    struct cut_room room;

    pthread_t thread;
    bool runs;
    atomic_bool over, stop; /* the thread is through; shall give up */

    /* The thread's: where it is, and a chunk of rows in columns. */
    size_t table, shard, first;
    uint64_t *keys, *last_step, *count;
    float *weights, *slots[OPTIM_MAX_SLOTS];
    struct ckpt_file_info *info; /* [how.files] */
    size_t file;                 /* being written */
    enum status status;
    struct error err;
};

/* Gives the number of tables in out[2 n_tables]. */
static size_t describe_tables(const struct server *s, struct ckpt_table *out)
{
    size_t n = s->spec.n_tables;
    for (size_t t = 0; t < s->spec.n_tables; t++) {
        const struct server_table *table = &s->tables[t];
        out[t] = (struct ckpt_table){
            .name = table->name, .dim = table->dim, .n_slots = table->layout.n_slots};
        for (size_t i = 0; i < table->layout.n_slots; i++) {
            out[t].slot_name[i] = table->layout.name[i];
            out[t].slot_width[i] = table->layout.width[i];
        }
        if (table->waiting) out[n++] = (struct ckpt_table){.name = table->waiting};
    }
    return n;
}

/* A shard's table that is number `table` in the file. */
static struct table *table_of(const struct server *s, size_t shard, size_t table)
{
    const struct shard *h = &s->shards[shard];
    if (table < s->spec.n_tables) return h->tables[table];
    size_t place = table - s->spec.n_tables, t = 0;
    for (;; t++) {
        assert(t < s->spec.n_tables); /* describe_tables has counted them */
        if (s->tables[t].waiting && !place--) return h->waiting[t];
    }
}

/* ---- the thread ---- */

static void put_row(void *arg, size_t i, const struct row *r)
{
    struct save *v = arg;
    const struct ckpt_table *table = &v->tables[v->table];
    i += v->first;
    v->keys[i] = r->key;
    v->last_step[i] = r->last_step;
    v->count[i] = r->count;
    const struct table *t = table_of(v->server, v->shard, v->table);
    float *weights = v->weights + i * table->dim;
    const float *state, *values = table_read(t, r, weights, &state);
    if (values != weights) memcpy(weights, values, table->dim * sizeof *values);
    for (size_t k = 0; k < table->n_slots; k++) {
        size_t width = table->slot_width[k];
        memcpy(v->slots[k] + i * width, state, width * sizeof *state);
        state += width;
    }
}

/* Shards are visited in order and each is sorted, so the order is that of the whole server. */
static enum status next_rows(void *arg, size_t table, struct ckpt_rows *rows,
                             struct error *err)
{
    struct save *v = arg;
    size_t n_shards = v->server->spec.n_shards;
    if (v->table != table) v->shard = 0;
    v->table = table;
    v->first = 0;
    if (atomic_load(&v->stop))
        return error_set(err, ST_IO, "writing the checkpoint was cancelled");
    for (; v->shard < n_shards && v->first < CHUNK_ROWS; v->shard++) {
        size_t got, wanted = CHUNK_ROWS - v->first;
        TRY(cut_next(v->cuts[table * n_shards + v->shard], wanted, put_row, v, &got,
                     err));
        v->first += got;
        if (got == wanted) break;
    }
    *rows = (struct ckpt_rows){.n = v->first,
                               .keys = v->keys,
                               .last_step = v->last_step,
                               .count = v->count,
                               .weights = v->weights,
                               .slots = {v->slots[0], v->slots[1]}};
    return ST_OK;
}

static struct range file_buckets(const struct save *v, size_t file)
{
    return partition_buckets(v->how.first + file, v->how.all);
}

/* Of an incremental checkpoint: shards are in order, so their lists one after another are, too. */
static enum status removed_keys(void *arg, size_t table, struct ckpt_removed *out,
                                struct error *err)
{
    struct save *v = arg;
    size_t n_shards = v->server->spec.n_shards, n = 0, some;
    struct cut *const *cuts = v->cuts + table * n_shards;
    *out = (struct ckpt_removed){0};
    for (size_t i = 0; i < n_shards; i++) {
        (void)cut_removed(cuts[i], &some);
        out->n += some;
        if (!v->file)
            out->table_rows +=
                cut_table_rows(cuts[i]); /* the server's first says it for all */
    }
    mem_free(v->removed);
    v->removed = mem_array(out->n + 1, sizeof *v->removed);
    if (!v->removed) return mem_error(err, "removed rows", out->n * sizeof *v->removed);
    for (size_t i = 0; i < n_shards; i++, n += some) {
        const uint64_t *keys = cut_removed(cuts[i], &some);
        if (some) memcpy(v->removed + n, keys, some * sizeof *keys);
    }
    struct range mine = file_buckets(v, v->file);
    size_t first = partition_lower(v->removed, out->n, mine.first);
    out->n = partition_lower(v->removed, out->n, mine.end) - first;
    out->keys = v->removed + first;
    return ST_OK;
}

/* Cuts go on where the file before has ended. */
static enum status write_one(struct save *v, size_t file)
{
    const struct server_spec *spec = &v->server->spec;
    const struct ckpt_row_source rows = {
        .arg = v, .next = next_rows, .removed = v->how.changes ? removed_keys : NULL};
    size_t end = file_buckets(v, file).end;
    bool last = file + 1 == v->how.files;
    for (size_t i = 0; i < v->n_tables * spec->n_shards; i++)
        cut_until(v->cuts[i], last ? N_BUCKETS : end);
    v->file = file;
    v->table = SIZE_MAX;
    return ckpt_sparse_write(v->temp, v->how.first + file, v->how.all, v->tables,
                             v->n_tables, &rows, v->server->progress,
                             v->server->progress_arg, &v->info[file], &v->err);
}

static void *write_file(void *arg)
{
    struct save *v = arg;
    for (size_t i = 0; i < v->how.files && v->status == ST_OK; i++)
        v->status = write_one(v, i);
    cut_room_over(&v->room);
    atomic_store(&v->over, true);
    return NULL;
}

/* ---- the server ---- */

static void make_buffers(struct save *v)
{
    size_t dim = 1;
    for (size_t t = 0; t < v->n_tables; t++)
        if (v->tables[t].dim > dim) dim = v->tables[t].dim;
    struct arena *a = &v->arena;
    ARENA_WITH(mem_array, a, v->keys, CHUNK_ROWS);
    ARENA_WITH(mem_array, a, v->last_step, CHUNK_ROWS);
    ARENA_WITH(mem_array, a, v->count, CHUNK_ROWS);
    ARENA_WITH(mem_array, a, v->weights, CHUNK_ROWS * dim);
    for (size_t i = 0; i < OPTIM_MAX_SLOTS; i++)
        ARENA_WITH(mem_array, a, v->slots[i], CHUNK_ROWS * dim);
    ARENA_ARRAY(a, v->cuts, v->n_tables * v->server->spec.n_shards);
}

static enum status cut_tables(struct save *v, struct error *err)
{
    struct server *s = v->server;
    size_t n = s->spec.n_shards, bytes = 0;
    for (size_t t = 0; t < v->n_tables; t++)
        for (size_t i = 0; i < n; i++) bytes += table_bytes(table_of(s, i, t));
    size_t limit = bytes / COPIES_SHARE;
    cut_room_make(&v->room, limit < LEAST_COPIES ? LEAST_COPIES : limit);
    for (size_t t = 0; t < v->n_tables; t++)
        for (size_t i = 0; i < n; i++) {
            struct cut **cut = &v->cuts[t * n + i];
            TRY(cut_begin(table_of(s, i, t), &v->room, cut, err));
            if (v->how.changes) TRY(cut_changes(*cut, v->since, err));
        }
    server_mark_tables(s);
    return ST_OK;
}

void server_mark_tables(struct server *s)
{
    s->marked = s->past.steps + s->step;
    for (size_t i = 0; i < s->spec.n_shards; i++) s->shards[i].changed_bytes = 0;
    for (size_t i = 0; i < s->spec.n_shards && s->spec.increments; i++)
        for (size_t t = 0; t < s->spec.n_tables; t++) {
            const struct shard *h = &s->shards[i];
            table_mark(h->tables[t], s->marked);
            if (h->waiting[t]) table_mark(h->waiting[t], s->marked);
        }
}

static enum status start(struct save *v, const char *temp, struct error *err)
{
    ARENA_ARRAY(&v->arena, v->tables, 2 * v->server->spec.n_tables);
    ARENA_ARRAY(&v->arena, v->info, v->how.files);
    v->temp = arena_strdup(&v->arena, temp);
    TRY(arena_status(&v->arena, "table list for a checkpoint", err));
    v->n_tables = describe_tables(v->server, v->tables);
    v->table = SIZE_MAX;
    make_buffers(v);
    TRY(arena_status(&v->arena, "embedding rows for a checkpoint", err));
    TRY(cut_tables(v, err));
    v->runs = pthread_create(&v->thread, NULL, write_file, v) == 0;
    return v->runs
               ? ST_OK
               : error_set(err, ST_NOMEM,
                           "cannot start the thread that writes embedding tables to the "
                           "checkpoint");
}

/* Waits for the thread; training then goes on without cuts. */
static void close_save(struct server *s)
{
    struct save *v = s->save;
    if (v->runs) pthread_join(v->thread, NULL);
    for (size_t t = 0; v->cuts && t < v->n_tables; t++)
        for (size_t i = 0; i < s->spec.n_shards; i++) cut_end(table_of(s, i, t));
    if (v->room.limit) cut_room_close(&v->room);
    mem_free(v->removed);
    arena_close(&v->arena);
    mem_free(v);
    s->save = NULL;
}

enum status server_save_begin(struct server *s, const char *temp,
                              const struct wire_save *how, struct error *err)
{
    server_save_stop(s);
    struct save *v = mem_zeroed(1, sizeof *v);
    if (!v) return mem_error(err, "table list for a checkpoint", sizeof *v);
    v->server = s;
    v->how = *how;
    v->since = s->past.steps + how->base;
    s->save = v;
    enum status st = start(v, temp, err);
    if (st != ST_OK) close_save(s);
    return st;
}

bool server_saves(const struct server *s)
{
    return s->save && !atomic_load(&s->save->over);
}

void server_save_stop(struct server *s)
{
    if (!s->save) return;
    atomic_store(&s->save->stop, true);
    close_save(s);
}

static void fill_file(const struct ckpt_file_info *info, struct wire_file *out)
{
    *out = (struct wire_file){.bytes = info->bytes,
                              .rows = info->rows,
                              .digest_low = info->digest.low,
                              .digest_high = info->digest.high};
    _Static_assert(sizeof out->name == sizeof info->name,
                   "the wire carries the whole name");
    _Static_assert(sizeof out->sha256 == sizeof info->sha256,
                   "the wire carries the whole hash");
    memcpy(out->name, info->name, sizeof out->name);
    memcpy(out->sha256, info->sha256, sizeof out->sha256);
}

enum status server_save_end(struct server *s, struct wire_file **files, size_t *n,
                            struct error *err)
{
    struct save *v = s->save;
    if (!v)
        return error_set(
            err, ST_PEER,
            "this server was asked to finish a checkpoint, but is not writing "
            "one");
    pthread_join(v->thread, NULL);
    v->runs = false;
    enum status st = v->status;
    if (st != ST_OK && err) *err = v->err;
    if (st == ST_OK && !(*files = mem_zeroed(v->how.files, sizeof **files)))
        st = mem_error(err, "list of files", v->how.files * sizeof **files);
    *n = v->how.files;
    for (size_t i = 0; i < *n && st == ST_OK; i++) fill_file(&v->info[i], &(*files)[i]);
    close_save(s);
    return st;
}

uint64_t server_file_bytes(const struct server *s)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < s->spec.n_shards; i++)
        for (size_t t = 0; t < s->spec.n_tables; t++) {
            const struct server_table *table = &s->tables[t];
            const struct table *waiting = s->shards[i].waiting[t];
            bytes +=
                table_rows(s->shards[i].tables[t]) * server_row_bytes(table, table->dim);
            if (waiting) bytes += table_rows(waiting) * server_row_bytes(table, 0);
        }
    return bytes;
}
