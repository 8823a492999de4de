/* The stored bytes of one input, which is a regular file or an object in a store. Everything
 * that reads input does it here, and so takes paths and addresses alike. An input is used by one
 * thread at a time. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_INPUT_H
#define MTPS_DATA_RAW_IO_SOURCE_INPUT_H

#include <stddef.h>

#include "data/raw/io/source_guard.h"

struct source_input {
    const char *path;             /* borrowed; NULL while the input is closed */
    struct source_guard guard;    /* the inode, size and times at opening, to detect a later change of the file */
    int fd;                       /* the descriptor if the input is a file, or -1 */
    struct object_reader *object; /* the reader if the input is in object storage, or NULL */
};

/* Opens a file or an object. ST_NOINPUT if it is missing or no regular file. After a failure *in is closed. */
enum status source_input_open(const char *path, struct source_input *in, struct error *err) MUST_USE;
void source_input_close(struct source_input *in);

/* Reads n bytes, or fewer at the end. */
enum status source_input_read(struct source_input *in, uint64_t offset, void *to, size_t n, size_t *got,
                              struct error *err) MUST_USE;
/* Returns ST_NOINPUT if the input has changed since it was opened, so that the bytes read so far may be
 * inconsistent. */
enum status source_input_check(const struct source_input *in, struct error *err) MUST_USE;

/* ---- read-ahead ---- */

/* The functions of this section prefetch data from object storage. They do nothing for local files. */

/* Ends prefetching at this offset, where reading in order will stop. */
void source_input_limit(struct source_input *in, uint64_t end);
/* Prefetches bytes that some reader will soon want; n may reach beyond the end. With n = 0 it prepares for
 * source_sample(). */
void source_expect(const char *path, uint64_t offset, uint64_t n);
enum {
    SOURCE_PEEK = 64 << 10, /* the bytes that are read to inspect a header or an offset */
    SOURCE_FILES_AHEAD = 16 /* a loop over files prefetches so many ahead */
};

#endif
