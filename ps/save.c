/* Writes the embedding tables to a checkpoint in the background while training
 * continues. Rows are written in (bucket, key) order over all shards, as they were when
 * the save began (ps/table/snapshot.h).
 *
 * There is a thread for each shard, unless there are fewer files. Each writes a run of
 * neighbouring files, so two threads need the same shard only where their runs meet. If
 * enough threads are left over, each writer gets helpers (ckpt_sparse.h). */
#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/background.h"
#include "common/base/mem.h"
#include "common/base/parallel.h"
#include "common/store/ckpt/ckpt_sparse.h"
#include "ps/table/snapshot.h"
#include "ps/server_impl.h"

enum {
    CHUNK_ROWS = 2048,         /* rows per write; few enough to stay in the CPU cache */
    THREAD_ROWS = 1 << 14,     /* fewer rows are not worth starting a thread */
    COPY_BUDGET_DIVISOR = 4,   /* copied rows may take a quarter of the tables' memory */
    MIN_COPY_BUDGET = 16 << 20 /* bytes that copied rows may always take */
};

/* Rows of one table, in columns. */
struct chunk {
    size_t n;
    uint64_t *keys, *last_step, *count;
    float *weights, *slots[OPTIM_MAX_SLOTS];
};

/* One shard's part of a table. */
struct source {
    struct snapshot *snapshot;
    pthread_mutex_t lock; /* held by the thread that reads the snapshot */
};

struct writer {
    struct save *save;
    size_t file;         /* the index of the file that is being written */
    size_t shard;        /* the shard that the table's next rows come from */
    struct source *held; /* the snapshot of the shard that this writer has locked, or NULL */
    uint64_t *removed;   /* the removed keys of the current table */
    struct chunk chunk;
    struct chunk given; /* the rows last handed to the file, which helper threads may still be reading */
};

struct save {
    struct server *server;
    struct arena arena;
    char *temp;
    struct ckpt_table *tables; /* to write: embeddings, ids awaiting admission, evict.each_epoch copies */
    size_t n_tables;
    struct source *sources; /* [n_tables][n_shards] each shard's snapshot of each table */
    size_t n_sources;
    struct wire_save how;
    uint64_t since; /* the base step of an incremental checkpoint */
    struct snapshot_budget budget;

    struct background thread;
    atomic_bool finished, stop; /* finished: the writers have ended; stop: they should end early */

    struct writer *writers;
    size_t n_writers;
    /* Threads for this save. More rows get more, up to one for each shard. */
    size_t n_threads;
    struct ckpt_file_info *info; /* [how.files] the description of each written file */
    enum status status;          /* the first failure */
    struct error err;
};

/* Describes the checkpoint's tables in out[STORES_PER_TABLE * n_tables], and returns their number. */
static size_t describe_tables(const struct server *s, struct ckpt_table *out)
{
    size_t n = s->spec.n_tables;
    for (size_t t = 0; t < s->spec.n_tables; t++) {
        const struct server_table *table = &s->tables[t];
        out[t] = (struct ckpt_table){.name = table->name, .dim = table->dim, .n_slots = table->layout.n_slots};
        for (size_t i = 0; i < table->layout.n_slots; i++) {
            out[t].slot_name[i] = table->layout.name[i];
            out[t].slot_width[i] = table->layout.width[i];
        }
        if (table->waiting) out[n++] = (struct ckpt_table){.name = table->waiting};
        if (!each_epoch_restores(s, t)) continue;
        out[n] = out[t];
        out[n++].name = table->copies;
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
        assert(t < s->spec.n_tables); /* describe_tables() has counted the tables */
        if (s->tables[t].waiting && !index--) return h->waiting[t];
        if (each_epoch_restores(s, t) && !index--) return h->copies[t];
    }
}

static struct range file_buckets(const struct save *save, size_t file)
{
    return partition_buckets(save->how.first + file, save->how.all);
}

/* ---- the threads that write ---- */

static enum status cancelled(struct error *err)
{
    return error_set(err, ST_IO, "writing the checkpoint was cancelled");
}

static bool has_helpers(const struct save *save)
{
    return save->n_threads >= CKPT_SPARSE_THREADS * save->n_writers;
}

struct gathering {
    const struct ckpt_table *columns;
    const struct table *table; /* of the current shard */
    struct chunk *chunk;
    bool is_given; /* a table of vectors, whose rows are saved with last_step 0 */
};

static void copy_floats(float *to, const float *from, size_t n)
{
    if (n == 1) /* avoids a memcpy() call per value, which would dominate saving an `lr` model */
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
    c->last_step[i] = g->is_given ? 0 : usage.last_step;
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

static struct source *source_of(const struct save *save, size_t table, size_t shard)
{
    return &save->sources[table * save->server->spec.n_shards + shard];
}

static bool file_has_shard(const struct writer *w, size_t shard)
{
    const struct range file = file_buckets(w->save, w->file);
    const struct range own = w->save->server->shards[shard].buckets;
    return own.first < file.end && file.first < own.end;
}

/* Locks a shard's snapshot for this writer thread, and selects the rows that belong in its file. The writer holds
 * the lock even after a failure. */
static enum status hold_source(struct writer *w, size_t table, size_t shard, size_t *most, struct error *err)
{
    assert(!w->held);
    w->held = source_of(w->save, table, shard);
    pthread_mutex_lock(&w->held->lock);
    if (atomic_load(&w->save->stop)) return cancelled(err);
    return snapshot_select(w->held->snapshot, file_buckets(w->save, w->file), most, err);
}

static void release_source(struct writer *w)
{
    if (w->held) pthread_mutex_unlock(&w->held->lock);
    w->held = NULL;
}

static enum status count_rows(void *arg, size_t table, uint64_t *rows, struct error *err)
{
    struct writer *w = arg;
    *rows = 0;
    for (size_t shard = 0; shard < w->save->server->spec.n_shards; shard++) {
        size_t most = 0;
        if (!file_has_shard(w, shard)) continue;
        TRY(hold_source(w, table, shard, &most, err));
        release_source(w);
        *rows += most;
    }
    return ST_OK;
}

/* Fills the writer's chunk with the table's next rows. Shards are visited in order and each is sorted, so the order
 * is that of the whole server. */
static enum status fill_chunk(struct writer *w, size_t table, struct error *err)
{
    const struct server *s = w->save->server;
    struct chunk *c = &w->chunk;
    for (c->n = 0; w->shard < s->spec.n_shards; w->shard++) {
        struct gathering g = {&w->save->tables[table], table_of(s, w->shard, table), c,
                              table < s->spec.n_tables && s->tables[table].is_given};
        size_t got;
        if (!file_has_shard(w, w->shard)) continue;
        if (!w->held) TRY(hold_source(w, table, w->shard, &got, err));
        TRY(snapshot_read(w->held->snapshot, CHUNK_ROWS - c->n, put_row, &g, &got, err));
        c->n += got;
        if (c->n == CHUNK_ROWS) break;
        release_source(w);
    }
    if (!c->n) w->shard = 0; /* the next table follows */
    return ST_OK;
}

static enum status next_rows(void *arg, size_t table, struct ckpt_rows *rows, struct error *err)
{
    struct writer *w = arg;
    const struct chunk *c = &w->chunk;
    if (atomic_load(&w->save->stop)) return cancelled(err);
    if (has_helpers(w->save)) {
        const struct chunk unused = w->given;
        w->given = w->chunk;
        w->chunk = unused;
    }
    TRY(fill_chunk(w, table, err));
    *rows = (struct ckpt_rows){.n = c->n,
                               .keys = c->keys,
                               .last_step = c->last_step,
                               .count = c->count,
                               .weights = c->weights,
                               .slots = {c->slots[0], c->slots[1]}};
    return ST_OK;
}

/* Returns the keys that a shard has removed, among those that belong in the writer's checkpoint file. */
static const uint64_t *removed_in_file(const struct writer *w, size_t table, size_t shard, size_t *n)
{
    const struct range mine = file_buckets(w->save, w->file);
    const uint64_t *keys = snapshot_removed(source_of(w->save, table, shard)->snapshot, n);
    size_t first = partition_lower(keys, *n, mine.first);
    *n = partition_lower(keys, *n, mine.end) - first;
    return *n ? keys + first : NULL;
}

/* Lists the removed keys for an incremental checkpoint. Shards are in order, so their
 * lists only need to be concatenated. */
static enum status removed_keys(void *arg, size_t table, struct ckpt_removed *out, struct error *err)
{
    struct writer *w = arg;
    size_t n_shards = w->save->server->spec.n_shards, n = 0, some;
    *out = (struct ckpt_removed){0};
    for (size_t i = 0; i < n_shards; i++) {
        (void)removed_in_file(w, table, i, &some);
        out->n += some;
        if (!w->file) /* only the first checkpoint file reports the whole table's number of rows */
            out->table_rows += snapshot_table_rows(source_of(w->save, table, i)->snapshot);
    }
    mem_free(w->removed);
    out->keys = w->removed = mem_array(out->n + 1, sizeof *w->removed);
    if (!w->removed) return mem_error(err, "removed rows", out->n * sizeof *w->removed);
    for (size_t i = 0; i < n_shards; i++, n += some) {
        const uint64_t *keys = removed_in_file(w, table, i, &some);
        if (keys) memcpy(w->removed + n, keys, some * sizeof *keys);
    }
    return ST_OK;
}

/* Writes the i-th range of neighbouring checkpoint files. The first failure stops the other writers, and is the one
 * that is reported. */
static enum status write_run(void *arg, UNUSED size_t thread, size_t i, struct error *err)
{
    struct save *save = arg;
    struct writer *w = &save->writers[i];
    const struct range files = partition_part(save->how.files, i, save->n_writers);
    const struct ckpt_row_source rows = {
        .arg = w, .next = next_rows, .removed = save->how.changes ? removed_keys : NULL, .count = count_rows};
    struct threads *pool = NULL;
    if (has_helpers(save) && threads_create(CKPT_SPARSE_THREADS, &pool, NULL) != ST_OK)
        pool = NULL; /* without helper threads, the writer does it all */
    enum status st = ST_OK;
    for (w->file = files.first; w->file < files.end && st == ST_OK; w->file++)
        st = ckpt_sparse_write_on(pool, save->temp, save->how.first + w->file, save->how.all, save->tables,
                                  save->n_tables, &rows, save->server->progress, save->server->progress_arg,
                                  &save->info[w->file], err);
    threads_destroy(pool);
    bool follows_another = st != ST_OK && atomic_exchange(&save->stop, true);
    release_source(w);
    mem_free(w->removed);
    return follows_another ? ST_OK : st;
}

static void *write_files(void *arg)
{
    struct save *save = arg;
    save->status = parallel_for(save->n_writers, save->n_writers, write_run, save, &save->err);
    if (save->status == ST_OK && atomic_load(&save->stop)) save->status = cancelled(&save->err);
    snapshot_budget_cancel(&save->budget);
    atomic_store(&save->finished, true);
    return NULL;
}

/* ---- the server ---- */

static void make_chunk(struct save *save, struct chunk *c)
{
    size_t dim = 1;
    for (size_t t = 0; t < save->n_tables; t++)
        if (save->tables[t].dim > dim) dim = save->tables[t].dim;
    struct arena *a = &save->arena;
    ARENA_WITH(mem_array, a, c->keys, CHUNK_ROWS);
    ARENA_WITH(mem_array, a, c->last_step, CHUNK_ROWS);
    ARENA_WITH(mem_array, a, c->count, CHUNK_ROWS);
    ARENA_WITH(mem_array, a, c->weights, CHUNK_ROWS * dim);
    for (size_t i = 0; i < OPTIM_MAX_SLOTS; i++) ARENA_WITH(mem_array, a, c->slots[i], CHUNK_ROWS * dim);
}

static void make_writers(struct save *save)
{
    size_t n_shards = save->server->spec.n_shards, n_rows = 0;
    for (size_t t = 0; t < save->n_tables; t++)
        for (size_t i = 0; i < n_shards; i++) n_rows += table_rows(table_of(save->server, i, t));
    save->n_threads = parallel_threads(n_shards, n_rows / THREAD_ROWS);
    save->n_writers = parallel_threads(n_shards, save->how.files);
    ARENA_ARRAY(&save->arena, save->writers, save->n_writers);
    for (size_t i = 0; save->writers && i < save->n_writers; i++) {
        save->writers[i].save = save;
        make_chunk(save, &save->writers[i].chunk);
        if (has_helpers(save)) make_chunk(save, &save->writers[i].given);
    }
    ARENA_ARRAY(&save->arena, save->sources, save->n_tables * n_shards);
    while (save->sources && save->n_sources < save->n_tables * n_shards)
        pthread_mutex_init(&save->sources[save->n_sources++].lock, NULL);
}

static enum status snapshot_tables(struct save *save, struct error *err)
{
    struct server *s = save->server;
    size_t n = s->spec.n_shards, bytes = 0;
    for (size_t t = 0; t < save->n_tables; t++)
        for (size_t i = 0; i < n; i++) bytes += table_bytes(table_of(s, i, t));
    size_t limit = bytes / COPY_BUDGET_DIVISOR;
    snapshot_budget_init(&save->budget, limit < MIN_COPY_BUDGET ? MIN_COPY_BUDGET : limit);
    for (size_t t = 0; t < save->n_tables; t++)
        for (size_t i = 0; i < n; i++) {
            struct snapshot **snapshot = &source_of(save, t, i)->snapshot;
            TRY(snapshot_begin(table_of(s, i, t), &save->budget, snapshot, err));
            if (save->how.changes) TRY(snapshot_only_changes(*snapshot, save->since, err));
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
            if (h->copies[t]) table_mark(h->copies[t], s->marked);
        }
}

static enum status start(struct save *save, const char *temp, struct error *err)
{
    ARENA_ARRAY(&save->arena, save->tables, STORES_PER_TABLE * save->server->spec.n_tables);
    ARENA_ARRAY(&save->arena, save->info, save->how.files);
    save->temp = arena_strdup(&save->arena, temp);
    TRY(arena_status(&save->arena, "table list for a checkpoint", err));
    save->n_tables = describe_tables(save->server, save->tables);
    make_writers(save);
    TRY(arena_status(&save->arena, "embedding rows for a checkpoint", err));
    TRY(snapshot_tables(save, err));
    return background_start(&save->thread, "save tables", "the thread that writes embedding tables", write_files, save,
                            err);
}

/* Ends the snapshots of a shard's tables. Rows that were evicted during the save are really removed only now. That
 * can take long, since evict.each_epoch may have evicted every row. */
static enum status end_snapshots(void *arg, UNUSED size_t thread, size_t shard, UNUSED struct error *err)
{
    const struct save *save = arg;
    for (size_t t = 0; t < save->n_tables; t++) snapshot_end(table_of(save->server, shard, t));
    return ST_OK;
}

/* Waits for the saving thread and ends the tables' snapshots. */
static void close_save(struct server *s)
{
    struct save *save = s->save;
    background_join(&save->thread);
    const size_t n = s->spec.n_shards;
    if (save->sources && parallel_for(save->n_threads, n, end_snapshots, save, NULL) != ST_OK)
        for (size_t i = 0; i < n; i++) end_snapshots(save, 0, i, NULL);
    if (save->budget.limit) snapshot_budget_close(&save->budget);
    for (size_t i = 0; save->sources && i < save->n_sources; i++) pthread_mutex_destroy(&save->sources[i].lock);
    arena_close(&save->arena);
    mem_free(save);
    s->save = NULL;
}

enum status server_save_begin(struct server *s, const char *temp, const struct wire_save *how, struct error *err)
{
    server_save_stop(s);
    struct save *save = mem_zeroed(1, sizeof *save);
    if (!save) return mem_error(err, "table list for a checkpoint", sizeof *save);
    save->server = s;
    save->how = *how;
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
    *out = (struct wire_file){
        .bytes = info->bytes, .rows = info->rows, .digest_low = info->digest.low, .digest_high = info->digest.high};
    _Static_assert(sizeof out->name == sizeof info->name, "the wire carries the whole name");
    _Static_assert(sizeof out->sha256 == sizeof info->sha256, "the wire carries the whole hash");
    memcpy(out->name, info->name, sizeof out->name);
    memcpy(out->sha256, info->sha256, sizeof out->sha256);
}

enum status server_save_end(struct server *s, struct wire_file **files, size_t *n, struct error *err)
{
    struct save *save = s->save;
    if (!save) return error_set(err, ST_PEER, "this server was asked to finish a checkpoint, but is not writing one");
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
            bytes += table_rows(s->shards[i].tables[t]) * server_row_bytes(table, table->dim);
            if (table->copies) bytes += table_rows(s->shards[i].copies[t]) * server_row_bytes(table, table->dim);
            if (waiting) bytes += table_rows(waiting) * server_row_bytes(table, 0);
        }
    return bytes;
}
