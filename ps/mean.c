/* The running mean of a server's dense weights (common/math/running_mean.h). Steps never read it.
 *
 * Each weight has its own count of updates. A *span* is a stretch within a block whose weights share
 * their count, their rate and their optimiser. A step counts only at the first weight of each span,
 * which halves its cost.
 *
 *   WIRE_MEAN_GET    {} -> {mean, counts}
 *   WIRE_MEAN_PUT    {mean, counts} -> {}
 *   WIRE_MEAN_LIMIT  {limit} -> {} */
#include <string.h>

#include "common/base/smaller.h"
#include "common/math/running_mean.h"
#include "common/math/tiny.h"
#include "ps/server_impl.h"

/* A rate of 0 freezes a weight too. */
static bool is_frozen(struct rate_now rate, const struct optimizer_cfg *o)
{
    if (rate.kind == RATE_SET) return false;
    return rate.kind == RATE_FROZEN || (rate.kind == RATE_SCALED && rate.x == 0) ||
           o->lr == 0;
}

static const struct optimizer_cfg *optimizer_from(const struct server *s, size_t f,
                                                  size_t *end)
{
    return server_is_part(s, f, end) ? &s->spec.dense_part.optimizer
                                     : &s->spec.dense_optimizer;
}

static void find_spans(struct server *s)
{
    for (size_t f = 0, end; f < s->n_dense; f = end) {
        size_t most;
        optimizer_from(s, f, &most);
        most = smaller(smaller(most, s->n_dense), (f / DENSE_BLOCK + 1) * DENSE_BLOCK);
        for (end = f + 1; end < most && s->mean_counts[end] == s->mean_counts[f]; end++)
            if (s->n_rates && s->rate_of[end] != s->rate_of[f]) break;
        s->mean_spans[f] = (uint16_t)(end - f - 1);
    }
}

static void spread_counts(struct server *s)
{
    for (size_t f = 0; f < s->n_dense; f += 1U + s->mean_spans[f])
        for (size_t i = 1; i <= s->mean_spans[f]; i++)
            s->mean_counts[f + i] = s->mean_counts[f];
}

void mean_follow_rates(struct server *s)
{
    spread_counts(s);
    find_spans(s);
}

void mean_update(struct server *s, size_t first, size_t n)
{
    for (size_t f = first, length, unused; f < first + n; f += length) {
        length = 1U + s->mean_spans[f];
        const struct rate_now rate =
            s->n_rates ? s->rates_now[s->rate_of[f]] : (struct rate_now){RATE_PLAIN, 0};
        if (is_frozen(rate, optimizer_from(s, f, &unused))) continue;
        if (s->mean_counts[f] < RUNNING_MEAN_MOST) s->mean_counts[f]++;
        /* A gate's bias that a schedule opens is copied: a mean with its closed value would stay closed. */
        const float limit = rate.kind == RATE_SET ? 1 : s->mean_limit;
        running_mean_add(length, s->mean_counts[f], limit, s->params + f, s->mean + f);
    }
}

static enum status begin_reply(const struct server *s, struct wire_reader *r,
                               struct buffer *reply, struct error *err)
{
    TRY(wire_close(r, err));
    if (!s->spec.averages)
        return error_set(
            err, ST_PEER,
            "received a request about averaged weights, but this server has none");
    wire_begin_reply(reply, ST_OK, NULL);
    return ST_OK;
}

enum status mean_get(struct server *s, struct wire_reader *r, struct buffer *reply,
                     struct error *err)
{
    TRY(begin_reply(s, r, reply, err));
    spread_counts(s);
    wire_put_bytes(reply, s->mean, s->n_dense * sizeof *s->mean);
    wire_put_bytes(reply, s->mean_counts, s->n_dense * sizeof *s->mean_counts);
    return ST_OK;
}

enum status mean_put(struct server *s, struct wire_reader *r, struct buffer *reply,
                     struct error *err)
{
    const float *mean = wire_get_array(r, s->n_dense, sizeof *mean);
    const float *counts = wire_get_array(r, s->n_dense, sizeof *counts);
    TRY(begin_reply(s, r, reply, err));
    tiny_flush_values(s->n_dense, mean, s->mean);
    memcpy(s->mean_counts, counts, s->n_dense * sizeof *counts);
    find_spans(s);
    return ST_OK;
}

enum status mean_set_limit(struct server *s, struct wire_reader *r, struct buffer *reply,
                           struct error *err)
{
    const uint64_t limit = wire_get(r);
    if (!limit) r->bad = true;
    TRY(begin_reply(s, r, reply, err));
    s->mean_limit = (float)smaller(limit, RUNNING_MEAN_MOST);
    return ST_OK;
}
