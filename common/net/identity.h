/* Each rank tells the others at startup where it runs, so that ranks on one host can find
 * out whether they can share memory. */
#ifndef MTPS_NET_IDENTITY_H
#define MTPS_NET_IDENTITY_H

#include "common/net/transport_shared.h"

struct identity {
    char host[256], boot[40];
    uint64_t pid, pid_namespace, secret;
    struct shared_note note; /* the shared memory that holds `secret`, for other ranks to test; capacity 0: none */
    int wake_pipe;           /* the pipe that wakes the rank (wake.h) */
};

/* Fills in the identity of this process. It also writes a number, id->secret, into shared memory, so that other
 * ranks can test whether they can read this one's memory. `trial` must be zeroed, and holds that memory until the
 * caller closes it. */
void identity_make(struct identity *id, struct shared_out *trial);

/* Whether two ranks run in one PID namespace of one booted system, so that process ids mean the same to both. The
 * host name is not enough, since hosts may share one. */
bool identity_same_host(const struct identity *a, const struct identity *b);

/* Whether this process can map the shared memory of another one on the same host. */
bool identity_can_read(const struct identity *id);

#endif
