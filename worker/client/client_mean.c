#include "worker/client/client_mean.h"

#include <string.h>

#include "worker/client/client_impl.h"
#include "worker/client/client_transfer.h"

enum { N_ARRAYS = 2 }; /* two arrays: the mean, and its counts */

static void write_piece(void *arrays, struct range floats, struct buffer *request)
{
    const float *const *from = arrays;
    for (size_t i = 0; i < N_ARRAYS; i++)
        wire_put_bytes(request, from[i] + floats.first, (floats.end - floats.first) * sizeof(float));
}

enum status client_mean_put(struct client *c, const float *mean, const float *counts, struct error *err)
{
    const float *arrays[N_ARRAYS] = {mean, counts};
    const struct dense_transfer put = {.kind = WIRE_MEAN_PUT,
                                       .weight_bytes = N_ARRAYS * sizeof(float),
                                       .what = "confirmation that the averaged weights are set",
                                       .write = write_piece,
                                       .arg = arrays};
    return client_transfer(c, &put, err);
}

static enum status read_piece(void *arrays, struct range floats, struct wire_reader *reply, UNUSED struct error *err)
{
    float *const *to = arrays;
    const size_t n = floats.end - floats.first;
    for (size_t i = 0; i < N_ARRAYS; i++) {
        const float *values = wire_get_array(reply, n, sizeof *values);
        if (values) memcpy(to[i] + floats.first, values, n * sizeof *values);
    }
    return ST_OK;
}

enum status client_mean_get(struct client *c, float *mean, float *counts, struct error *err)
{
    float *arrays[N_ARRAYS] = {mean, counts};
    const struct dense_transfer get = {.kind = WIRE_MEAN_GET,
                                       .weight_bytes = N_ARRAYS * sizeof(float),
                                       .what = "the averaged weights",
                                       .read = read_piece,
                                       .arg = arrays};
    return client_transfer(c, &get, err);
}

enum status client_mean_limit(struct client *c, uint64_t limit, struct error *err)
{
    for (size_t i = 0; i < c->n_links; i++) {
        wire_begin(&c->calls[i].request, WIRE_MEAN_LIMIT);
        wire_put(&c->calls[i].request, limit);
    }
    return client_call_all(c, "confirmation that the window of the averaged weights is set", err);
}
