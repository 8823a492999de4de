/* Decompresses a gzip file of any number of members, and verifies the CRC-32 and the length
 * of each. libarchive ignores both, so a damaged byte would change values unnoticed.
 * Not thread-safe. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_GZIP_H
#define MTPS_DATA_RAW_IO_SOURCE_GZIP_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/containers/buffer.h"

/* Gives the next block of the file and returns its length, or 0 if there is none. The block
 * stays valid until the next call. */
typedef size_t source_gzip_input(void *arg, const void **block);

struct source_gzip;
/* Starts decompressing the blocks that `input` gives. Returns NULL when memory is short. */
struct source_gzip *source_gzip_open(source_gzip_input *input, void *arg);
void source_gzip_close(struct source_gzip *g);

/* Gives the next decompressed block, valid until the next call, and returns its length. Returns 0 after damage, at
 * the end of the file, and at bytes that begin no gzip member. */
size_t source_gzip_read(struct source_gzip *g, const void **block);
/* Describes the damage that ended the reading, or returns NULL. */
const char *source_gzip_damage(const struct source_gzip *g);
/* Returns how many compressed bytes have been consumed. After an undamaged file has been read to its end, this is
 * the offset at which its gzip data end. */
uint64_t source_gzip_bytes_in(const struct source_gzip *g);

/* Compresses n bytes, and appends them to `out` as one gzip member, which holds no name or time. When memory is
 * short, it sets out->failed. */
void source_gzip_compress(const void *bytes, size_t n, struct buffer *out);

#endif
