/* A relay is a server that merges the step messages of its host's workers, and forwards them to all servers
 * (common/net/topology.h says which servers do).
 *
 *   worker 0 --+  whole messages,              one message a server    +-- server 0
 *   worker 1 --+------------------ relay ------------------------------+-- server 1
 *   worker 2 --+  in shared memory          itself among them          +-- server 2
 *
 * So the dense part crosses the network once per host instead of once per worker, both ways.
 * To its workers the relay is the only server, to the servers it is a worker. It is part of
 * the server's loop and never waits for a message, so no worker waits for another. */
#ifndef MTPS_PS_RANK_RELAY_H
#define MTPS_PS_RANK_RELAY_H

#include "ps/server.h"

struct relay_spec { /* the relay borrows all of it */
    const struct server_spec *server;
    const struct topology *topology;
    struct range workers;
    const size_t *dim;        /* [n_tables] */
    const size_t *boundaries; /* [n_servers + 1] each server's first hash bucket; may change between steps */
    struct transport *net;
    struct threads *threads;
};

struct relay;
enum status relay_create(const struct relay_spec *spec, struct relay **out, struct error *err) MUST_USE;
void relay_destroy(struct relay *r);

/* relay_inboxes() lists the inboxes (message queues) from which the relay awaits a message, and returns their
 * number. */
enum { RELAY_INBOXES = 2 };
size_t relay_inboxes(const struct relay *r, struct inbox out[RELAY_INBOXES]);
/* Receives the message that has arrived in one of the relay's inboxes. Once all workers' messages or all servers'
 * replies of a step are here, forwards them. */
enum status relay_take(struct relay *r, struct inbox from, struct error *err) MUST_USE;

#endif
