/* Finds offsets at which a large file can be split among several processes. */
#ifndef MTPS_DATA_RAW_RAW_OFFSETS_H
#define MTPS_DATA_RAW_RAW_OFFSETS_H

#include "data/raw/raw_chunks.h"

/* Scans a file from its start, counting lines and quotes without parsing. */
struct raw_offsets;
/* With `hash` the bytes are also hashed. *out is NULL if the file cannot be split, as
 * when it is compressed or in UTF-16. path is borrowed. */
enum status raw_offsets_open(const char *path, enum encoding encoding, bool hash,
                             struct raw_offsets **out, struct error *err) MUST_USE;
void raw_offsets_close(struct raw_offsets *c);

/* Advances to this offset. */
enum status raw_offsets_skip(struct raw_offsets *c, uint64_t offset,
                             struct error *err) MUST_USE;
/* Advances to the next line start, if possible one outside quotes, or to the end of
 * the file. Sets the position's offset and line. */
enum status raw_offsets_next(struct raw_offsets *c, struct raw_position *position,
                             struct error *err) MUST_USE;
/* Returns the file's hash, once all of it has been scanned. */
struct source_hash raw_offsets_hash(const struct raw_offsets *c);

#endif
