/* Writes text to a zstd file and hashes it. The hash equals that of the same text in a
 * plain file. Not thread-safe. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_COMPRESS_H
#define MTPS_DATA_RAW_IO_SOURCE_COMPRESS_H

#include "common/base/status.h"
#include "data/raw/io/source_hash.h"

struct source_compressor;
/* Starts compressing into fd, an empty file, which is borrowed until source_compress_close(). */
enum status source_compress_open(int fd, struct source_compressor **out, struct error *err) MUST_USE;
enum status source_compress_add(struct source_compressor *p, const char *bytes, size_t n, struct error *err) MUST_USE;
/* Completes the file, and gives the length and hash of the uncompressed text. */
enum status source_compress_end(struct source_compressor *p, uint64_t *bytes, struct source_hash *hash,
                                struct error *err) MUST_USE;
void source_compress_close(struct source_compressor *p);

#endif
