/* A file that a thread of its own reads and unpacks before its text is asked for, at most 4 MiB
 * of it. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_READAHEAD_H
#define MTPS_DATA_RAW_IO_SOURCE_READAHEAD_H

#include "data/raw/io/source_file.h"

enum { AHEAD_AT_ONCE = 256 << 10 }; /* bytes of one read */

struct source_ahead;
/* Nobody else uses the file until source_ahead_stop(). */
enum status source_ahead_start(struct source_file *file, struct source_ahead **out,
                               struct error *err) MUST_USE;
/* What source_file_read() gives for AHEAD_AT_ONCE bytes. */
enum status source_ahead_read(struct source_ahead *a, char *to, size_t *n,
                              const char **damage, struct error *err) MUST_USE;
/* Bytes of the file itself read so far. */
uint64_t source_ahead_bytes_in(const struct source_ahead *a);
/* NULL is fine. */
void source_ahead_stop(struct source_ahead *a);

#endif
