/* Decompressed bytes of one file: gz through zlib; zst, lz4, xz or bz2 through libarchive.
 * Streams may follow each other; behind the last, anything but zeros and white space is damage.
 * Not thread-safe. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_ARCHIVE_H
#define MTPS_DATA_RAW_IO_SOURCE_ARCHIVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"
#include "data/raw/io/source_hash.h"
#include "data/raw/io/source_input.h"

/* True when the first n bytes of a file are those of a compression we read. */
bool source_archive_knows(const unsigned char *head, size_t n);

struct source_archive;
/* The input is borrowed until source_archive_close. */
enum status source_archive_open(struct source_input *input, struct source_archive **out,
                                struct error *err) MUST_USE;
void source_archive_close(struct source_archive *a);

/* Up to `capacity` bytes; *n = 0 at the end. When the stream is damaged, *damage is
 * set to the reason (valid until close) and *n = 0, now and ever after. ST_IO: the file could
 * not be read, or its window takes more memory than the decoder gives. */
enum status source_archive_read(struct source_archive *a, char *to, size_t capacity, size_t *n,
                                const char **damage, struct error *err) MUST_USE;

/* From now on `to` gets the compressed bytes as they are read; borrowed. Returns the offset of
 * the first of them. */
uint64_t source_archive_hash(struct source_archive *a, struct source_hashing *to);

/* Compressed bytes read so far. */
uint64_t source_archive_bytes_in(const struct source_archive *a);

#endif
