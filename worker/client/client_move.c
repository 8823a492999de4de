/* The leader's requests that move buckets (hash ranges of keys) of embedding rows between servers. ps/bucket_move.c
 * describes their fields. */
#include <assert.h>

#include "worker/client/client_impl.h"

void client_boundaries(const struct client *c, size_t *out)
{
    out[0] = 0;
    for (size_t i = 0; i < c->n_links; i++) out[i + 1] = c->links[i].buckets.end;
}

void client_set_boundaries(struct client *c, const size_t *boundaries)
{
    assert(boundaries[0] == 0 && boundaries[c->n_links] == N_BUCKETS);
    for (size_t i = 0; i < c->n_links; i++) c->links[i].buckets = (struct range){boundaries[i], boundaries[i + 1]};
}

enum status client_loads(struct client *c, uint64_t *dense, uint64_t buckets[N_BUCKETS], bool *tight, struct error *err)
{
    uint64_t most_held = 0, least_left = UINT64_MAX;
    for (size_t i = 0; i < c->n_links; i++) {
        struct wire_reader r;
        wire_begin(&c->calls[i].request, WIRE_LOADS);
        TRY(client_call(c, i, "the load statistics of a server", &r, err));
        uint64_t held = wire_get(&r), left = wire_get(&r);
        if (held > most_held) most_held = held;
        if (left < least_left) least_left = left;
        dense[i] = wire_get(&r);
        const uint64_t *bytes = wire_get_array(&r, N_BUCKETS, sizeof *bytes);
        TRY(wire_close(&r, err));
        for (size_t b = c->links[i].buckets.first; b < c->links[i].buckets.end; b++) buckets[b] = bytes[b];
    }
    /* Sets *tight if moving embedding rows between servers risks running out of memory: some server has less free
     * memory than twice the bytes that the fullest server holds. */
    *tight = least_left / 2 < most_held;
    return ST_OK;
}

/* Forwards rows from one server to every server that takes over some of its buckets. */
static enum status forward_rows(struct client *c, size_t from, const size_t *boundaries, struct piece rows,
                                struct error *err)
{
    const struct range had = c->links[from].buckets;
    for (size_t i = 0; i < c->n_links; i++) {
        struct wire_reader r;
        if (i == from || boundaries[i] >= had.end || boundaries[i + 1] <= had.first) continue;
        wire_begin(&c->calls[i].request, WIRE_MOVE_IN);
        wire_put_bytes(&c->calls[i].request, rows.data, rows.bytes);
        TRY(client_call(c, i, "confirmation that the rebalanced rows have arrived", &r, err));
    }
    return ST_OK;
}

enum status client_move(struct client *c, const size_t *boundaries, size_t piece_bytes, struct error *err)
{
    struct wire_reader r;
    for (size_t i = 0; i < c->n_links; i++) {
        wire_begin(&c->calls[i].request, WIRE_BOUNDARIES);
        wire_put_bytes(&c->calls[i].request, boundaries, (c->n_links + 1) * sizeof *boundaries);
        TRY(client_call(c, i, "confirmation of the new bucket ranges", &r, err));
    }
    /* Each server is asked for the rows that must leave it, a piece at a time, until its reply is empty. */
    for (size_t i = 0; i < c->n_links;) {
        wire_begin(&c->calls[i].request, WIRE_MOVE_OUT);
        wire_put(&c->calls[i].request, piece_bytes);
        TRY(client_call(c, i, "embedding rows that move to another server", &r, err));
        if (r.at == r.bytes)
            i++;
        else
            TRY(forward_rows(c, i, boundaries, (struct piece){r.data + r.at, r.bytes - r.at}, err));
    }
    client_set_boundaries(c, boundaries);
    return ST_OK;
}
