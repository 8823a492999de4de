/* Cuts one large file at line ends, so that several processes read a part each. */
#ifndef MTPS_DATA_RAW_RAW_OFFSETS_H
#define MTPS_DATA_RAW_RAW_OFFSETS_H

#include "data/raw/raw_chunks.h"

/* Goes through a file from its start, counting lines and quotes. Nothing is parsed. */
struct raw_offsets;
/* hash: also hash its bytes. *out NULL: the file can be read only from its start, as
 * compressed ones and UTF-16. path is borrowed. */
enum status raw_offsets_open(const char *path, enum encoding encoding, bool hash,
                             struct raw_offsets **out, struct error *err) MUST_USE;
void raw_offsets_close(struct raw_offsets *c);

/* Passes the bytes before this offset. */
enum status raw_offsets_skip(struct raw_offsets *c, uint64_t offset,
                             struct error *err) MUST_USE;
/* Goes on to the start of a line, if possible one with an even number of quotes before it,
 * or to the end of the file. Sets offset and line of the place. */
enum status raw_offsets_next(struct raw_offsets *c, struct raw_place *place,
                             struct error *err) MUST_USE;
/* Of the file, once all of it was passed. */
struct source_hash raw_offsets_hash(const struct raw_offsets *c);

#endif
