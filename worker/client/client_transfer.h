/* Reads or writes all dense parameters at the servers, with one request for each piece of them
 * (common/net/transfer.h). Each request begins with the piece's range within that server's part of the parameters. A
 * server gets its pieces in order. */
#ifndef MTPS_WORKER_CLIENT_CLIENT_TRANSFER_H
#define MTPS_WORKER_CLIENT_CLIENT_TRANSFER_H

#include "common/base/partition.h"
#include "worker/client/client.h"

/* A request for all dense parameters. `write` and `read` get a piece's range in the whole dense vector. Either may
 * be NULL. */
struct dense_transfer {
    enum wire_kind kind;
    /* How many bytes are sent or received for each dense parameter. */
    size_t weight_bytes;
    /* What the client waits for, as errors name it. */
    const char *what;
    void (*write)(void *arg, struct range floats, struct buffer *request);
    enum status (*read)(void *arg, struct range floats, struct wire_reader *reply, struct error *err);
    void *arg;
};

/* Sends the request to all servers, piece by piece. If a piece fails, no more are sent, and the replies in flight
 * are dropped. The client can then make other requests, unless it has lost a server. */
enum status client_transfer(struct client *c, const struct dense_transfer *what, struct error *err) MUST_USE;

#endif
