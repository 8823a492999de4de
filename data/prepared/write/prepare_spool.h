/* Records of bytes in temporary files: all are written, in any order, then each is read once,
 * by number, which frees its space. Any thread may call. */
#ifndef MTPS_DATA_PREPARED_WRITE_PREPARE_SPOOL_H
#define MTPS_DATA_PREPARED_WRITE_PREPARE_SPOOL_H

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "common/base/status.h"

struct spool;
/* Files without a name in dir, which is borrowed. */
enum status spool_create(const char *dir, struct spool **out, struct error *err) MUST_USE;
void spool_destroy(struct spool *s);
/* The parts of record `index`, of any length each. */
enum status spool_write(struct spool *s, uint64_t index, const struct iovec *parts,
                        size_t n, struct error *err) MUST_USE;
uint64_t spool_records(const struct spool *s);

/* A record that was read; memory is kept from one to the next. */
struct spool_record {
    char *bytes;
    size_t max;
    struct iovec *parts; /* [n], each at a multiple of 8 bytes */
    size_t n, max_parts;
};
enum status spool_read(struct spool *s, uint64_t index, struct spool_record *to,
                       struct error *err) MUST_USE;
void spool_record_close(struct spool_record *r);

#endif
