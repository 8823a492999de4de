/* Reads one version of an object at any offsets, as a file would be read.
 *
 * Bytes are fetched in ranges, on several threads and ahead of a reader that reads in order. The
 * readers of a process share them, so the header of a file is fetched once. No byte is given out
 * until the store, asked after that byte has arrived, has confirmed the version. So bytes of two
 * versions never mix, and a changed object is ST_NOINPUT.
 *
 * A reader is used by one thread at a time. */
#ifndef MTPS_DATA_RAW_OBJECTS_OBJECT_READER_H
#define MTPS_DATA_RAW_OBJECTS_OBJECT_READER_H

#include "data/raw/objects/object_tree.h"

enum { OBJECT_LEAST_FETCH = 64 << 10 }; /* a shorter read fetches so many bytes */

struct object_reader;
/* Opens an object for reading, in the version that this process last saw (object_tree.h). */
enum status object_reader_open(const char *address, struct object_reader **out, struct object_version *version,
                               struct error *err) MUST_USE;
void object_reader_close(struct object_reader *r);

/* Reads n bytes, or fewer at the end. */
enum status object_reader_read(struct object_reader *r, uint64_t offset, void *to, size_t n, size_t *got,
                               struct error *err) MUST_USE;
/* Ends prefetching at this offset. Later bytes are fetched only when they are read. */
void object_reader_limit(struct object_reader *r, uint64_t end);

/* Prefetches exactly these bytes of an object, which some reader will want soon, unless many prefetched bytes are
 * still unread. With n = 0 it only asks the store for the object's version tag. A failure is ignored here, and
 * reported when the bytes are read. */
void object_expect(const char *address, uint64_t offset, uint64_t n);

#endif
