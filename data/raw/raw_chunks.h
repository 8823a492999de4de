/* The text of a source's files in pieces of whole lines, so that several threads read one
 * source at once. Pieces are numbered in the order of the rows; where they are cut depends on
 * the files and piece_bytes alone.
 *
 * A piece begins where a line does. When a quoted cell with a line end in it lies across the
 * cut, its reader finds out (raw_cut() in raw.h) and the rest goes in front of the next piece;
 * cuts are made where quotes are even, which keeps that rare.
 *
 * raw_chunks_next() may be called by any thread: one reads and decompresses while the others
 * work on what they have. */
#ifndef MTPS_DATA_RAW_RAW_CHUNKS_H
#define MTPS_DATA_RAW_RAW_CHUNKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/config/settings.h"
#include "data/raw/io/source_hash.h"

struct raw_chunk {
    uint64_t index;   /* 0, 1, 2, .. over all files */
    size_t file;      /* 0, 1, 2, .. */
    const char *path; /* of its file; valid as long as the pieces */
    char *bytes;      /* [max] */
    size_t n, max;
    uint64_t line;    /* number of its first line */
    bool first;       /* of its file: a header line may stand in it */
    bool last;        /* of its file */
    size_t stands;    /* 1, 2, .. of those that stand for the text of a file; 0: text */
    char damage[160]; /* why the file cannot be read on; "" sound */
};
void raw_chunk_close(struct raw_chunk *piece);
/* Put n bytes, which start at line number `line`, in front. */
enum status raw_chunk_prepend(struct raw_chunk *piece, const char *bytes, size_t n,
                              uint64_t line, struct error *err) MUST_USE;

/* How many of n bytes are `what`. */
size_t raw_chunk_count(const char *s, size_t n, char what);

/* The start of a file (offset 0), or of a line within one (raw_offsets.h). */
struct raw_place {
    size_t file;
    uint64_t offset, line;
};
/* How many files begin before it. */
size_t raw_place_files(const struct raw_place *place);

struct raw_chunks;
/* piece_bytes: about that long, but never without a whole line; 0 for a good size. source is
 * borrowed. */
enum status raw_chunks_open(const struct source_cfg *source, size_t piece_bytes,
                            struct raw_chunks **out, struct error *err) MUST_USE;
void raw_chunks_close(struct raw_chunks *p);
/* Files that there are, in order, and their paths. */
size_t raw_chunks_files(const struct raw_chunks *p, const char *const **paths);
/* Before the first piece: n pieces without text stand for a file, which is not read. */
void raw_chunks_leave_out(struct raw_chunks *p, size_t file, size_t n);
/* Before the first piece: hash the file's bytes while they are read. Then, when all pieces have
 * been read: the hash, their number, and the file's state before it was read. */
void raw_chunks_hash(struct raw_chunks *p, size_t file);
void raw_chunks_hashed(const struct raw_chunks *p, size_t file, struct source_hash *hash,
                       uint64_t *bytes, struct stat *before);
/* Before the first piece: unpack so many compressed files at once, before their text is needed. */
void raw_chunks_read_ahead(struct raw_chunks *p, size_t n_files);
/* Before the first piece, or when all were given out: the next ones are those of [from, to). Their
 * numbers go on. A file is hashed only when it is read whole. */
void raw_chunks_range(struct raw_chunks *p, const struct raw_place *from,
                      const struct raw_place *to);
/* Another process has read this range, in n pieces: gives the number of the first. */
uint64_t raw_chunks_pass(struct raw_chunks *p, uint64_t n);
/* Bytes of a piece, about. */
size_t raw_chunks_size(const struct raw_chunks *p);
/* The next piece, into the memory of an earlier one or {0}; its index is set also on a failure.
 * *got false: no more. */
enum status raw_chunks_next(struct raw_chunks *p, struct raw_chunk *piece, bool *got,
                            struct error *err) MUST_USE;
/* Bytes of the files themselves, read so far and in all. */
void raw_chunks_progress(struct raw_chunks *p, uint64_t *done, uint64_t *total);

#endif
