/* The leader's requests that change a table of vectors, between steps (ps/put_rows.c). */
#ifndef MTPS_WORKER_CLIENT_CLIENT_VECTORS_H
#define MTPS_WORKER_CLIENT_CLIENT_VECTORS_H

#include "worker/client/client.h"

/* Sets the embedding rows of these keys on the servers to rows[n, dim]. A row of all zeros deletes its key instead. */
enum status client_put_rows(struct client *c, size_t table, struct wire_keys keys, const float *rows,
                            struct error *err) MUST_USE;
/* Removes the rows of all keys but these, and adds their number to *removed. */
enum status client_keep_rows(struct client *c, size_t table, struct wire_keys keys, uint64_t *removed,
                             struct error *err) MUST_USE;

#endif
