/* Brings the vectors of side tables to the servers (data/feature/vector_tables.h). Only the
 * leader calls these functions, between steps. The files are streamed. */
#ifndef MTPS_WORKER_VECTORS_FILL_H
#define MTPS_WORKER_VECTORS_FILL_H

#include "data/raw/vectors/vector_changes.h"
#include "worker/client/client.h"
#include "worker/session/session.h"

/* The tables of vectors that one join feeds, if any. Everything is borrowed. */
struct vector_fill {
    const struct session *session;
    struct client *client;
    size_t join;
    const struct join_cfg *files;
    bool is_whole;       /* `files` has all of the side table's files, not just changed ones */
    bool keeps_unlisted; /* even with is_whole, an id that the files lack keeps its vector */
    /* The erased ids, which get no vectors. NULL: those that the session's run has stored. */
    const struct erased_ids *erased;
    /* If not NULL, vectors from another encoder (embedding model) than the loaded ones are accepted, and the message
     * about that is stored here instead of being returned as an error. */
    struct error *new_encoder;
};

/* Checks the files' vectors, and changes nothing. ST_DATA names a bad vector, and ST_MISMATCH says that the vectors
 * come from another encoder than those on the servers. */
enum status vectors_check(const struct vector_fill *fill, struct vector_counts *counts, struct error *err) MUST_USE;
/* Writes the files' vectors to the servers, wherever they differ from the servers' embedding rows. It fails for the
 * same reasons as vectors_check(), but may have written some rows by then. */
enum status vectors_put(const struct vector_fill *fill, struct vector_counts *counts, struct error *err) MUST_USE;

/* For a new run or a hot start: makes all tables of vectors equal to their files, and logs the counts. */
enum status vectors_start(const struct session *s, struct client *client, struct error *err) MUST_USE;
/* For scoring with a loaded checkpoint: adds the vectors that the side tables have gained since. Vectors of another
 * encoder than the checkpoint's are left out, with a warning. */
enum status vectors_refresh(const struct session *s, struct client *client, struct ckpt *ckpt,
                            struct error *err) MUST_USE;

#endif
