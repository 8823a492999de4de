/* Handles WIRE_PUT_ROWS, the request that replaces rows of a table of vectors between steps. It has two forms, and
 * the reply to both is the number of rows removed:
 *
 *   {table, n, keys, 1, weights}   sets the rows of the n keys. Weights that are all zero remove a row.
 *   {table, n, keys, 0}            removes the rows of all other keys.
 *
 * A row that is set counts as updated in the coming step, so that incremental checkpoints and published versions
 * include it. */
#include <stdlib.h>
#include <string.h>

#include "common/net/key_order.h"
#include "ps/server_impl.h"

struct putting {
    struct server *server;
    size_t table;
    struct wire_keys keys;
    /* [keys.n, dim] the vector to store for each key. If it is NULL, the request instead removes the rows of all
     * keys that are not listed. */
    const float *weights;
};

static enum status put_row(const struct putting *p, struct shard *h, size_t i, uint64_t *removed, struct error *err)
{
    const struct server *s = p->server;
    struct table *table = h->tables[p->table];
    const size_t dim = table_dim(table);
    const float *weights = p->weights + i * dim;
    size_t zeros = 0;
    while (zeros < dim && weights[zeros] == 0) zeros++;
    *removed += zeros == dim;
    if (zeros == dim) return table_remove(table, p->keys.keys[i], err);
    struct row *r;
    TRY(table_insert(table, p->keys.keys[i], weights, &r, err));
    float *w = memcpy(table_change(table, r, h->weights, NULL), weights, dim * sizeof *w);
    TRY(table_set_usage(table, r, (struct row_usage){.last_step = s->past.steps + s->step}, err));
    table_changed(table, r, w);
    h->changed_bytes += server_row_bytes(&s->tables[p->table], dim);
    return ST_OK;
}

static enum status put_rows(const struct putting *p, struct shard *h, uint64_t *removed, struct error *err)
{
    const size_t end = partition_lower(p->keys.keys, p->keys.n, h->buckets.end);
    for (size_t i = partition_lower(p->keys.keys, p->keys.n, h->buckets.first); i < end; i++)
        TRY(put_row(p, h, i, removed, err));
    return ST_OK;
}

static enum status remove_others(const struct putting *p, struct shard *h, uint64_t *removed, struct error *err)
{
    uint64_t *keys;
    size_t n;
    enum status st = ST_OK;
    TRY(table_list_keys(h->tables[p->table], &keys, &n, err));
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        if (p->keys.n && bsearch(&keys[i], p->keys.keys, p->keys.n, sizeof *keys, key_order_compare)) continue;
        st = table_remove(h->tables[p->table], keys[i], err);
        ++*removed;
    }
    mem_free(keys);
    table_release_spare(h->tables[p->table]);
    return st;
}

enum status put_rows_answer(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    struct putting p = {.server = s, .table = wire_get(r)};
    if (p.table >= s->spec.n_tables || !s->tables[p.table].is_given)
        return error_set(err, ST_PEER, "received vectors for a table that does not hold vectors");
    p.keys.n = wire_get(r);
    p.keys.keys = wire_get_array(r, p.keys.n, sizeof *p.keys.keys);
    const bool has_weights = wire_get(r);
    if (has_weights) p.weights = wire_get_array(r, p.keys.n, s->tables[p.table].dim * sizeof *p.weights);
    TRY(wire_close(r, err));
    TRY(key_order_check(p.keys.keys, p.keys.n, err));
    uint64_t removed = 0;
    for (struct shard *h = s->shards; h < s->shards + s->spec.n_shards; h++)
        TRY((has_weights ? put_rows : remove_others)(&p, h, &removed, err));
    wire_begin_reply(reply, ST_OK, NULL);
    wire_put(reply, removed);
    return ST_OK;
}
