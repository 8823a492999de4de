/* The running mean of a server's dense weights (common/math/running_mean.h). Training never reads it.
 *
 * Each weight has its own count of updates. A *span* is a stretch within a block whose weights share
 * their count, their rate and their optimiser. A step increments only the count of each span's first
 * weight, which halves the cost of updating the mean.
 *
 *   WIRE_MEAN_GET    {first, end} -> {mean, counts}
 *   WIRE_MEAN_PUT    {first, end, mean, counts} -> {}
 *   WIRE_MEAN_LIMIT  {limit} -> {} */
#include <string.h>

#include "common/base/smaller.h"
#include "common/math/running_mean.h"
#include "common/math/tiny.h"
#include "ps/server_impl.h"

/* Whether weights with this rate are frozen. A rate of 0 freezes them too. */
static bool is_frozen(struct rate_now rate, const struct optimizer_cfg *o)
{
    if (rate.kind == RATE_SET) return false;
    return rate.kind == RATE_FROZEN || (rate.kind == RATE_SCALED && rate.x == 0) || o->lr == 0;
}

static const struct optimizer_cfg *optimizer_from(const struct server *s, size_t f, size_t *end)
{
    return server_is_part(s, f, end) ? &s->spec.dense_part.optimizer : &s->spec.dense_optimizer;
}

static void find_spans(struct server *s, struct range floats)
{
    for (size_t f = floats.first, end; f < floats.end; f = end) {
        size_t most;
        optimizer_from(s, f, &most);
        most = smaller(smaller(most, s->n_dense), (f / DENSE_BLOCK + 1) * DENSE_BLOCK);
        for (end = f + 1; end < most && s->mean_counts[end] == s->mean_counts[f]; end++)
            if (s->n_rates && s->rate_of[end] != s->rate_of[f]) break;
        s->mean_spans[f] = (uint16_t)(end - f - 1);
    }
}

static void spread_counts(struct server *s, struct range floats)
{
    for (size_t f = floats.first; f < floats.end; f += 1U + s->mean_spans[f])
        for (size_t i = 1; i <= s->mean_spans[f]; i++) s->mean_counts[f + i] = s->mean_counts[f];
}

void mean_follow_rates(struct server *s)
{
    const struct range all = {0, s->n_dense};
    spread_counts(s, all);
    find_spans(s, all);
}

void mean_restart(struct server *s, struct range floats)
{
    const size_t bytes = (floats.end - floats.first) * sizeof *s->mean;
    memcpy(s->mean + floats.first, s->params + floats.first, bytes);
    memset(s->mean_counts + floats.first, 0, bytes);
    find_spans(s, floats);
}

void mean_update(struct server *s, size_t first, size_t n)
{
    for (size_t f = first, length, unused; f < first + n; f += length) {
        length = 1U + s->mean_spans[f];
        const struct rate_now rate = s->n_rates ? s->rates_now[s->rate_of[f]] : (struct rate_now){RATE_PLAIN, 0};
        if (is_frozen(rate, optimizer_from(s, f, &unused))) continue;
        if (s->mean_counts[f] < RUNNING_MEAN_MOST) s->mean_counts[f]++;
        /* Weights that a schedule sets, such as the bias that opens a gate, are not averaged: their mean is their
         * current value. An average would still include the old bias, and so keep the gate closed after the schedule
         * has opened it. */
        const float limit = rate.kind == RATE_SET ? 1 : s->mean_limit;
        running_mean_add(length, s->mean_counts[f], limit, s->params + f, s->mean + f);
    }
}

static enum status begin_reply(const struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    TRY(wire_close(r, err));
    if (!s->mean) return error_set(err, ST_PEER, "received a request about averaged weights, but this server has none");
    wire_begin_reply(reply, ST_OK, NULL);
    return ST_OK;
}

enum status mean_get(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    const struct range piece = dense_pieces_range(s, r);
    const size_t bytes = (piece.end - piece.first) * sizeof *s->mean;
    TRY(begin_reply(s, r, reply, err));
    spread_counts(s, piece);
    wire_put_bytes(reply, s->mean + piece.first, bytes);
    wire_put_bytes(reply, s->mean_counts + piece.first, bytes);
    return ST_OK;
}

enum status mean_put(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    const struct range piece = dense_pieces_range(s, r);
    const size_t n = piece.end - piece.first;
    const float *mean = wire_get_array(r, n, sizeof *mean);
    const float *counts = wire_get_array(r, n, sizeof *counts);
    TRY(begin_reply(s, r, reply, err));
    tiny_flush_values(n, mean, s->mean + piece.first);
    memcpy(s->mean_counts + piece.first, counts, n * sizeof *counts);
    find_spans(s, piece);
    return ST_OK;
}

enum status mean_set_limit(struct server *s, struct wire_reader *r, struct buffer *reply, struct error *err)
{
    const uint64_t limit = wire_get(r);
    if (!limit) r->bad = true;
    TRY(begin_reply(s, r, reply, err));
    s->mean_limit = (float)smaller(limit, RUNNING_MEAN_MOST);
    return ST_OK;
}
