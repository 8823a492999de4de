/* Moves embedding rows between servers, in whole buckets (hash ranges of keys). The leader sends the requests below,
 * shown as {request} -> {reply}, between steps, while no message is in flight and no checkpoint is being written
 * (worker/step/rebalance.h):
 *
 *   WIRE_LOADS       {} -> {memory held, memory left, traffic in bytes since the last
 *                    request: of the dense parameters, then of each bucket}
 *   WIRE_BOUNDARIES  {first bucket of each server}; shards take their new ranges
 *   WIRE_MOVE_OUT    {bytes} -> {rows}; removes about so many bytes of rows that belong
 *                    to other servers. An empty reply means that all have left.
 *   WIRE_MOVE_IN     {rows}; adds the rows that belong to this server
 *
 * A row is sent as the index of the *store* that holds it, its usage statistics and its bytes. The first stores are
 * the embedding tables. Then comes one for each table with the ids that wait for admission, and one for each table
 * with its saved copies of rows. A store that a table does not need is NULL. */
#include <assert.h>
#include <string.h>

#include "common/base/os/memory_use.h"
#include "ps/server_impl.h"
#include "ps/table/table_move.h"

static size_t float_bytes(const struct server *s)
{
    return s->spec.bf16 ? sizeof(uint16_t) : sizeof(float);
}

/* Adds the network bytes that a pull of these keys causes to the statistics of their buckets (hash ranges of keys),
 * by which the servers are balanced. Each row's floats count twice, because its gradient is pushed back a step
 * later. */
void bucket_move_count(struct server *s, size_t table, const uint64_t *keys, size_t n)
{
    size_t bytes = WIRE_KEY_BYTES + 2 * s->tables[table].dim * float_bytes(s);
    for (size_t i = 0; i < n; i++) s->move.bucket_bytes[partition_bucket(keys[i])] += bytes;
}

enum status bucket_move_loads(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    TRY(wire_close(r, err));
    wire_begin_reply(reply, ST_OK, NULL);
    wire_put(reply, server_bytes(s));
    wire_put(reply, memory_use_available(""));
    uint64_t messages = (s->stats.steps - s->move.counted_since) * s->n_senders;
    wire_put(reply, 2 * messages * s->n_dense * float_bytes(s));
    wire_put_bytes(reply, s->move.bucket_bytes, sizeof s->move.bucket_bytes);
    memset(s->move.bucket_bytes, 0, sizeof s->move.bucket_bytes);
    s->move.counted_since = s->stats.steps;
    return ST_OK;
}

enum status bucket_move_boundaries(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    size_t n = s->spec.n_servers;
    const size_t *boundaries = wire_get_array(r, n + 1, sizeof *boundaries);
    TRY(wire_close(r, err));
    bool valid = boundaries[0] == 0 && boundaries[n] == N_BUCKETS;
    for (size_t i = 0; i < n; i++) valid = valid && boundaries[i] < boundaries[i + 1];
    if (!valid || s->n_here)
        return error_set(err, ST_PEER,
                         "cannot rebalance the servers: the new bucket ranges are invalid, or a "
                         "step is in progress");
    server_save_stop(s); /* if a checkpoint failed to start at another server, this one may still be saving */
    memcpy(s->boundaries, boundaries, (n + 1) * sizeof *boundaries);
    s->buckets = (struct range){boundaries[s->spec.index], boundaries[s->spec.index + 1]};
    for (size_t i = 0; i < s->spec.n_shards; i++) {
        struct shard *h = &s->shards[i];
        h->buckets = server_shard_buckets(s, i);
        for (size_t k = 0; k < STORES_PER_TABLE * s->spec.n_tables; k++)
            if (h->tables[k]) TRY(table_widen(h->tables[k], h->buckets, err));
    }
    s->move.source = 0;
    s->move.cursor = SIZE_MAX;
    wire_begin_reply(reply, ST_OK, NULL);
    return ST_OK;
}

static bool is_own(const struct server *s, const struct row *row)
{
    return range_has(s->buckets, partition_bucket(row->key));
}

static enum status adopt(struct server *s, size_t store, const struct row *row, struct row_usage usage,
                         struct error *err)
{
    assert(is_own(s, row));
    struct shard *h = s->shards;
    while (!range_has(h->buckets, partition_bucket(row->key))) h++;
    return table_adopt(h->tables[store], row, usage, h->weights, err);
}

/* Moves one embedding row to another shard, or into the reply if another server takes it. At the end of a table,
 * advances to the next. */
static enum status move_next(struct server *s, struct buffer *reply, struct error *err)
{
    struct bucket_move *m = &s->move;
    size_t store = m->source / s->spec.n_shards;
    const struct shard *h = &s->shards[m->source % s->spec.n_shards];
    struct table *t = h->tables[store];
    if (t && m->cursor == SIZE_MAX) m->cursor = table_rows(t);
    const struct row *row = t ? table_next_outside(t, h->buckets, &m->cursor) : NULL;
    if (!row) {
        m->source++;
        m->cursor = SIZE_MAX;
        return ST_OK;
    }
    const struct row_usage usage = table_usage(t, row);
    if (is_own(s, row)) {
        TRY(adopt(s, store, row, usage, err));
    } else {
        wire_put(reply, store);
        wire_put_bytes(reply, &usage, sizeof usage);
        wire_put_bytes(reply, row, table_stride(t));
    }
    return table_remove(t, row->key, err);
}

enum status bucket_move_out(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    uint64_t bytes = wire_get(r), end = STORES_PER_TABLE * s->spec.n_tables * s->spec.n_shards;
    TRY(wire_close(r, err));
    wire_begin_reply(reply, ST_OK, NULL);
    size_t head = reply->n;
    while (s->move.source < end && !reply->failed && reply->n <= head + bytes) TRY(move_next(s, reply, err));
    return ST_OK;
}

enum status bucket_move_in(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    while (r->at < r->bytes && !r->bad) {
        uint64_t store = wire_get(r);
        const struct table *t = store < STORES_PER_TABLE * s->spec.n_tables ? s->shards->tables[store] : NULL;
        if (!t)
            return error_set(err, ST_PEER,
                             "rebalancing the servers: received an embedding row of an "
                             "unknown table");
        const struct row_usage *usage = wire_get_array(r, 1, sizeof *usage);
        const struct row *row = wire_get_array(r, 1, table_stride(t));
        if (row && is_own(s, row)) TRY(adopt(s, store, row, *usage, err));
    }
    wire_begin_reply(reply, ST_OK, NULL);
    return wire_close(r, err);
}
