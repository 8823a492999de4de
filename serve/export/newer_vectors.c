/* Finds the vectors that have changed in side tables since a checkpoint. The checkpoint's rows are reduced to short
 * summaries (struct vector_sketch), with which the files are then compared. */
#include "serve/export/newer_vectors.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/sets.h"
#include "data/raw/vectors/vector_changes.h"

struct comparing {
    struct vector_source source;
    size_t dim;
    struct key_set keys;            /* the keys of the checkpoint's rows */
    struct vector_sketch *sketches; /* [keys.n] a short summary of each of the checkpoint's vectors */
    size_t max_sketches;
    float *mean;
    struct vector_counts counts;
    struct newer_vectors *out;
};

static enum status sketch_rows(void *arg, const struct ckpt_rows *rows, struct error *err)
{
    struct comparing *c = arg;
    TRY(ARRAY_NEED(c->sketches, c->max_sketches, c->keys.n + rows->n, "vectors", err));
    for (size_t i = 0; i < rows->n; i++) {
        const float *row = rows->weights + i * c->dim;
        const uint32_t at = key_set_add(&c->keys, rows->keys[i]);
        if (at == SET_NONE) return mem_error(err, "ids of vectors", c->keys.n * sizeof *rows->keys);
        c->sketches[at] = vector_sketch_of(row, c->dim);
        if (rows->keys[i] == VECTOR_MEAN_KEY) memcpy(c->mean, row, c->dim * sizeof *row);
    }
    return ST_OK;
}

static enum status keep_row(struct comparing *c, uint64_t key, const float *row, struct error *err)
{
    struct newer_vectors *out = c->out;
    float *copy = NULL;
    TRY(ARRAY_NEED(out->v, out->capacity, out->n + 1, "vectors", err));
    if (!vector_is_zero(row, c->dim)) copy = arena_take(&out->rows, c->dim, sizeof *copy);
    if (copy) memcpy(copy, row, c->dim * sizeof *row);
    out->v[out->n++] = (struct newer_vector){key, copy};
    return arena_status(&out->rows, "vectors", err);
}

static enum status compare_batch(void *arg, const struct vector_batch *b, struct error *err)
{
    static const struct vector_sketch none;
    struct comparing *c = arg;
    for (size_t i = 0; i < b->n; i++) {
        const float *row = b->rows + i * c->dim;
        const uint32_t at = key_set_find(&c->keys, b->keys[i]);
        if (vector_counts_note(&c->counts, at == SET_NONE ? none : c->sketches[at], vector_sketch_of(row, c->dim)))
            TRY(keep_row(c, b->keys[i], row, err));
    }
    return ST_OK;
}

static int order_vectors(const void *a, const void *b)
{
    const struct newer_vector *x = a, *y = b;
    return partition_before(y->key, x->key) - partition_before(x->key, y->key);
}

static enum status compare_files(struct comparing *c, struct error *err)
{
    if (c->source.schema->tables[c->source.table]->center && vector_is_zero(c->mean, c->dim)) {
        TRY(vector_read_mean(c->source, c->mean, err));
        TRY(keep_row(c, VECTOR_MEAN_KEY, c->mean, err));
    }
    TRY(vector_read(&c->source, compare_batch, c, err));
    if (c->out->n) qsort(c->out->v, c->out->n, sizeof *c->out->v, order_vectors);
    return vector_counts_check(&c->counts, &c->source, true, err);
}

static enum status compare_table(const struct export *e, size_t table, struct comparing *c, struct error *err)
{
    if (e->dim[table] != c->dim)
        return error_set(err, ST_MISMATCH, "checkpoint: table %s has dim %zu, but the model expects %zu",
                         e->kinds->name[table], e->dim[table], c->dim);
    c->source.mean = ARENA_ARRAY(&c->out->rows, c->mean, c->dim);
    TRY(arena_status(&c->out->rows, "vectors", err));
    TRY(ckpt_read_rows(e->ckpt, e->table[table], (struct range){0, N_BUCKETS}, sketch_rows, c, err));
    const enum status st = compare_files(c, err);
    if (st != ST_MISMATCH && st != ST_NOINPUT) return st;
    char text[sizeof err->text + 128];
    snprintf(text, sizeof text, "%s; the export keeps the checkpoint's vectors, so new ids have none", err->text);
    if (e->spec->warn) e->spec->warn(NULL, text);
    c->out->n = 0;
    return ST_OK;
}

enum status newer_vectors_read(struct export *e, struct error *err)
{
    const struct erased_ids erased = ckpt_erased_ids(e->ckpt);
    e->newer_vectors = mem_zeroed(e->kinds->n + 1, sizeof *e->newer_vectors);
    if (!e->newer_vectors) return mem_error(err, "tables", e->kinds->n);
    if (e->spec->tables) return ST_OK;
    for (size_t t = 0; t < e->kinds->n; t++) {
        const size_t join = vector_table_join(e->schema, e->kinds->source[t]);
        if (!e->kinds->is_given[t] || join == SIZE_MAX) continue;
        struct comparing c = {.source = {.schema = e->schema,
                                         .table = e->kinds->source[t],
                                         .files = &e->settings->data.joins[join],
                                         .is_erased = erased_lists_id,
                                         .erased = &erased},
                              .dim = e->kinds->dim[t],
                              .out = &e->newer_vectors[t]};
        const enum status st = compare_table(e, t, &c, err);
        key_set_close(&c.keys);
        mem_free(c.sketches);
        TRY(st);
    }
    return ST_OK;
}

void newer_vectors_close(struct export *e)
{
    for (size_t t = 0; e->newer_vectors && t < e->kinds->n; t++) {
        mem_free(e->newer_vectors[t].v);
        arena_close(&e->newer_vectors[t].rows);
    }
    mem_free(e->newer_vectors);
}
