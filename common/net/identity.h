/* Where a rank runs, as it tells all others at the start; and what ranks of one host can
 * share. */
#ifndef MTPS_NET_IDENTITY_H
#define MTPS_NET_IDENTITY_H

#include "common/net/transport_shared.h"

struct identity {
    char host[256], boot[40];
    uint64_t pid, pid_namespace, secret;
    struct shared_note note; /* of memory that holds the secret; none: capacity 0 */
    int wake_pipe;           /* wake.h */
};

/* Of this process. trial (zeroed) holds the secret until the caller closes it. */
void identity_make(struct identity *id, struct shared_out *trial);

/* In one process namespace of one running system, where process numbers mean the same.
 * Hosts may share a name. */
bool identity_same_host(const struct identity *a, const struct identity *b);

/* Can this process map memory of that one, which is on the same host? */
bool identity_can_read(const struct identity *id);

#endif
