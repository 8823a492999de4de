#include "worker/client/client_mean.h"

#include <string.h>

#include "worker/client/client_impl.h"

enum status client_mean_put(struct client *c, const float *mean, const float *counts,
                            struct error *err)
{
    for (size_t i = 0; i < c->n_links; i++) {
        const struct range own = c->links[i].dense;
        struct buffer *request = &c->calls[i].request;
        wire_begin(request, WIRE_MEAN_PUT);
        wire_put_bytes(request, mean + own.first, (own.end - own.first) * sizeof *mean);
        wire_put_bytes(request, counts + own.first,
                       (own.end - own.first) * sizeof *counts);
    }
    return client_call_all(c, "confirmation that the averaged weights are set", err);
}

enum status client_mean_get(struct client *c, float *mean, float *counts,
                            struct error *err)
{
    for (size_t i = 0; i < c->n_links; i++)
        wire_begin(&c->calls[i].request, WIRE_MEAN_GET);
    TRY(client_call_all(c, "the averaged weights", err));
    for (size_t i = 0; i < c->n_links; i++) {
        const size_t first = c->links[i].dense.first, n = c->links[i].dense.end - first;
        struct wire_reader *r = &c->calls[i].reader;
        const float *own_mean = wire_get_array(r, n, sizeof *mean);
        const float *own_counts = wire_get_array(r, n, sizeof *counts);
        TRY(wire_close(r, err));
        memcpy(mean + first, own_mean, n * sizeof *mean);
        if (counts) memcpy(counts + first, own_counts, n * sizeof *counts);
    }
    return ST_OK;
}

enum status client_mean_limit(struct client *c, uint64_t limit, struct error *err)
{
    for (size_t i = 0; i < c->n_links; i++) {
        wire_begin(&c->calls[i].request, WIRE_MEAN_LIMIT);
        wire_put(&c->calls[i].request, limit);
    }
    return client_call_all(
        c, "confirmation that the window of the averaged weights is set", err);
}
