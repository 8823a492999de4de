/* A read-only pull for a caller that copies the embedding rows out of the replies itself.
 *
 * A large pull travels in pieces, one after another. Each piece asks every server for an equal
 * fraction of its keys, so all servers and links work at once. */
#ifndef MTPS_WORKER_CLIENT_CLIENT_PULL_H
#define MTPS_WORKER_CLIENT_CLIENT_PULL_H

#include "common/base/partition.h"
#include "worker/client/client.h"

/* A large request for embedding rows is split into pieces that are sent one after another. This is roughly the most
 * bytes of keys and rows in one piece, over all servers. */
enum { PULL_PIECE_BYTES = 8 << 20 };

/* The embedding rows of one table in one reply. */
struct pulled_run {
    struct range keys; /* which of the table's requested keys these rows belong to */
    const float *rows;
};

struct pulled_piece {
    const struct pulled_run *runs; /* [n_servers, n_tables] */
    size_t n_servers;
};

/* Receives one piece of a pull, which is valid during the call. */
typedef void pulled_take(void *arg, struct pulled_piece piece);

/* Pulls the rows of keys[n_tables], as client_pull() does, and passes each piece to `take`. */
enum status client_pull_pieces(struct client *c, const struct wire_keys *keys, pulled_take *take, void *arg,
                               struct error *err) MUST_USE;

#endif
