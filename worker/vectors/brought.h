/* When a run scores rows, a row may have an item's content vector in one of its columns, instead of an id by which
 * the vector is looked up. This module loads such vectors into the servers' tables of vectors. Each distinct vector
 * is stored under a key of its own (vector_feature_key() in data/feature/vector_tables.h). */
#ifndef MTPS_WORKER_VECTORS_BROUGHT_H
#define MTPS_WORKER_VECTORS_BROUGHT_H

#include "worker/client/client.h"
#include "worker/session/session.h"

/* Reads the content vectors that the rows to score carry in a column of the session's files, and adds them to the
 * servers' tables of vectors. */
enum status vectors_put_brought(const struct session *s, struct client *client, struct error *err) MUST_USE;

#endif
