/* Writes the embedding tables to a checkpoint in a background thread while training
 * continues. Rows are written in (bucket, key) order over all shards, as they were when
 * the save began (ps/table/snapshot.h). */
#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/threads.h"
#include "common/store/ckpt/ckpt.h"
#include "ps/table/snapshot.h"
#include "ps/server_impl.h"

enum {
    CHUNK_ROWS = 8192,
    COPY_BUDGET_DIVISOR = 4,   /* copies may take a quarter of the tables' memory, */
    MIN_COPY_BUDGET = 16 << 20 /* but at least this many bytes */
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

    pthread_t thread;
    bool has_thread;
    atomic_bool finished, stop; /* the thread has ended; it should end early */

    /* The thread's position, and one chunk of rows in columns. */
    size_t table, shard, first;
    uint64_t *keys, *last_step, *count;
    float *weights, *slots[OPTIM_MAX_SLOTS];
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

/* ---- the thread ---- */

static void put_row(void *arg, size_t i, const struct row *r)
{
    struct save *save = arg;
    const struct ckpt_table *table = &save->tables[save->table];
    i += save->first;
    save->keys[i] = r->key;
    save->last_step[i] = r->last_step;
    save->count[i] = r->count;
    const struct table *t = table_of(save->server, save->shard, save->table);
    float *weights = save->weights + i * table->dim;
    const float *state, *values = table_read(t, r, weights, &state);
    if (values != weights) memcpy(weights, values, table->dim * sizeof *values);
    for (size_t k = 0; k < table->n_slots; k++) {
        size_t width = table->slot_width[k];
        memcpy(save->slots[k] + i * width, state, width * sizeof *state);
        state += width;
    }
}

/* Shards are visited in order and each is sorted, so the order is that of the whole server. */
static enum status next_rows(void *arg, size_t table, struct ckpt_rows *rows,
                             struct error *err)
{
    struct save *save = arg;
    size_t n_shards = save->server->spec.n_shards;
    if (save->table != table) save->shard = 0;
    save->table = table;
    save->first = 0;
    if (atomic_load(&save->stop))
        return error_set(err, ST_IO, "writing the checkpoint was cancelled");
    for (; save->shard < n_shards && save->first < CHUNK_ROWS; save->shard++) {
        size_t got, wanted = CHUNK_ROWS - save->first;
        TRY(snapshot_read(save->snapshots[table * n_shards + save->shard], wanted,
                          put_row, save, &got, err));
        save->first += got;
        if (got == wanted) break;
    }
    *rows = (struct ckpt_rows){.n = save->first,
                               .keys = save->keys,
                               .last_step = save->last_step,
                               .count = save->count,
                               .weights = save->weights,
                               .slots = {save->slots[0], save->slots[1]}};
    return ST_OK;
}

static struct range file_buckets(const struct save *save, size_t file)
{
    return partition_buckets(save->how.first + file, save->how.all);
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

/* Each snapshot continues where the previous file ended. */
static enum status write_file(struct save *save, size_t file)
{
    const struct server_spec *spec = &save->server->spec;
    const struct ckpt_row_source rows = {.arg = save,
                                         .next = next_rows,
                                         .removed =
                                             save->how.changes ? removed_keys : NULL};
    size_t end = file_buckets(save, file).end;
    bool last = file + 1 == save->how.files;
    for (size_t i = 0; i < save->n_tables * spec->n_shards; i++)
        snapshot_read_until(save->snapshots[i], last ? N_BUCKETS : end);
    save->file = file;
    save->table = SIZE_MAX;
    return ckpt_sparse_write(save->temp, save->how.first + file, save->how.all,
                             save->tables, save->n_tables, &rows, save->server->progress,
                             save->server->progress_arg, &save->info[file], &save->err);
}

static void *write_files(void *arg)
{
    struct save *save = arg;
    for (size_t i = 0; i < save->how.files && save->status == ST_OK; i++)
        save->status = write_file(save, i);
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
    ARENA_WITH(mem_array, a, save->keys, CHUNK_ROWS);
    ARENA_WITH(mem_array, a, save->last_step, CHUNK_ROWS);
    ARENA_WITH(mem_array, a, save->count, CHUNK_ROWS);
    ARENA_WITH(mem_array, a, save->weights, CHUNK_ROWS * dim);
    for (size_t i = 0; i < OPTIM_MAX_SLOTS; i++)
        ARENA_WITH(mem_array, a, save->slots[i], CHUNK_ROWS * dim);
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
    for (size_t i = 0; i < s->spec.n_shards && s->spec.increments; i++)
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
    save->table = SIZE_MAX;
    make_buffers(save);
    TRY(arena_status(&save->arena, "embedding rows for a checkpoint", err));
    TRY(snapshot_tables(save, err));
    int code = pthread_create(&save->thread, NULL, write_files, save);
    save->has_thread = code == 0;
    if (save->has_thread) return ST_OK;
    return threads_error(err, "the thread that writes embedding tables", code);
}

/* Waits for the thread and ends the snapshots. */
static void close_save(struct server *s)
{
    struct save *save = s->save;
    if (save->has_thread) pthread_join(save->thread, NULL);
    for (size_t t = 0; save->snapshots && t < save->n_tables; t++)
        for (size_t i = 0; i < s->spec.n_shards; i++) snapshot_end(table_of(s, i, t));
    if (save->budget.limit) snapshot_budget_close(&save->budget);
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
            "this server was asked to finish a checkpoint, but is not writing "
            "one");
    pthread_join(save->thread, NULL);
    save->has_thread = false;
    enum status st = save->status;
    if (st != ST_OK && err) *err = save->err;
    if (st == ST_OK && !(*files = mem_zeroed(save->how.files, sizeof **files)))
        st = mem_error(err, "list of files", save->how.files * sizeof **files);
    *n = save->how.files;
    for (size_t i = 0; i < *n && st == ST_OK; i++)
        fill_file(&save->info[i], &(*files)[i]);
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
