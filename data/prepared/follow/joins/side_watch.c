/* A changed table is copied first, and then the copy is read on trial. */
#include "data/prepared/follow/joins/side_watch.h"

#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/notice.h"
#include "common/remote/remote.h"
#include "data/feature/feature.h"
#include "data/feature/schema_plan.h"
#include "data/prepared/follow/joins/copies.h"
#include "data/raw/io/source_hash.h"
#include "data/raw/join/raw_join.h"
#include "data/raw/listing/listing.h"

enum { ALWAYS_TOLERATED = 10 /* bad rows, if the limit is a share */ };
static const double LEAST_KEPT = 0.9; /* of its rows; a table with fewer may be cut off */

static const struct join_cfg *join_of(const struct side_watch *w)
{
    return &w->settings->data.joins[w->join];
}

/* ---- the files ---- */

struct side_files {
    struct found_files found;
    const char **v; /* [n] their paths */
    size_t n;
    uint64_t state;   /* a hash of their names, sizes and times */
    double age;       /* seconds since one has changed */
    bool written;     /* a process has one open for writing */
    bool open_line;   /* one ends within a line */
    bool folder_done; /* their folder has a done file that was written after them */
    bool marked_done; /* each has a done file that has also arrived after it */
};

/* That is NAME.done. */
static bool has_own_done_file(const struct found_file *f)
{
    char path[PATH_MAX + 8];
    struct storage_info done;
    snprintf(path, sizeof path, "%s.done", f->path);
    return !storage_stat(path, &done) && done.state.modified_ns >= f->state.modified_ns;
}

/* An idle job looks again and again, so it spares a store, and does not wait for one. */
static enum status find_files(const struct side_watch *w, struct found_files *out,
                              struct error *err)
{
    static const double IDLE_REUSED_SECONDS = 5, IDLE_PATIENCE_SECONDS = 2;
    const struct remote_patience outer = remote_set_patience(
        (struct remote_patience){.seconds = w->is_idle ? IDLE_PATIENCE_SECONDS : 0});
    enum status st = listing_find(&join_of(w)->source, &w->settings->follow.done_files,
                                  w->is_idle ? IDLE_REUSED_SECONDS : 0, out, err);
    remote_set_patience(outer);
    return st;
}

static enum status list_files(const struct side_watch *w, struct side_files *f,
                              struct error *err)
{
    struct source_hash h = {0};
    found_files_close(&f->found);
    *f = (struct side_files){.age = INFINITY, .marked_done = true, .folder_done = true};
    TRY(find_files(w, &f->found, err));
    ARENA_ARRAY(&f->found.arena, f->v, f->found.n);
    TRY(arena_status(&f->found.arena, "side table", err));
    for (const struct found_file *e = f->found.v; f->n < f->found.n; e++) {
        const struct source_guard *g = &e->state;
        f->v[f->n++] = e->path;
        source_hash_text(&h, e->path);
        source_hash_add(&h, &g->bytes, sizeof g->bytes);
        source_hash_add(&h, &g->modified_ns, sizeof g->modified_ns);
        source_hash_add(&h, &g->changed_ns, sizeof g->changed_ns);
        f->age = fmin(f->age, storage_least_age(e->path, g->changed_ns));
        f->folder_done &= e->done.exists && e->done.modified_ns >= g->modified_ns;
        f->marked_done &= done_file_covers(&e->done, g) || has_own_done_file(e);
    }
    f->state = h.a >> 1; /* JSON has signed numbers */
    return ST_OK;
}

static void look_inside(struct side_files *f)
{
    for (size_t i = 0; i < f->n; i++) {
        const struct file_progress p = storage_progress(f->v[i]);
        f->written |= p.has_writer;
        f->open_line |= p.ends_within_line;
    }
}

/* The files' own times say nothing if they lie ahead of this host's clock. The files are at least
 * as old as the watch's first sight of them. */
static double age_of(struct side_watch *w, const struct side_files *f)
{
    if (f->state != w->awaited) w->awaited_since = clock_seconds();
    w->awaited = f->state;
    return fmax(f->age, clock_seconds() - w->awaited_since);
}

/* Sets *settled if the files, as they are listed afterwards, are no longer being written. */
static enum status await_files(struct side_watch *w, struct side_files *f, bool *settled,
                               struct error *err)
{
    const struct follow_cfg *cfg = &w->settings->follow;
    uint64_t state = f->state;
    double left = f->marked_done || cfg->complete == COMPLETE_RENAME
                      ? 0
                      : cfg->settle_s - age_of(w, f);
    look_inside(f);
    *settled = !f->written;
    if (!*settled || left <= 0) return ST_OK;
    if (w->unsettled) { /* it is being written, and must not hold up one delivery after another */
        *settled = false;
        return ST_OK;
    }
    usleep((useconds_t)(1e6 * fmin(left, 5)));
    TRY(list_files(w, f, err));
    look_inside(f);
    *settled = f->state == state && !f->written && left <= 5;
    return ST_OK;
}

/* ---- reading on trial ---- */

struct trial {
    const struct schema *schema;
    struct join_cfg cfg;
    int join;
    const char **names; /* [n] the table's columns that are read */
    const struct list_cfg **missing;
    size_t *column, n; /* their indices in the schema */
    struct text *texts;
    struct raw_field *cells, *fields; /* of the table, and of the schema */
    float *numbers;
    struct feature_scratch *scratch;
    struct feature_keys keys;
    struct raw_join *table;
    struct bad_rows bad;
    struct arena arena;
};

static enum status list_columns(struct trial *t, struct error *err)
{
    const struct schema_plan *p = t->schema->plan;
    ARENA_ARRAY(&t->arena, t->names, p->n_columns);
    ARENA_ARRAY(&t->arena, t->missing, p->n_columns);
    ARENA_ARRAY(&t->arena, t->column, p->n_columns);
    ARENA_ARRAY(&t->arena, t->texts, p->n_columns);
    ARENA_ARRAY(&t->arena, t->cells, p->n_columns);
    ARENA_ARRAY(&t->arena, t->fields, p->n_columns);
    ARENA_ARRAY(&t->arena, t->numbers, p->n_number + 1);
    TRY(arena_status(&t->arena, "side table", err));
    for (size_t c = 0; c < p->n_columns; c++) {
        if (p->columns[c].owner != t->join) continue;
        t->names[t->n] = p->columns[c].name;
        t->missing[t->n] = p->columns[c].missing;
        t->cells[t->n].v = &t->texts[t->n];
        t->column[t->n++] = c;
    }
    return feature_scratch_create(t->schema, &t->scratch, err);
}

static bool reads_table(const struct trial *t, const struct feature_plan *f)
{
    if (f->from != FROM_EXPR) return f->owner == t->join;
    for (size_t i = 0; i < f->expr.n; i++)
        if (t->schema->plan->columns[f->expr.inputs[i]].owner == t->join) return true;
    return f->owner == t->join;
}

/* Computes the features that read this table, with all other columns missing. */
static enum status try_row(struct trial *t, uint32_t row, struct error *err)
{
    const struct schema *s = t->schema;
    uint64_t key;
    bool present;
    raw_join_get(t->table, row, t->texts, t->cells);
    for (size_t i = 0; i < t->n; i++) t->fields[t->column[i]] = t->cells[i];
    for (size_t f = 0; f < s->n_features; f++) {
        enum feature_store store = s->plan->features[f].store;
        if (!reads_table(t, &s->plan->features[f])) continue;
        if (store == STORE_SINGLE)
            TRY(feature_id(s, f, t->fields, t->scratch, &key, err));
        if (store == STORE_MULTI)
            TRY(feature_ids(s, f, t->fields, t->scratch, &t->keys, err));
        if (store == STORE_ONE_HOT)
            TRY(feature_level(s, f, t->fields, t->scratch, &key, &present, err));
        if (store == STORE_NUMBER)
            TRY(feature_numbers(s, f, t->fields, t->scratch, t->numbers, err));
    }
    return ST_OK;
}

enum status side_watch_check_rows(const struct data_cfg *data, struct bad_rows *bad,
                                  uint64_t n_good, struct error *err)
{
    bool tolerant = data->bad_rows_is_share && data->bad_rows_max > 0;
    bad->n_good = n_good;
    bad->max = data->bad_rows_max;
    bad->max_is_share = data->bad_rows_is_share;
    if (tolerant && bad->n_bad <= ALWAYS_TOLERATED && bad->n_bad <= n_good) return ST_OK;
    return bad_rows_check(bad, true, err);
}

static double latest_time(const struct side_table *table)
{
    double latest = 0;
    for (size_t i = 0; side_table_is_dated(table) && i < table->n_rows; i++)
        latest = fmax(latest, table->times[i]);
    return latest;
}

/* Sets the `rows` and `latest` of the version. */
static enum status try_table(struct trial *t, const struct data_cfg *data,
                             struct side_version *v, struct error *err)
{
    uint64_t used = 0;
    if (t->schema) TRY(list_columns(t, err));
    const struct raw_join_spec spec = {&t->cfg, t->names,          t->missing,
                                       t->n,    data->join_memory, &used};
    TRY(raw_join_create(&spec, &t->bad, &t->table, err));
    uint64_t n_good = v->rows = raw_join_rows(t->table);
    v->latest = latest_time(raw_join_table(t->table));
    if (t->n)
        for (uint32_t row = 0; row < v->rows; row++) {
            struct error why;
            uint64_t line;
            enum status st = try_row(t, row, &why);
            if (st == ST_OK) continue;
            if (st != ST_DATA) return error_set(err, st, "%s", why.text);
            const char *file = raw_join_place(t->table, row, &line);
            bad_rows_add(&t->bad, file, line, 0, why.text, (struct text){0});
            n_good--;
        }
    return side_watch_check_rows(data, &t->bad, n_good, err);
}

static enum status read_copy(const struct side_watch *w, const struct schema *schema,
                             struct side_version *v, struct error *err)
{
    const struct copy copy = COPY_OF(v);
    struct trial t = {
        .schema = schema, .cfg = *join_of(w), .join = (int)w->join, .bad.max = INFINITY};
    t.cfg.kept = NULL;
    t.cfg.source.as_listed = true;
    t.cfg.source.files.n = 0;
    copies_list(w->folder, copy, &t.arena, &t.cfg.source.files);
    enum status st = arena_status(&t.arena, "side table", err);
    if (st == ST_OK) st = try_table(&t, &w->settings->data, v, err);
    if (st != ST_OK) copies_name_originals(w->folder, copy, err);
    raw_join_destroy(t.table);
    feature_scratch_destroy(t.scratch);
    mem_free(t.keys.v);
    arena_close(&t.arena);
    return st;
}

/* ---- versions ---- */

/* Refuses a new version of a side table that looks half written beside the current one. The first
 * version is believed, and so is one that its own done file vouches for. */
static enum status check_whole(const struct side_files *f,
                               const struct side_version *current,
                               const struct side_version *next, struct error *err)
{
    uint64_t before = current ? current->rows : 0, rows = next->rows;
    if (!current || f->marked_done) return ST_OK;
    if (!f->folder_done && current->folder_done)
        return error_set(err, ST_DATA, "its folder has no new done file yet");
    bool has_fewer_files = f->n < current->files.n;
    if (f->folder_done && has_fewer_files && rows < before)
        return error_set(
            err, ST_DATA,
            "it has fewer files and rows than before, so its done file may have come too "
            "early; if the table is complete, touch the done file");
    if ((double)rows < LEAST_KEPT * (double)before)
        return error_set(err, ST_DATA,
                         "it has %" PRIu64 " rows instead of %" PRIu64 " and may be cut "
                         "off; if it is whole, create %s.done",
                         rows, before, f->v[0]);
    /* A dated table that is cut off may lose too few rows for the check above, but they are usually its
     * newest. */
    if (next->latest < current->latest)
        return error_set(err, ST_DATA,
                         "it has lost its newest rows and may be cut off; if it is "
                         "whole, create %s.done",
                         f->v[0]);
    if (f->open_line && !current->open_line)
        return error_set(
            err, ST_DATA,
            "it ends within a line and may be cut off; if it is whole, create %s.done",
            f->v[0]);
    return ST_OK;
}

/* The files are copied first and the copy is checked, so they cannot change after the check.
 * Contents that the current version has already need no check. */
static enum status make_version(struct side_watch *w, const struct schema *schema,
                                const struct side_files *f,
                                const struct side_version *current,
                                struct side_version **version, struct error *err)
{
    char hash[COPY_HASH_TEXT];
    struct side_version made = {.hash = hash,
                                .files = {f->v, f->n},
                                .state = f->state,
                                .rows = current ? current->rows : 0,
                                .latest = current ? current->latest : 0,
                                .open_line = f->open_line,
                                .folder_done = f->folder_done};
    w->n_copies++;
    TRY(copies_make(w->folder, made.files, hash, err));
    if (!current || strcmp(hash, current->hash) != 0) {
        TRY(read_copy(w, schema, &made, err));
        TRY(check_whole(f, current, &made, err));
        if (current)
            log_line(LOG_INFO, "follow",
                     "side table %s has changed, and has %" PRIu64 " rows",
                     join_of(w)->source.files.v[0], made.rows);
    }
    *version = codec_clone(&SIDE_VERSION_CODEC, &made);
    return *version ? ST_OK : mem_error(err, "a journal record", sizeof made);
}

/* A done file changes the verdict on the same contents. */
static uint64_t verdict_state(const struct side_files *f)
{
    return hash_pair(f->state, 2 * f->marked_done + f->folder_done);
}

static void end_refusal(struct side_watch *w)
{
    if (atomic_exchange(w->reported, 0)) notice_end(NOTICE_SIDE_TABLE_REFUSED);
    w->refused = 0;
}

/* Every new reason gets a warning, also while another table or state is refused. */
static void refuse(struct side_watch *w, uint64_t state, const char *why,
                   bool has_version)
{
    bool has_begun = notice_count(NOTICE_SIDE_TABLE_REFUSED).since > 0;
    if (atomic_exchange(w->reported, state) != state)
        (has_begun ? notice : notice_begin)(
            NOTICE_SIDE_TABLE_REFUSED, "side table %s is not used: %s; %s",
            join_of(w)->source.files.v[0], why,
            has_version ? "its previous version stays in use" : "the job waits for it");
    w->refused = state;
}

static enum status check(struct side_watch *w, const struct schema *schema,
                         const struct side_version *current, struct side_files *f,
                         struct side_version **version, struct error *err)
{
    bool settled;
    TRY(list_files(w, f, err));
    if (current && (f->state == current->state || f->state == w->seen)) {
        end_refusal(w);
        return ST_OK;
    }
    if (verdict_state(f) == w->refused && !w->retries) return ST_OK;
    TRY(await_files(w, f, &settled, err));
    w->unsettled = !settled;
    return settled ? make_version(w, schema, f, current, version, err) : ST_OK;
}

enum status side_watch_check(struct side_watch *w, const struct schema *schema,
                             const struct side_version *current,
                             struct side_version **version, struct error *err)
{
    struct side_files f = {0};
    struct error why;
    *version = NULL;
    enum status st = check(w, schema, current, &f, version, &why);
    uint64_t state = verdict_state(&f);
    found_files_close(&f.found);
    if (st == ST_OK && *version) end_refusal(w);
    if (st == ST_OK) return ST_OK;
    mem_free(*version);
    *version = NULL;
    if (!current && (st == ST_NOMEM || st == ST_USAGE)) {
        if (err) *err = why;
        return st;
    }
    refuse(w, state, why.text, current != NULL);
    w->retries = st != ST_DATA && st != ST_USAGE;
    return ST_OK;
}
