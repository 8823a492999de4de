/* Reads and decompresses a file on its own thread, up to 1 MiB ahead of the consumer. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_READAHEAD_H
#define MTPS_DATA_RAW_IO_SOURCE_READAHEAD_H

#include "data/raw/io/source_file.h"

enum { READAHEAD_BLOCK = 256 << 10 }; /* bytes of one read */

struct source_readahead;
/* Starts the thread that reads the file, which must not be used otherwise until source_readahead_stop(). *out is
 * NULL if the system refuses the thread. */
enum status source_readahead_start(struct source_file *file, struct source_readahead **out, struct error *err) MUST_USE;
/* Copies the next decompressed bytes to `to`, which must hold READAHEAD_BLOCK bytes. *n gets their number, or 0 at
 * the end. If the compressed stream is damaged, *n is 0 and *damage gives the reason. */
enum status source_readahead_read(struct source_readahead *a, char *to, size_t *n, const char **damage,
                                  struct error *err) MUST_USE;
/* Returns the number of compressed bytes from which the text read so far came. */
uint64_t source_readahead_bytes_in(const struct source_readahead *a);
/* Joins the thread and frees everything. Accepts NULL. */
void source_readahead_stop(struct source_readahead *a);

#endif
