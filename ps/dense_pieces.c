/* Reads and sets a server's dense parameters, one piece of a transfer at a time
 * (common/net/transfer.h). A piece is a range of whole blocks among this server's floats.
 *
 *   WIRE_DENSE_GET  {first, end, enum dense_wanted} -> {struct wire_dense}
 *   WIRE_DENSE_PUT  {first, end, struct wire_dense} -> {}
 *
 * Pieces come in order, and the last one of a put sets the server's step and its count of updates. A put
 * without optimiser state also restarts the running mean of the weights (mean.c). */
#include "common/math/tiny.h"
#include "common/net/transfer.h"
#include "ps/server_impl.h"

static bool is_block_edge(const struct server *s, uint64_t at)
{
    return at == s->n_dense || (at < s->n_dense && at % DENSE_BLOCK == 0);
}

struct range dense_pieces_range(const struct server *s, struct wire_reader *r)
{
    const uint64_t first = wire_get(r), end = wire_get(r);
    if (first <= end && is_block_edge(s, first) && is_block_edge(s, end)) return (struct range){first, end};
    r->bad = true;
    return (struct range){0, 0};
}

enum status dense_pieces_get(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    const struct range piece = dense_pieces_range(s, r);
    const uint64_t wanted = wire_get(r);
    if (wanted > DENSE_SCORING) r->bad = true;
    TRY(wire_close(r, err));
    const float *weights = wanted == DENSE_SCORING && s->mean ? s->mean : s->params;
    struct wire_dense d = {.step = s->step,
                           .updates = s->updates,
                           .past = s->past,
                           .n = piece.end - piece.first,
                           .n_slots = wanted == DENSE_RAW_AND_STATE ? s->n_slots : 0,
                           .params = weights + piece.first};
    for (size_t i = 0; i < d.n_slots; i++) d.slots[i] = s->slots[i] + piece.first;
    wire_begin_reply(reply, ST_OK, NULL);
    wire_put_dense(reply, &d);
    return ST_OK;
}

static enum status set_decay(struct server *s, struct range piece, const uint8_t *mask, struct error *err)
{
    if (!mask || s->spec.dense_optimizer.weight_decay == 0 || s->spec.only_scores) {
        mem_free(s->decay);
        s->decay = NULL;
        return ST_OK;
    }
    if (!s->decay) s->decay = mem_array(s->n_dense, sizeof *s->decay);
    if (!s->decay) return mem_error(err, "weight decay mask", s->n_dense * sizeof *s->decay);
    for (size_t i = piece.first; i < piece.end; i++) s->decay[i] = mask[i - piece.first] ? 1.0f : 0.0f;
    return ST_OK;
}

/* Finishes setting the dense parameters, after their last piece has arrived. The server now has those of a
 * checkpoint, or the initial ones. */
static void finish_put(struct server *s, const struct wire_dense *d)
{
    s->step = d->step;
    s->updates = d->updates;
    s->past = d->past;
    s->step_known = true;
    server_mark_tables(s);
}

void server_notify_loaded(struct server *s, void (*notify)(void *arg), void *arg)
{
    s->on_loaded = notify;
    s->on_loaded_arg = arg;
}

enum status dense_pieces_put(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    const struct range piece = dense_pieces_range(s, r);
    struct wire_dense d;
    wire_get_dense(r, &d);
    TRY(wire_close(r, err));
    if (d.n != piece.end - piece.first || (d.n_slots && d.n_slots != s->n_slots))
        return error_set(err, ST_PEER,
                         "received %zu dense parameters with %zu optimiser state arrays, "
                         "but this server expects %zu and %zu",
                         d.n, d.n_slots, piece.end - piece.first, s->n_slots);
    TRY(set_decay(s, piece, d.decay, err));
    tiny_flush_values(d.n, d.params, s->params + piece.first);
    for (size_t i = 0; i < d.n_slots; i++) tiny_flush_states(d.n, d.slots[i], s->slots[i] + piece.first);
    if (!d.n_slots) server_fresh_slots(s, piece);
    if (!d.n_slots && s->mean) mean_restart(s, piece);
    if (piece.end == s->n_dense) finish_put(s, &d);
    if (piece.end == s->n_dense && s->on_loaded) s->on_loaded(s->on_loaded_arg);
    wire_begin_reply(reply, ST_OK, NULL);
    return ST_OK;
}
