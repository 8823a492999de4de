/* The requests of client_vectors.h. Both are a WIRE_PUT_ROWS, with or without weights. */
#include "worker/client/client_vectors.h"

#include "worker/client/client_impl.h"

static enum status request_put(struct client *c, size_t table, struct wire_keys keys, const float *rows,
                               uint64_t *removed, struct error *err)
{
    for (size_t i = 0; i < c->n_links; i++) {
        const struct wire_keys own = link_slice_keys(&c->links[i], &keys);
        struct buffer *request = &c->calls[i].request;
        wire_begin(request, WIRE_PUT_ROWS);
        wire_put(request, table);
        wire_put(request, own.n);
        wire_put_bytes(request, own.keys, own.n * sizeof *own.keys);
        wire_put(request, rows != NULL);
        if (!rows) continue;
        wire_put_bytes(request, rows, own.n * c->dim[table] * sizeof *rows);
        rows += own.n * c->dim[table];
    }
    TRY(client_call_all(c, "confirmation that the vectors are set", err));
    for (size_t i = 0; i < c->n_links; i++) {
        *removed += wire_get(&c->calls[i].reader);
        TRY(wire_close(&c->calls[i].reader, err));
    }
    return ST_OK;
}

enum status client_put_rows(struct client *c, size_t table, struct wire_keys keys, const float *rows, struct error *err)
{
    uint64_t removed = 0;
    return keys.n ? request_put(c, table, keys, rows, &removed, err) : ST_OK;
}

enum status client_keep_rows(struct client *c, size_t table, struct wire_keys keys, uint64_t *removed,
                             struct error *err)
{
    return request_put(c, table, keys, NULL, removed, err);
}
