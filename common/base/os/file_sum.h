/* A fast checksum of a large file. It is the sum of the hashes of the file's pieces, so the writer computes it as the
 * bytes go by, and a reader on all its threads. Frozen: it names the files of counters' states. */
#ifndef MTPS_COMMON_BASE_OS_FILE_SUM_H
#define MTPS_COMMON_BASE_OS_FILE_SUM_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

enum { FILE_SUM_PIECE = 16 << 10 };

/* A checksum that is being computed. A zeroed struct has no bytes. */
struct file_sum {
    uint64_t bytes, of_whole_pieces;
    char piece[FILE_SUM_PIECE]; /* the bytes after the last whole piece */
};
void file_sum_add(struct file_sum *s, const void *data, size_t bytes);
uint64_t file_sum_value(const struct file_sum *s);

/* The checksum of an open file. `name` is for messages. */
enum status file_sum_read(int fd, const char *name, uint64_t *out, struct error *err) MUST_USE;

#endif
