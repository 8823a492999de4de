/* Writes the embedding tables to a checkpoint in the background while training
 * continues. Rows are written in (bucket, key) order over all shards, as they were when
 * the save began (ps/table/snapshot.h). One thread gathers them into a ring of chunks,
 * and another writes the chunks. */
#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/background.h"
#include "common/base/mem.h"
#include "common/store/ckpt/ckpt.h"
#include "ps/table/snapshot.h"
#include "ps/server_impl.h"

enum {
    CHUNK_ROWS = 8192,
    N_CHUNKS = 3,
    COPY_BUDGET_DIVISOR = 4,   /* copies may take a quarter of the tables' memory, */
    MIN_COPY_BUDGET = 16 << 20 /* but at least this many bytes */
};

/* Rows of one table, in columns. An empty chunk ends the table's part of a file. */
struct chunk {
    size_t n;
    uint64_t *keys, *last_step, *count;
    float *weights, *slots[OPTIM_MAX_SLOTS];
    enum status status;
    struct error err;
};

struct ring {
    struct chunk chunks[N_CHUNKS];
    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t changed;
    uint64_t filled, taken; /* the writer still uses the last chunk that it has taken */
    bool closed;            /* the writer takes no more */
};

struct save {
    struct server *server;
    struct arena arena;
    char *temp;
    struct ckpt_table *tables; /* the embedding tables, then their waiting ids */
    size_t n_tables;
    struct snapshot **snapshots; /* [n_tables][n_shards] */
    struct wire_save how;
    uint64_t since;    /* the base step of an incremental checkpoint */
    uint64_t *removed; /* the removed keys of the current table */
    struct snapshot_budget budget;

    struct background thread;
    atomic_bool finished, stop; /* the writer has ended; it should end early */

    struct ring ring;
    struct ckpt_file_info *info; /* [how.files] */
    size_t file;                 /* being written */
    enum status status;
    struct error err;
};

/* Fills out[2 * n_tables] and gives the number of entries. */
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

/* The shard's part of the table that has this index in the file. */
static struct table *table_of(const struct server *s, size_t shard, size_t table)
{
    const struct shard *h = &s->shards[shard];
    if (table < s->spec.n_tables) return h->tables[table];
    size_t index = table - s->spec.n_tables, t = 0;
    for (;; t++) {
        assert(t < s->spec.n_tables); /* describe_tables has counted them */
        if (s->tables[t].waiting && !index--) return h->waiting[t];
    }
}

static struct range file_buckets(const struct save *save, size_t file)
{
    return partition_buckets(save->how.first + file, save->how.all);
}

/* ---- the thread that gathers ---- */

struct gathering {
    const struct ckpt_table *columns;
    const struct table *table; /* of the current shard */
    struct chunk *chunk;
};

static void copy_floats(float *to, const float *from, size_t n)
{
    if (n == 1) /* in lr, a call for each value would take longer than all the rest */
        *to = *from;
    else
        memcpy(to, from, n * sizeof *to);
}

static void put_row(void *arg, size_t i, const struct row *r, struct row_usage usage)
{
    const struct gathering *g = arg;
    const struct ckpt_table *table = g->columns;
    struct chunk *c = g->chunk;
    i += c->n;
    c->keys[i] = r->key;
    c->last_step[i] = usage.last_step;
    c->count[i] = usage.count;
    float *weights = c->weights + i * table->dim;
    const float *state, *values = table_read(g->table, r, weights, &state);
    if (values != weights) copy_floats(weights, values, table->dim);
    for (size_t k = 0; k < table->n_slots; k++) {
        size_t width = table->slot_width[k];
        copy_floats(c->slots[k] + i * width, state, width);
        state += width;
    }
}

/* Shards are visited in order and each is sorted, so the order is that of the whole server. */
static enum status fill_chunk(struct save *save, size_t table, size_t *shard,
                              struct chunk *c)
{
    size_t n_shards = save->server->spec.n_shards;
    for (c->n = 0; *shard < n_shards; ++*shard) {
        struct gathering g = {&save->tables[table], table_of(save->server, *shard, table),
                              c};
        size_t got;
        TRY(snapshot_read(save->snapshots[table * n_shards + *shard], CHUNK_ROWS - c->n,
                          put_row, &g, &got, &c->err));
        c->n += got;
        if (c->n == CHUNK_ROWS) break;
    }
    return ST_OK;
}

/* NULL when the ring is closed. */
static struct chunk *await_free_chunk(struct ring *r)
{
    pthread_mutex_lock(&r->lock);
    while (!r->closed && r->filled + 1 == r->taken + N_CHUNKS)
        pthread_cond_wait(&r->changed, &r->lock);
    struct chunk *c = r->closed ? NULL : &r->chunks[r->filled % N_CHUNKS];
    pthread_mutex_unlock(&r->lock);
    return c;
}

/* False when gathering must end. */
static bool gather_table(struct save *save, size_t table)
{
    struct ring *r = &save->ring;
    size_t shard = 0;
    for (struct chunk *c; (c = await_free_chunk(r));) {
        c->status = fill_chunk(save, table, &shard, c);
        pthread_mutex_lock(&r->lock);
        r->filled++;
        pthread_cond_signal(&r->changed);
        pthread_mutex_unlock(&r->lock);
        if (c->status != ST_OK || !c->n) return c->status == ST_OK;
    }
    return false;
}

/* Each snapshot continues where the previous file ended. */
static void *gather_files(void *arg)
{
    struct save *save = arg;
    for (size_t file = 0; file < save->how.files; file++) {
        size_t end =
            file + 1 == save->how.files ? N_BUCKETS : file_buckets(save, file).end;
        for (size_t i = 0; i < save->n_tables * save->server->spec.n_shards; i++)
            snapshot_read_until(save->snapshots[i], end);
        for (size_t t = 0; t < save->n_tables; t++)
            if (!gather_table(save, t)) return NULL;
    }
    return NULL;
}

/* ---- the thread that writes ---- */

static enum status next_rows(void *arg, UNUSED size_t table, struct ckpt_rows *rows,
                             struct error *err)
{
    struct save *save = arg;
    struct ring *r = &save->ring;
    if (atomic_load(&save->stop))
        return error_set(err, ST_IO, "writing the checkpoint was cancelled");
    pthread_mutex_lock(&r->lock);
    while (r->taken == r->filled) pthread_cond_wait(&r->changed, &r->lock);
    const struct chunk *c = &r->chunks[r->taken++ % N_CHUNKS];
    pthread_cond_signal(&r->changed);
    pthread_mutex_unlock(&r->lock);
    *rows = (struct ckpt_rows){.n = c->n,
                               .keys = c->keys,
                               .last_step = c->last_step,
                               .count = c->count,
                               .weights = c->weights,
                               .slots = {c->slots[0], c->slots[1]}};
    if (c->status != ST_OK && err) *err = c->err;
    return c->status;
}

/* Lists the removed keys for an incremental checkpoint. Shards are in order, so their
 * lists only need to be concatenated. */
static enum status removed_keys(void *arg, size_t table, struct ckpt_removed *out,
                                struct error *err)
{
    struct save *save = arg;
    size_t n_shards = save->server->spec.n_shards, n = 0, some;
    struct snapshot *const *snapshots = save->snapshots + table * n_shards;
    *out = (struct ckpt_removed){0};
    for (size_t i = 0; i < n_shards; i++) {
        (void)snapshot_removed(snapshots[i], &some);
        out->n += some;
        if (!save->file)
            out->table_rows +=
                snapshot_table_rows(snapshots[i]); /* the first file counts for all */
    }
    mem_free(save->removed);
    save->removed = mem_array(out->n + 1, sizeof *save->removed);
    if (!save->removed)
        return mem_error(err, "removed rows", out->n * sizeof *save->removed);
    for (size_t i = 0; i < n_shards; i++, n += some) {
        const uint64_t *keys = snapshot_removed(snapshots[i], &some);
        if (some) memcpy(save->removed + n, keys, some * sizeof *keys);
    }
    struct range mine = file_buckets(save, save->file);
    size_t first = partition_lower(save->removed, out->n, mine.first);
    out->n = partition_lower(save->removed, out->n, mine.end) - first;
    out->keys = save->removed + first;
    return ST_OK;
}

static enum status write_file(struct save *save, size_t file)
{
    const struct ckpt_row_source rows = {.arg = save,
                                         .next = next_rows,
                                         .removed =
                                             save->how.changes ? removed_keys : NULL};
    save->file = file;
    return ckpt_sparse_write(save->temp, save->how.first + file, save->how.all,
                             save->tables, save->n_tables, &rows, save->server->progress,
                             save->server->progress_arg, &save->info[file], &save->err);
}

static void close_ring(struct ring *r)
{
    pthread_mutex_lock(&r->lock);
    r->closed = true;
    pthread_cond_signal(&r->changed);
    pthread_mutex_unlock(&r->lock);
}

static void *write_files(void *arg)
{
    struct save *save = arg;
    struct background gatherer = {0};
    save->status = background_start(&gatherer, "gather rows",
                                    "the thread that gathers embedding rows",
                                    gather_files, save, &save->err);
    for (size_t i = 0; i < save->how.files && save->status == ST_OK; i++)
        save->status = write_file(save, i);
    close_ring(&save->ring);
    background_join(&gatherer);
    snapshot_budget_cancel(&save->budget);
    atomic_store(&save->finished, true);
    return NULL;
}

/* ---- the server ---- */

static void make_buffers(struct save *save)
{
    size_t dim = 1;
    for (size_t t = 0; t < save->n_tables; t++)
        if (save->tables[t].dim > dim) dim = save->tables[t].dim;
    struct arena *a = &save->arena;
    for (struct chunk *c = save->ring.chunks; c < save->ring.chunks + N_CHUNKS; c++) {
        ARENA_WITH(mem_array, a, c->keys, CHUNK_ROWS);
        ARENA_WITH(mem_array, a, c->last_step, CHUNK_ROWS);
        ARENA_WITH(mem_array, a, c->count, CHUNK_ROWS);
        ARENA_WITH(mem_array, a, c->weights, CHUNK_ROWS * dim);
        for (size_t i = 0; i < OPTIM_MAX_SLOTS; i++)
            ARENA_WITH(mem_array, a, c->slots[i], CHUNK_ROWS * dim);
    }
    ARENA_ARRAY(a, save->snapshots, save->n_tables * save->server->spec.n_shards);
}

static enum status snapshot_tables(struct save *save, struct error *err)
{
    struct server *s = save->server;
    size_t n = s->spec.n_shards, bytes = 0;
    for (size_t t = 0; t < save->n_tables; t++)
        for (size_t i = 0; i < n; i++) bytes += table_bytes(table_of(s, i, t));
    size_t limit = bytes / COPY_BUDGET_DIVISOR;
    snapshot_budget_init(&save->budget,
                         limit < MIN_COPY_BUDGET ? MIN_COPY_BUDGET : limit);
    for (size_t t = 0; t < save->n_tables; t++)
        for (size_t i = 0; i < n; i++) {
            struct snapshot **snapshot = &save->snapshots[t * n + i];
            TRY(snapshot_begin(table_of(s, i, t), &save->budget, snapshot, err));
            if (save->how.changes)
                TRY(snapshot_only_changes(*snapshot, save->since, err));
        }
    server_mark_tables(s);
    return ST_OK;
}

void server_mark_tables(struct server *s)
{
    s->marked = s->past.steps + s->step;
    for (size_t i = 0; i < s->spec.n_shards; i++) s->shards[i].changed_bytes = 0;
    if (!s->spec.increments) return;
    for (size_t i = 0; i < s->spec.n_shards; i++)
        for (size_t t = 0; t < s->spec.n_tables; t++) {
            const struct shard *h = &s->shards[i];
            table_mark(h->tables[t], s->marked);
            if (h->waiting[t]) table_mark(h->waiting[t], s->marked);
        }
}

static enum status start(struct save *save, const char *temp, struct error *err)
{
    ARENA_ARRAY(&save->arena, save->tables, 2 * save->server->spec.n_tables);
    ARENA_ARRAY(&save->arena, save->info, save->how.files);
    save->temp = arena_strdup(&save->arena, temp);
    TRY(arena_status(&save->arena, "table list for a checkpoint", err));
    save->n_tables = describe_tables(save->server, save->tables);
    make_buffers(save);
    TRY(arena_status(&save->arena, "embedding rows for a checkpoint", err));
    TRY(snapshot_tables(save, err));
    return background_start(&save->thread, "save tables",
                            "the thread that writes embedding tables", write_files, save,
                            err);
}

/* Waits for the thread and ends the snapshots. */
static void close_save(struct server *s)
{
    struct save *save = s->save;
    background_join(&save->thread);
    for (size_t t = 0; save->snapshots && t < save->n_tables; t++)
        for (size_t i = 0; i < s->spec.n_shards; i++) snapshot_end(table_of(s, i, t));
    if (save->budget.limit) snapshot_budget_close(&save->budget);
    pthread_cond_destroy(&save->ring.changed);
    pthread_mutex_destroy(&save->ring.lock);
    mem_free(save->removed);
    arena_close(&save->arena);
    mem_free(save);
    s->save = NULL;
}

enum status server_save_begin(struct server *s, const char *temp,
                              const struct wire_save *how, struct error *err)
{
    server_save_stop(s);
    struct save *save = mem_zeroed(1, sizeof *save);
    if (!save) return mem_error(err, "table list for a checkpoint", sizeof *save);
    save->server = s;
    save->how = *how;
    pthread_mutex_init(&save->ring.lock, NULL);
    pthread_cond_init(&save->ring.changed, NULL);
    save->since = s->past.steps + how->base;
    s->save = save;
    enum status st = start(save, temp, err);
    if (st != ST_OK) close_save(s);
    return st;
}

bool server_saves(const struct server *s)
{
    return s->save && !atomic_load(&s->save->finished);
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
    struct save *save = s->save;
    if (!save)
        return error_set(
            err, ST_PEER,
            "this server was asked to finish a checkpoint, but is not writing one");
    background_join(&save->thread);
    enum status st = save->status;
    if (st != ST_OK && err) *err = save->err;
    *n = save->how.files;
    if (st == ST_OK) {
        *files = mem_zeroed(*n, sizeof **files);
        if (!*files) st = mem_error(err, "list of files", *n * sizeof **files);
        for (size_t i = 0; *files && i < *n; i++) fill_file(&save->info[i], &(*files)[i]);
    }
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
