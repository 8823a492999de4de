/* Which ranks are servers and which are workers: a pure function of (hosts,
 * number of servers), so all ranks agree. Rank 0 is always a worker and the
 * leader. Servers are spread over hosts: server i goes to host i mod H, taking
 * the highest free rank there. Servers are numbered in rank order, workers host by
 * host, so that the lanes of a host are neighbours. */
#ifndef MTPS_NET_TOPOLOGY_H
#define MTPS_NET_TOPOLOGY_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/partition.h"
#include "common/base/status.h"

/* A rank that sends step messages to all servers: a worker for itself, or a server for the workers
 * of its host (ps/rank/relay.h). The latter where these are several, and other hosts have servers too. */
struct topology_sender {
    int rank;
    struct range workers;
    bool is_relay;
    size_t server; /* the first one on its host; any where there is none */
};

struct topology {
    int size;
    size_t n_servers, n_workers;
    int *server_rank; /* [n_servers] */
    int *worker_rank; /* [n_workers]; [0] is rank 0 */
    struct topology_sender *senders; /* [n_senders], in the order of their workers */
    size_t n_senders;
    bool is_server;   /* of this rank */
    size_t index;     /* this rank's number among its role */
};

/* host[size]: a number per rank, equal for ranks on one host, numbered in order
 * of first appearance; -1: no server may be there. n_servers = 0 is only allowed with size 1 (one process
 * plays both). ST_USAGE when no worker would remain. */
enum status topology_make(int size, int rank, const int *host, size_t n_servers,
                          struct topology *out, struct error *err) MUST_USE;
/* Servers when nothing is said: one on each host that has two ranks or more, else one for
 * every four hosts. It never changes the model. */
size_t topology_servers(int size, const int *host);
const struct topology_sender *topology_sender_of(const struct topology *t, size_t worker);
void topology_close(struct topology *t);

#endif
