/* Splits the text of a source's files into chunks of whole lines, so that several
 * threads can parse one source. Chunks are numbered in row order, and their boundaries
 * depend only on the files and chunk_bytes.
 *
 * A quoted cell with a line end in it may cross a boundary. The parser detects this
 * (raw_cut() in raw.h), and the unfinished row is prepended to the next chunk.
 * Boundaries are put after an even number of quotes, which makes that rare.
 *
 * Any thread may call raw_chunks_next(): one reads and decompresses while the others
 * parse their chunks. */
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
    const char *path; /* of its file; valid until raw_chunks_close() */
    char *bytes;      /* [capacity] */
    size_t n, capacity;
    uint64_t line;      /* number of its first line */
    bool first;         /* of its file, so it may contain the header line */
    bool last;          /* of its file */
    size_t placeholder; /* 1, 2, .. among a file's placeholders; 0: it has text */
    char damage[160];   /* why the rest of the file is unreadable, or "" */
};
void raw_chunk_close(struct raw_chunk *chunk);
/* Inserts n bytes, which start at line number `line`, before the chunk's text. */
enum status raw_chunk_prepend(struct raw_chunk *chunk, const char *bytes, size_t n,
                              uint64_t line, struct error *err) MUST_USE;

/* Counts the occurrences of a byte. */
size_t raw_chunk_count(const char *s, size_t n, char byte);

/* The start of a file (offset 0), or of a line within one (raw_offsets.h). */
struct raw_position {
    size_t file;
    uint64_t offset, line;
};
/* Returns the number of files that begin before the position. */
size_t raw_position_files(const struct raw_position *position);

struct raw_chunks;
/* chunk_bytes is the approximate size of a chunk, which always has at least one whole
 * line; 0 chooses the default. source is borrowed. */
enum status raw_chunks_open(const struct source_cfg *source, size_t chunk_bytes,
                            struct raw_chunks **out, struct error *err) MUST_USE;
void raw_chunks_close(struct raw_chunks *p);
/* Returns the number of files, and gives their paths in order. */
size_t raw_chunks_files(const struct raw_chunks *p, const char *const **paths);
/* Skips a file, and returns n placeholders without text instead. This is for files
 * whose rows come from an earlier prepared file. Call it before the first chunk. */
void raw_chunks_leave_out(struct raw_chunks *p, size_t file, size_t n);
/* The first, called before any chunk, asks for a file to be hashed while it is read.
 * The second, called after the last chunk, gives the hash, the file's size, and its
 * status from before it was read. */
void raw_chunks_hash(struct raw_chunks *p, size_t file);
void raw_chunks_hashed(const struct raw_chunks *p, size_t file, struct source_hash *hash,
                       uint64_t *bytes, struct stat *before);
/* Decompresses up to n_files files ahead, in parallel. Call it before the first chunk. */
void raw_chunks_read_ahead(struct raw_chunks *p, size_t n_files);
/* Restricts the next chunks to [from, to); their numbering continues. Call it before
 * the first chunk or after the last of a range. Only whole files are hashed. */
void raw_chunks_range(struct raw_chunks *p, const struct raw_position *from,
                      const struct raw_position *to);
/* Skips the range, which another process read as n chunks. Returns the first's number. */
uint64_t raw_chunks_pass(struct raw_chunks *p, uint64_t n);
/* Returns the approximate size of a chunk. */
size_t raw_chunks_size(const struct raw_chunks *p);
/* Gives the next chunk. *chunk is zeroed, or an earlier chunk whose buffer is reused.
 * Its index is set even on a failure. *got is false at the end. */
enum status raw_chunks_next(struct raw_chunks *p, struct raw_chunk *chunk, bool *got,
                            struct error *err) MUST_USE;
/* Gives the bytes read so far and in total, as stored on disk. */
void raw_chunks_progress(struct raw_chunks *p, uint64_t *done, uint64_t *total);

#endif
