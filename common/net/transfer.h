/* A transfer moves large arrays between steps: the dense parameters with their optimiser state, or the
 * stale embedding rows. It travels in pieces, because a rank keeps buffers for the largest message of
 * each peer. All peers share one budget of bytes, so these buffers do not grow with the cluster. */
#ifndef MTPS_NET_TRANSFER_H
#define MTPS_NET_TRANSFER_H

#include "common/base/smaller.h"
#include "common/net/transport.h"

enum {
    /* The most bytes of a transfer that are in flight between one rank and all its peers. Half as many are enough to
     * keep a link of 10 Gbit/s busy with a round trip of 3 ms. */
    TRANSFER_BYTES = 8 << 20,
    /* How many pieces of a large array may be in flight to one peer. A rank can buffer two messages of a peer, the
     * one that it reads and the next. So with two pieces a send never blocks on a rank that is itself waiting, which
     * could deadlock. */
    TRANSFER_WINDOW = 2,
    /* The largest piece of an array that is sent to a peer on the same host. There is no network latency to hide
     * there, so pieces are small enough to stay in the processor's cache. */
    TRANSFER_NEAR_BYTES = 256 << 10
};

/* Returns the size of the pieces in which a large array is sent to one of n_peers. `net` is NULL for a peer in this
 * process. */
static inline size_t transfer_piece_bytes(const struct transport *net, int peer, size_t n_peers)
{
    const size_t share = TRANSFER_BYTES / TRANSFER_WINDOW / n_peers;
    return !net || transport_pid(net, peer) ? smaller(share, TRANSFER_NEAR_BYTES) : share;
}

/* Which form of the dense parameters the request WIRE_DENSE_GET asks a server for. */
enum dense_wanted {
    DENSE_RAW,
    DENSE_RAW_AND_STATE,
    /* The weights that scoring uses: their running mean (train.average_weights) if there is one, or else the raw
     * weights. */
    DENSE_SCORING
};

/* Waits until the last message to this peer and channel has left, so that its memory may be overwritten. */
enum status transport_await_sent(struct transport *t, int peer, enum channel ch, struct error *err) MUST_USE;

#endif
