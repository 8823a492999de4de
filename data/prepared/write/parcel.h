/* Bytes for another process of the same build: put one after another, got in the same order.
 * After a failure (no memory, too few bytes) calls do nothing, so one check at the end will do. */
#ifndef MTPS_DATA_PREPARED_WRITE_PARCEL_H
#define MTPS_DATA_PREPARED_WRITE_PARCEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/containers/buffer.h"

/* A parcel is written with buffer_add() and this. */
void parcel_put_number(struct buffer *p, uint64_t number);

struct parcel_reader {
    const char *at;
    size_t left;
    bool failed;
};
/* The next n bytes where they stand, not aligned; NULL on a failure. */
const char *parcel_view(struct parcel_reader *r, size_t n);
/* Zeros on a failure. */
void parcel_get(struct parcel_reader *r, void *to, size_t n);
uint64_t parcel_get_number(struct parcel_reader *r);

#endif
