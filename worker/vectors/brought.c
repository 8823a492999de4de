/* Loads the content vectors that the rows to score carry in a column. Prepared rows keep only the vectors' keys, so
 * the leader reads that column once more. */
#include "worker/vectors/brought.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/net/key_order.h"
#include "data/feature/vector_tables.h"
#include "data/raw/raw.h"
#include "worker/client/client_vectors.h"

enum { BATCH_ROWS = 1024 };

struct brought_row {
    uint64_t key; /* must be the first member, for key_order_compare() */
    const float *row;
};

struct bringing {
    const struct session *session;
    struct client *client;
    const struct table_cfg *cfg;
    size_t table; /* the table's index in the model */
    struct key_set seen;
    struct brought_row *pending;
    size_t n_pending;
    uint64_t *keys;
    float *rows, *sorted, *mean;
    struct arena arena;
};

static enum status put_pending(struct bringing *b, struct error *err)
{
    const struct wire_keys keys = {b->n_pending, b->keys};
    const size_t dim = b->cfg->dim;
    qsort(b->pending, keys.n, sizeof *b->pending, key_order_compare);
    for (size_t i = 0; i < keys.n; i++) {
        b->keys[i] = b->pending[i].key;
        memcpy(b->sorted + i * dim, b->pending[i].row, dim * sizeof *b->sorted);
    }
    b->n_pending = 0;
    return client_put_rows(b->client, b->table, keys, b->sorted, err);
}

static enum status add_vector(struct bringing *b, const struct raw_field *field, struct error *err)
{
    const size_t dim = b->cfg->dim, n_before = b->seen.n;
    float *row = b->rows + b->n_pending * dim;
    /* A malformed vector is skipped silently, because it was reported when the rows were prepared. */
    if (vector_of_sent_field(&b->session->spec.settings->data.values, b->cfg, field, row, NULL) != ST_OK ||
        vector_is_missing(row, dim))
        return ST_OK;
    const uint64_t key = vector_feature_key(row, dim);
    if (key_set_add(&b->seen, key) == SET_NONE) return mem_error(err, "keys of vectors", n_before * sizeof key);
    if (b->seen.n == n_before) return ST_OK;
    vector_sent_to_row(b->cfg, b->mean, row);
    b->pending[b->n_pending++] = (struct brought_row){key, row};
    return b->n_pending == BATCH_ROWS ? put_pending(b, err) : ST_OK;
}

static enum status read_source(struct bringing *b, const struct source_cfg *source, struct error *err)
{
    const struct data_cfg *data = &b->session->spec.settings->data;
    const struct list_cfg *missing = NULL;
    const struct raw_row *row;
    struct bad_rows bad;
    struct raw *raw;
    bad_rows_init(&bad, data);
    bad_rows_allow_half(&bad);
    TRY(raw_open(data, source, &b->cfg->vectors.text, &missing, 1, &bad, &raw, err));
    enum status st;
    do {
        st = raw_next(raw, &row, err);
        if (st == ST_OK && row) st = add_vector(b, row->fields, err);
    } while (st == ST_OK && row);
    raw_close(raw);
    return st;
}

static enum status bring(struct bringing *b, struct error *err)
{
    const struct session *s = b->session;
    const struct data_cfg *data = &s->spec.settings->data;
    struct wire_keys *pulls;
    float **pulled;
    ARENA_ARRAY(&b->arena, pulls, s->tables->n);
    ARENA_ARRAY(&b->arena, pulled, s->tables->n);
    ARENA_ARRAY(&b->arena, b->pending, BATCH_ROWS);
    ARENA_ARRAY(&b->arena, b->keys, BATCH_ROWS);
    ARENA_ARRAY(&b->arena, b->mean, b->cfg->dim);
    ARENA_WITH(mem_array, &b->arena, b->rows, BATCH_ROWS * b->cfg->dim);
    ARENA_WITH(mem_array, &b->arena, b->sorted, BATCH_ROWS * b->cfg->dim);
    TRY(arena_status(&b->arena, "vectors", err));
    pulls[b->table] = (struct wire_keys){1, &(const uint64_t){VECTOR_MEAN_KEY}};
    pulled[b->table] = b->mean;
    TRY(client_pull(b->client, pulls, pulled, NULL, err));
    if (s->eval) TRY(read_source(b, s->spec.uses & SESSION_INPUT ? s->spec.input : &data->eval, err));
    if (s->valid) TRY(read_source(b, data->valid.source.files.n ? &data->valid.source : &data->train, err));
    return put_pending(b, err);
}

enum status vectors_put_brought(const struct session *s, struct client *client, struct error *err)
{
    for (size_t t = 0; t < s->schema->n_tables; t++) {
        struct bringing b = {
            .session = s, .client = client, .cfg = s->schema->tables[t], .table = s->tables->deep_table[t]};
        if (b.table == SIZE_MAX || !vector_table_is_brought(s->schema, t)) continue;
        const enum status st = bring(&b, err);
        key_set_close(&b.seen);
        arena_close(&b.arena);
        TRY(st);
    }
    return ST_OK;
}
