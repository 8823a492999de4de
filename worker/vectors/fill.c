/* Fills the servers' tables of vectors (fill.h). Each batch of the files is compared with the servers' rows, which
 * are pulled for that. */
#include "worker/vectors/fill.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/log.h"
#include "common/net/key_order.h"
#include "data/feature/schema_index.h"
#include "data/feature/schema_plan.h"
#include "data/raw/raw.h"
#include "worker/client/client_vectors.h"
#include "worker/vectors/brought.h"
#include "worker/vectors/coverage.h"

#define KEEPS_OWN "the trained model scores with its own vectors, so new ids have none"

/* The state of filling one table of vectors on the servers from a side table's files. */
struct filling {
    const struct vector_fill *fill;
    struct vector_source source;
    size_t table, dim; /* the table's index in the model, and its width */
    bool puts, removes_unlisted;
    struct vector_counts counts;
    struct wire_keys *pulls; /* [tables->n] keys to pull from the servers; empty except at index `table` */
    float **pulled;          /* [tables->n] where the pulled rows go */
    float *stored, *mean;
    uint64_t *listed; /* the keys of all ids that the side table's files have had so far */
    size_t n_listed, max_listed;
    struct arena arena;
};

static enum status pull(struct filling *f, struct wire_keys keys, float *rows, struct error *err)
{
    f->pulls[f->table] = keys;
    f->pulled[f->table] = rows;
    return client_pull(f->fill->client, f->pulls, f->pulled, NULL, err);
}

static enum status list_keys(struct filling *f, struct wire_keys keys, struct error *err)
{
    if (!f->removes_unlisted) return ST_OK;
    TRY(ARRAY_NEED(f->listed, f->max_listed, f->n_listed + keys.n, "ids of vectors", err));
    memcpy(f->listed + f->n_listed, keys.keys, keys.n * sizeof *keys.keys);
    f->n_listed += keys.n;
    return ST_OK;
}

/* Finds the mean that is subtracted from a table's vectors. If the servers already have one, it stays, so that
 * adding vectors later changes no existing row. Otherwise it is computed from the files. */
static enum status find_mean(struct filling *f, struct error *err)
{
    const struct wire_keys key = {1, &(const uint64_t){VECTOR_MEAN_KEY}};
    f->source.mean = f->mean;
    TRY(list_keys(f, key, err));
    TRY(pull(f, key, f->mean, err));
    if (!vector_is_zero(f->mean, f->dim)) return ST_OK;
    TRY(vector_read_mean(f->source, f->mean, err));
    return f->puts ? client_put_rows(f->fill->client, f->table, key, f->mean, err) : ST_OK;
}

static enum status take_batch(void *arg, const struct vector_batch *b, struct error *err)
{
    struct filling *f = arg;
    const size_t dim = f->dim;
    struct wire_keys keys = {b->n, b->keys};
    TRY(list_keys(f, keys, err));
    TRY(pull(f, keys, f->stored, err));
    keys.n = 0;
    for (size_t i = 0; i < b->n; i++) {
        const float *row = b->rows + i * dim;
        if (!vector_counts_note(&f->counts, vector_sketch_of(f->stored + i * dim, dim), vector_sketch_of(row, dim)))
            continue;
        memmove(b->rows + keys.n * dim, row, dim * sizeof *row);
        b->keys[keys.n++] = b->keys[i];
    }
    return f->puts ? client_put_rows(f->fill->client, f->table, keys, b->rows, err) : ST_OK;
}

static enum status fill_table(struct filling *f, struct error *err)
{
    const struct session *s = f->fill->session;
    ARENA_ARRAY(&f->arena, f->pulls, s->tables->n);
    ARENA_ARRAY(&f->arena, f->pulled, s->tables->n);
    ARENA_ARRAY(&f->arena, f->mean, f->dim);
    ARENA_WITH(mem_array, &f->arena, f->stored, VECTOR_BATCH_ROWS * f->dim);
    TRY(arena_status(&f->arena, "vectors", err));
    if (s->schema->tables[f->source.table]->center) TRY(find_mean(f, err));
    TRY(vector_read(&f->source, take_batch, f, err));
    struct error *told = f->fill->new_encoder;
    const enum status st = vector_counts_check(&f->counts, &f->source, f->fill->is_whole, told ? told : err);
    if (!told) TRY(st);
    if (!f->removes_unlisted) return ST_OK;
    if (f->n_listed) qsort(f->listed, f->n_listed, sizeof *f->listed, key_order_compare);
    return client_keep_rows(f->fill->client, f->table, (struct wire_keys){f->n_listed, f->listed}, &f->counts.removed,
                            err);
}

static enum status fill_join(const struct vector_fill *fill, bool puts, struct vector_counts *counts, struct error *err)
{
    const struct session *s = fill->session;
    const struct erased_ids *erased = fill->erased;
    if (!erased && s->spec.carried) erased = &s->spec.carried->erased;
    *counts = (struct vector_counts){0};
    for (size_t t = 0; t < s->schema->n_tables; t++) {
        const size_t table = s->tables->deep_table[t];
        if (table == SIZE_MAX || vector_table_join(s->schema, t) != fill->join) continue;
        struct filling f = {.fill = fill,
                            .source = {.schema = s->schema,
                                       .table = t,
                                       .files = fill->files,
                                       .is_erased = erased ? erased_lists_id : NULL,
                                       .erased = erased},
                            .table = table,
                            .dim = s->tables->dim[table],
                            .puts = puts,
                            .removes_unlisted = puts && fill->is_whole && !fill->keeps_unlisted};
        const enum status st = fill_table(&f, err);
        vector_counts_add(counts, &f.counts);
        mem_free(f.listed);
        arena_close(&f.arena);
        TRY(st);
    }
    return ST_OK;
}

enum status vectors_check(const struct vector_fill *fill, struct vector_counts *counts, struct error *err)
{
    return fill_join(fill, false, counts, err);
}

enum status vectors_put(const struct vector_fill *fill, struct vector_counts *counts, struct error *err)
{
    return fill_join(fill, true, counts, err);
}

/* ---- all side tables ---- */

static enum status put_and_log(const struct vector_fill *fill, struct error *err)
{
    struct vector_counts c;
    TRY(vectors_put(fill, &c, err));
    log_line(LOG_INFO, "data",
             "vectors of %s: %llu new, %llu changed, %llu unchanged, %llu removed; %llu ids have none",
             fill->files->source.files.v[0], (unsigned long long)c.added, (unsigned long long)c.changed,
             (unsigned long long)c.same, (unsigned long long)c.removed, (unsigned long long)c.empty);
    return ST_OK;
}

static enum status warn_of_own_column(const struct session *s, const char *name, const struct source_cfg *source,
                                      struct error *err)
{
    const struct settings *settings = s->spec.settings;
    struct raw_columns columns;
    if (!source->files.n) return ST_OK;
    TRY(raw_columns_read(&settings->data, source, &columns, err));
    for (size_t i = 0; i < columns.n; i++)
        if (columns.owner[i] < 0 && vector_tables_use_column(settings, columns.names[i]) &&
            schema_owner(s->schema->plan, columns.names[i]) >= 0)
            log_line(LOG_WARN, "data",
                     "%s has its own column %s, but this command uses the side table's vectors; "
                     "to test with the rows' own, give these files to `mtps eval`",
                     name, columns.names[i]);
    raw_columns_close(&columns);
    return ST_OK;
}

/* Warns of validation or test files with a vector column of their own. All data sets of a session have one schema,
 * which is usually that of the training files. */
static enum status warn_of_test_vectors(const struct session *s, struct error *err)
{
    const struct data_cfg *data = &s->spec.settings->data;
    if (!(s->train || s->valid) || !vector_tables_exist(s->schema)) return ST_OK;
    if (s->valid) TRY(warn_of_own_column(s, "data.valid", &data->valid.source, err));
    return s->eval ? warn_of_own_column(s, "data.eval", &data->eval, err) : ST_OK;
}

enum status vectors_start(const struct session *s, struct client *client, struct error *err)
{
    const struct data_cfg *data = &s->spec.settings->data;
    struct vector_fill fill = {.session = s, .client = client, .is_whole = true};
    for (; fill.join < data->n_joins; fill.join++) {
        fill.files = &data->joins[fill.join];
        if (vector_tables_use_join(s->schema, fill.join)) TRY(put_and_log(&fill, err));
    }
    TRY(warn_of_test_vectors(s, err));
    return vectors_log_coverage(s, client, s->train, err);
}

static enum status add_newer(const struct session *s, struct client *client, struct ckpt *ckpt, struct error *err)
{
    const struct data_cfg *data = &s->spec.settings->data;
    const struct erased_ids erased = ckpt_erased_ids(ckpt);
    struct vector_fill fill = {
        .session = s, .client = client, .is_whole = true, .keeps_unlisted = true, .erased = &erased};
    for (; fill.join < data->n_joins; fill.join++) {
        struct vector_counts c;
        fill.files = &data->joins[fill.join];
        const enum status st = vectors_check(&fill, &c, err);
        if (st == ST_MISMATCH) {
            log_line(LOG_WARN, "data", "%s; " KEEPS_OWN, err->text);
            continue;
        }
        TRY(st);
        if (c.added || c.changed || c.removed) TRY(put_and_log(&fill, err));
    }
    return ST_OK;
}

/* Warns of each configured column of pretrained vectors that cannot be read from a side table. Either the column is
 * gone from all side tables, or the scored files have a column of the same name, which hides it. Returns true if
 * some column is hidden and none is gone. */
static bool warn_of_hidden(const struct schema *schema)
{
    bool some_hidden = false, some_gone = false;
    for (size_t t = 0; t < schema->n_tables; t++) {
        const char *column = schema->tables[t]->vectors.text;
        if (!column || vector_table_join(schema, t) != SIZE_MAX) continue;
        if (name_index_find(&schema->plan->index->known, column) == SIZE_MAX) {
            log_line(LOG_WARN, "data", "no side table has the column %s any more; " KEEPS_OWN, column);
            some_gone = true;
            continue;
        }
        some_hidden = true;
        if (vector_table_is_brought(schema, t)) continue;
        log_line(LOG_WARN, "data",
                 "this run takes the vectors of the column %s only from its side table; "
                 "to score rows that bring their own, export a bundle and score with that",
                 column);
    }
    return some_hidden && !some_gone;
}

static enum status schema_of_training(const struct settings *settings, struct ckpt *ckpt, struct schema **out,
                                      struct error *err)
{
    const struct named_array *names = ckpt_find_state(ckpt, "columns");
    struct raw_columns columns;
    if (!names || names->type != DTYPE_U8) return ST_OK;
    TRY(raw_columns_unpack(names->data, names->rows, &columns, err));
    const enum status st = schema_build(settings, &columns, true, out, err);
    raw_columns_close(&columns);
    return st;
}

enum status vectors_refresh(const struct session *s, struct client *client, struct ckpt *ckpt, struct error *err)
{
    struct session view = *s;
    struct schema *trained = NULL;
    if (warn_of_hidden(s->schema)) TRY(schema_of_training(s->spec.settings, ckpt, &trained, err));
    if (trained && trained->n_tables == s->schema->n_tables) view.schema = trained;
    const enum status st = add_newer(&view, client, ckpt, err);
    schema_destroy(trained);
    TRY(st);
    TRY(warn_of_test_vectors(s, err));
    TRY(vectors_put_brought(s, client, err));
    return vectors_log_coverage(s, client, s->eval, err);
}
