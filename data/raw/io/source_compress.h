/* Text written to a file as it comes, compressed (zstd), and its hash as that of the same text in
 * a plain file. Not thread-safe. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_COMPRESS_H
#define MTPS_DATA_RAW_IO_SOURCE_COMPRESS_H

#include "common/base/status.h"
#include "data/raw/io/source_hash.h"

struct source_pack;
/* fd: an empty file, borrowed until it is closed. */
enum status source_pack_open(int fd, struct source_pack **out,
                             struct error *err) MUST_USE;
enum status source_pack_add(struct source_pack *p, const char *bytes, size_t n,
                            struct error *err) MUST_USE;
/* The file is complete: how long the text is, and its hash. */
enum status source_pack_end(struct source_pack *p, uint64_t *bytes,
                            struct source_hash *hash, struct error *err) MUST_USE;
void source_pack_close(struct source_pack *p);

#endif
