/* A server in the same process, as a client sees it: ps/ and worker/ never
 * include each other, so the program that holds both hands this table over
 * (server_port() of ps/server.h fills it in). Functions are those of ps/server.h
 * with the same rules. */
#ifndef MTPS_NET_PORT_H
#define MTPS_NET_PORT_H

#include "common/base/threads.h"
#include "common/net/wire.h"

struct server_port {
    void *server; /* borrowed */
    size_t kept_answers; /* as in the server's spec */
    enum status (*accept)(void *server, size_t worker, const struct wire_step *m,
                          struct error *err);
    enum status (*update)(void *server, struct threads *threads, struct error *err);
    enum status (*answer)(void *server, size_t worker, struct wire_answer *out,
                          struct error *err);
    enum status (*control)(void *server, const struct message *request,
                           struct buffer *reply, struct error *err);
    /* Between steps, several threads may call this at the same time. */
    void (*pull)(const void *server, size_t table, size_t n, const uint64_t *keys, float *out);
    const struct lender *lender; /* common/loan/loan.h */
};

#endif
