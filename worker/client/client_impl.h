/* Inside of a client: shared by its files. */
#ifndef MTPS_WORKER_CLIENT_CLIENT_IMPL_H
#define MTPS_WORKER_CLIENT_CLIENT_IMPL_H

#include "common/net/link.h"
#include "worker/client/client_pull.h"

/* A request to one server. */
struct server_call {
    struct buffer request, reply; /* reply only when local */
    struct message got;
    struct wire_reader reader; /* of the reply */
    size_t files_saved; /* by the newest save */
};

/* A step from its begin until its answer is done with. */
struct exchange {
    uint64_t step;
    bool in_halves;
    size_t *asked; /* [n_tables] rows */
    struct wire_answer answer;
    /* Copies: answers of several servers side by side, or of several steps. */
    float *dense;        /* [P] */
    float **rows;        /* [n_tables] */
    size_t *rows_floats; /* [n_tables] capacity */
};

struct client {
    struct client_spec spec;
    struct arena arena; /* owns the arrays that do not grow */
    size_t *dim;
    const struct server_port *port; /* local */
    struct transport *net;          /* remote */
    struct link_spec link_spec;
    struct link *links; /* [n_links], one a server */
    struct server_call *calls; /* [n_links] */
    size_t n_links;
    struct link relay;  /* to the server that sends for this host, where one does */
    struct link *route; /* [n_route] of steps: the links, or the relay alone */
    size_t n_route, first_sent;

    struct exchange *exchanges; /* [depth] */
    size_t depth;
    uint64_t n_begun, n_here, n_ended; /* steps sent, answered, and answered to the caller */
    struct exchange *lacks_rows;       /* the step of which only the dense half is here, or NULL */
    uint64_t oldest_dense;             /* see client_retire_dense() */
    struct pulled_run *pulled;         /* [n_links, n_tables] of a read-only pull */
};

/* The three parts of a call. Only the last one reports what the server has refused. */
enum status client_ask(struct client *c, size_t i, struct error *err) MUST_USE;
enum status client_await_reply(struct client *c, size_t i, const char *what, struct error *err) MUST_USE;
enum status client_open_reply(struct client *c, size_t i, struct wire_reader *r, struct error *err) MUST_USE;
/* Sends the request of one server and opens its reply. */
enum status client_call(struct client *c, size_t server, const char *what, struct wire_reader *r,
                        struct error *err) MUST_USE;
/* Sends the requests of all servers and waits for all replies; the first failure is
 * reported after every reply is here. The readers of the calls are then open. */
enum status client_call_all(struct client *c, const char *what, struct error *err) MUST_USE;

#endif
