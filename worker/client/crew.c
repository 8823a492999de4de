#include "worker/client/crew.h"

#include <string.h>

enum status crew_gather(const struct crew *c, const void *data, size_t bytes, const char *what,
                        enum status (*take)(void *arg, size_t worker, const struct message *m,
                                            struct error *err),
                        void *arg, struct error *err)
{
    if (c->worker > 0) {
        struct piece piece = {data, bytes};
        TRY(transport_send(c->net, c->topology->worker_rank[0], CHANNEL_WORKERS, &piece, 1, err));
        return transport_flush(c->net, err);
    }
    struct message own = {data, bytes};
    TRY(take(arg, 0, &own, err));
    for (size_t w = 1; w < c->n_workers; w++) {
        struct message m;
        TRY(transport_recv(c->net, c->topology->worker_rank[w], CHANNEL_WORKERS, what, &m, err));
        TRY(take(arg, w, &m, err));
    }
    return ST_OK;
}

enum status crew_tell(const struct crew *c, void *data, size_t bytes, const char *what,
                      struct error *err)
{
    if (c->worker == 0) {
        struct piece piece = {data, bytes};
        for (size_t w = 1; w < c->n_workers; w++)
            TRY(transport_send(c->net, c->topology->worker_rank[w], CHANNEL_WORKERS, &piece, 1, err));
        return c->n_workers > 1 ? transport_flush(c->net, err) : ST_OK;
    }
    struct message m;
    TRY(transport_recv(c->net, c->topology->worker_rank[0], CHANNEL_WORKERS, what, &m, err));
    if (m.bytes != bytes)
        return error_set(err, ST_PEER, "%s: the leader sent %zu bytes, expected %zu", what, m.bytes,
                         bytes);
    memcpy(data, m.data, bytes);
    return ST_OK;
}

/* ---- as a team ---- */

static enum status send_copy(void *link, size_t to, struct text bytes, struct error *err)
{
    const struct crew *c = link;
    const struct piece piece = {bytes.s ? bytes.s : "", bytes.n};
    const struct pieces pieces = {&piece, 1};
    const struct message_writer writer = transport_writer(&pieces);
    return transport_write(c->net, c->topology->worker_rank[to], CHANNEL_WORKERS, &writer, err);
}

static enum status receive(void *link, size_t from, struct text *bytes, struct error *err)
{
    const struct crew *c = link;
    struct message m;
    TRY(transport_recv(c->net, c->topology->worker_rank[from], CHANNEL_WORKERS,
                       "another worker's part of the data", &m, err));
    *bytes = (struct text){(const char *)m.data, m.bytes};
    return ST_OK;
}

static enum status flush(void *link, struct error *err)
{
    const struct crew *c = link;
    return transport_flush(c->net, err);
}

struct team crew_team(const struct crew *c)
{
    return (struct team){c->worker, c->n_workers, send_copy, receive, flush, (void *)(uintptr_t)c};
}
