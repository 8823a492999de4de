/* Lets the rows that a run scores carry their own content vectors in a column, instead of an id to look up in a side
 * table. Each distinct vector gets a key of its own (vector_feature_key() in data/feature/vector_tables.h), under
 * which it is put on the servers. */
#ifndef MTPS_WORKER_VECTORS_BROUGHT_H
#define MTPS_WORKER_VECTORS_BROUGHT_H

#include "worker/client/client.h"
#include "worker/session/session.h"

/* Reads the content vectors that the rows to score carry in a column of the session's files, and adds them to the
 * servers' tables of vectors. */
enum status vectors_put_brought(const struct session *s, struct client *client, struct error *err) MUST_USE;

#endif
