/* The running mean of a server's dense weights (common/math/running_mean.h). Steps never read it.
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

/* Lowers *end to the first float after f that has another rate. */
static struct rate_now rate_from(const struct server *s, size_t f, size_t *end)
{
    const uint8_t *place = s->rate_of;
    if (memcmp(place + f, place + f + 1, *end - f - 1) != 0)
        for (*end = f + 1; place[*end] == place[f];) ++*end;
    return s->rates_now[place[f]];
}

void mean_update(struct server *s, size_t first, size_t n)
{
    for (size_t f = first, end; f < first + n; f = end) {
        const struct optimizer_cfg *o = server_is_part(s, f, &end)
                                            ? &s->spec.dense_part.optimizer
                                            : &s->spec.dense_optimizer;
        end = smaller(end, first + n);
        const struct rate_now rate =
            s->n_rates ? rate_from(s, f, &end) : (struct rate_now){RATE_PLAIN, 0};
        if (is_frozen(rate, o)) continue;
        /* A gate's bias that a schedule opens is copied: a mean with its closed value would stay closed. */
        running_mean_add(end - f, rate.kind == RATE_SET ? 1 : s->mean_limit,
                         s->params + f, s->mean + f, s->mean_counts + f);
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
