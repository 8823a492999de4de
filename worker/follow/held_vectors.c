/* Updates the servers' vectors (held_vectors.h). The leader remembers which files the servers hold. If files only
 * come or only go, it reads just these. Otherwise, and for a new model, it compares the whole table. */
#include "worker/follow/held_vectors.h"

#include <string.h>

#include "common/base/notice.h"
#include "common/base/text/raw_text.h"
#include "data/prepared/follow/joins/side_trial.h"
#include "worker/client/client_vectors.h"
#include "worker/vectors/fill.h"

#define WHAT "the files of vectors"

/* The files of one side table whose vectors are now on the servers. The paths are those of the job's own copies. The
 * list is empty if it is not known what the servers hold. */
struct held_files {
    struct list_cfg paths;
    struct text_set names; /* the ends of the paths that identify the files' contents (copies_name()) */
    struct arena arena;
};

struct held_vectors {
    bool is_borrowed;
    struct held_files joins[]; /* [n_joins] */
};

static void forget_files(struct held_files *h)
{
    text_set_close(&h->names);
    arena_close(&h->arena);
    *h = (struct held_files){0};
}

static enum status note_files(const struct list_cfg *paths, struct held_files *h, struct error *err)
{
    ARENA_ARRAY(&h->arena, h->paths.v, paths->n);
    for (size_t i = 0; h->paths.v && i < paths->n; i++) {
        h->paths.v[h->paths.n++] = arena_strdup(&h->arena, paths->v[i]);
        if (text_set_add(&h->names, raw_text_of(copies_name(paths->v[i]))) == SET_NONE)
            return mem_error(err, WHAT, paths->n);
    }
    return arena_status(&h->arena, WHAT, err);
}

/* The files of `h` that `other` lacks, in the arena. */
static struct list_cfg own_files(const struct held_files *h, const struct held_files *other, struct arena *arena)
{
    struct list_cfg own = {0};
    ARENA_ARRAY(arena, own.v, h->paths.n + 1);
    for (size_t i = 0; own.v && i < h->paths.n; i++)
        if (text_set_find(&other->names, raw_text_of(copies_name(h->paths.v[i]))) == SET_NONE)
            own.v[own.n++] = h->paths.v[i];
    return own;
}

/* ---- the servers' rows ---- */

/* Returns the model's index of the schema's embedding table t, or SIZE_MAX if this join's side table does not supply
 * its vectors. */
static size_t filled_table(const struct vector_fill *fill, size_t t)
{
    const struct session *s = fill->session;
    return vector_table_join(s->schema, t) == fill->join ? s->tables->deep_table[t] : SIZE_MAX;
}

struct removal {
    const struct vector_fill *fill;
    size_t table;
};

static enum status remove_batch(void *arg, const struct vector_batch *b, struct error *err)
{
    const struct removal *r = arg;
    memset(b->rows, 0, b->n * r->fill->session->tables->dim[r->table] * sizeof *b->rows);
    return client_put_rows(r->fill->client, r->table, (struct wire_keys){b->n, b->keys}, b->rows, err);
}

static enum status remove_vectors(const struct vector_fill *fill, struct error *err)
{
    struct vector_source source = {.schema = fill->session->schema, .files = fill->files};
    for (; source.table < source.schema->n_tables; source.table++) {
        struct removal r = {fill, filled_table(fill, source.table)};
        if (r.table != SIZE_MAX) TRY(vector_read(&source, remove_batch, &r, err));
    }
    return ST_OK;
}

/* Tells whether every table of vectors with `center` already has the mean that is subtracted from its vectors. That
 * mean is computed from the first vectors that are loaded, and never changes. If vectors that are loaded only to
 * publish a version came first, publishing would thus change the training. So they may be loaded only if this gives
 * true. */
static enum status has_all_means(const struct vector_fill *fill, struct arena *arena, bool *out, struct error *err)
{
    static const uint64_t mean_key = VECTOR_MEAN_KEY;
    const struct session *s = fill->session;
    *out = true;
    for (size_t t = 0; t < s->schema->n_tables; t++) {
        const size_t table = filled_table(fill, t);
        struct wire_keys *keys;
        float **rows;
        if (table == SIZE_MAX || !s->schema->tables[t]->center) continue;
        ARENA_ARRAY(arena, keys, s->tables->n);
        if (ARENA_ARRAY(arena, rows, s->tables->n)) ARENA_ARRAY(arena, rows[table], s->tables->dim[table]);
        TRY(arena_status(arena, WHAT, err));
        keys[table] = (struct wire_keys){1, &mean_key};
        TRY(client_pull(fill->client, keys, rows, NULL, err));
        *out &= !vector_is_zero(rows[table], s->tables->dim[table]);
    }
    return ST_OK;
}

/* Updates the servers, which have the vectors of the side table's files `held`, to those of the files `next`. If
 * files have only been added or only been removed, it tries to read just those. Otherwise it loads the whole table,
 * which `whole` describes. It also does so if the removed files cannot be read, since the job may have deleted its
 * copies of them. */
static enum status change_files(const struct vector_fill *whole, const struct held_files *held, struct held_files *next,
                                struct error *err)
{
    const struct list_cfg come = own_files(next, held, &next->arena);
    const struct list_cfg go = own_files(held, next, &next->arena);
    struct vector_counts counts;
    struct join_cfg files = *whole->files;
    struct vector_fill some = *whole;
    TRY(arena_status(&next->arena, WHAT, err));
    if (!come.n && !go.n) return ST_OK;
    files.source.files = come.n ? come : go;
    some.files = &files;
    some.is_whole = false;
    if (held->paths.n && !(come.n && go.n) && !files.replaces && side_trial_has_separate_files(&files)) {
        enum status st = come.n ? vectors_put(&some, &counts, err) : remove_vectors(&some, err);
        if (st == ST_OK || st == ST_PEER) return st;
    }
    return vectors_put(whole, &counts, err);
}

/* Puts the vectors of join j's side table on the servers. `learns` says that they are for training, and not just for
 * publishing.
 *
 * Vectors that seem to come from another encoder model get only a notice. An error would stop the job for good,
 * since the journal records their files, and every restart would load them again. Such files are normally refused
 * when they arrive, unless that is after a hot start, or the vectors change in many small updates. */
static enum status set_join(struct follow_run *f, const struct data_cfg *tables, size_t j, bool learns,
                            struct error *err)
{
    struct held_files *held = &f->vectors->joins[j], next = {0};
    struct error new_encoder = {0};
    const struct vector_fill fill = {.session = f->spec->session,
                                     .client = f->spec->client,
                                     .join = j,
                                     .files = &tables->joins[j],
                                     .is_whole = true,
                                     .new_encoder = &new_encoder};
    bool may_change = true;
    /* If the vectors are only for publishing, and the job has lost its validated copies of the side table's files,
     * nothing is loaded. The paths then name the original files, which may have changed since they were checked. */
    if (!fill.files->source.as_listed && !learns) return ST_OK;
    enum status st = learns ? ST_OK : has_all_means(&fill, &next.arena, &may_change, err);
    if (st == ST_OK && may_change) st = note_files(&fill.files->source.files, &next, err);
    if (st == ST_OK && may_change) st = change_files(&fill, held, &next, err);
    if (*new_encoder.text && learns) notice(NOTICE_PASS_SUSPECT, "%s; %s", new_encoder.text, new_encoder.hint);
    forget_files(held);
    if (st != ST_OK) forget_files(&next);
    *held = next;
    return st;
}

static enum status set_tables(struct follow_run *f, const struct data_cfg *tables, bool learns, struct error *err)
{
    f->vectors->is_borrowed = true;
    for (size_t j = 0; j < tables->n_joins; j++)
        if (vector_tables_use_join(f->spec->session->schema, j)) TRY(set_join(f, tables, j, learns, err));
    return ST_OK;
}

/* ---- occasions ---- */

enum status held_vectors_open(struct follow_run *f, struct error *err)
{
    const size_t n_joins = f->settings->data.n_joins;
    const size_t bytes = sizeof *f->vectors + n_joins * sizeof *f->vectors->joins;
    const struct data_cfg *learnt;
    if (!vector_tables_exist(f->spec->session->schema)) return ST_OK;
    f->vectors = mem_zeroed(1, bytes);
    if (!f->vectors) return mem_error(err, WHAT, bytes);
    if (!f->spec->start_ckpt || f->stage->start.builds_model || !f->run.state.step) return ST_OK;
    TRY(join_state_tables(f->stage->log.joins, NULL, &learnt, err));
    for (size_t j = 0; j < n_joins; j++)
        if (learnt->joins[j].source.as_listed)
            TRY(note_files(&learnt->joins[j].source.files, &f->vectors->joins[j], err));
    return ST_OK;
}

static enum status set_learnt(struct follow_run *f, bool learns, struct error *err)
{
    const struct data_cfg *tables;
    TRY(join_state_tables(f->stage->log.joins, NULL, &tables, err));
    TRY(set_tables(f, tables, learns, err));
    f->vectors->is_borrowed = false;
    return ST_OK;
}

enum status held_vectors_learn(struct follow_run *f, struct error *err)
{
    const struct session *s = f->spec->session;
    if (!vector_tables_exist(s->schema)) return ST_OK;
    return team_agree(s->team, leads(&f->run) ? set_learnt(f, true, err) : ST_OK, err);
}

enum status held_vectors_borrow(struct follow_run *f, const struct data_cfg *tables, struct error *err)
{
    return f->vectors ? set_tables(f, tables, false, err) : ST_OK;
}

enum status held_vectors_take_back(struct follow_run *f, struct error *err)
{
    const struct session *s = f->spec->session;
    const bool is_due = f->vectors && f->vectors->is_borrowed;
    if (!vector_tables_exist(s->schema)) return ST_OK;
    return team_agree(s->team, is_due ? set_learnt(f, false, err) : ST_OK, err);
}

void held_vectors_close(struct follow_run *f)
{
    for (size_t j = 0; f->vectors && j < f->settings->data.n_joins; j++) forget_files(&f->vectors->joins[j]);
    mem_free(f->vectors);
    f->vectors = NULL;
}
