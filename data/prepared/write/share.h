/* The first pass of preparing, by several workers. Inside data/prepared.
 *
 * The leader cuts the text in shares that lie end to end, and reads the first. Meanwhile each
 * other worker parses one into a temporary file in data.cache. The leader then takes these
 * pieces of rows in their order as if its own threads had parsed them: dictionaries and the
 * prepared file are the same for any number of workers.
 *
 * The leader reads a share itself when its worker fails, sees other files, or when a record
 * lies across a cut. So errors are those of one process.
 *
 *   share_plan.c    where the text is cut
 *   share_lead.c    the leader: requests, answers
 *   share_help.c    another worker
 *   share_file.c    pieces of rows to the temporary file and back */
#ifndef MTPS_DATA_PREPARED_WRITE_SHARE_H
#define MTPS_DATA_PREPARED_WRITE_SHARE_H

#include <limits.h>

#include "data/prepared/cache/prepare_key.h"

/* A request: this, then a struct share_wish for each file of the share. */
struct share_request {
    struct raw_position from, to;
    char path
        [PATH_MAX]; /* made and removed by the leader; once it is gone the worker stops */
};
struct share_wish {
    uint64_t stands; /* pieces that an earlier prepared file has; 0: the text is read */
    uint64_t hash;   /* 1: the file was never read */
};

/* An answer: this, a struct share_piece for each piece, a struct share_result for each file,
 * the hashes of ignored names, and the notes on values. After a failure: this, zeroed, and the
 * reason with its 0 byte. */
struct share_answer {
    struct source_hash signature;
    uint64_t n_pieces, ignored_values, ignored_names;
};
struct share_piece {
    uint64_t offset, bytes, hash;
};
struct share_result {
    struct source_hash hash; /* with bytes: where it was wished for */
    uint64_t bytes, n_ignored;
};

/* ---- the plan ---- */

/* Share i is [cuts[i], cuts[i + 1]), and may be empty. *n: how many there may be, then how
 * many there are. A new file that is cut is hashed on the way. */
enum status share_plan(struct prep *p, struct raw_position *cuts, size_t *n,
                       struct error *err) MUST_USE;
/* Hash of what the rows of a share depend on, as this process sees it: schema, kept columns,
 * and size, time and sample of its files and of side tables. */
enum status share_signature(const struct prep *p, const struct share_request *r,
                            struct source_hash *out, struct error *err) MUST_USE;

/* ---- the temporary file ---- */

struct share_file {
    const char *path;
    int fd;
    pthread_mutex_t lock; /* of all below */
    struct buffer pieces; /* struct share_piece, in the order of the rows */
    uint64_t bytes;       /* written so far */
    uint64_t first,
        next; /* reading: number of its first piece among all; how many were taken */
};
/* flags as of open(). path is borrowed. */
enum status share_file_open(struct share_file *f, const char *path, int flags,
                            struct error *err) MUST_USE;
/* Gives st back, unless that is ST_OK and closing fails. f->pieces stays the caller's. */
enum status share_file_close(struct share_file *f, enum status st,
                             struct error *err) MUST_USE;
/* The thread's piece with its rows and bad rows. Any thread may call. */
enum status share_file_write(struct share_file *f, struct prep_thread *t,
                             struct error *err) MUST_USE;
/* The next one, as raw_chunks_next(). */
enum status share_file_next(struct share_file *f, struct prep_thread *t, bool *got,
                            struct error *err) MUST_USE;

/* ---- the leader ---- */

/* As prepare_pieces(), with the help of p->opt->crew. */
enum status share_lead(struct prep *p, struct error *err) MUST_USE;

#endif
