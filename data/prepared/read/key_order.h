/* The order of dictionaries: keys by (bucket, key). */
#ifndef MTPS_DATA_PREPARED_READ_KEY_ORDER_H
#define MTPS_DATA_PREPARED_READ_KEY_ORDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/containers/sets.h"
#include "common/base/status.h"

/* rank[i]: place of key i when all are in (bucket, key) order; sorted[rank[i]] =
 * key i. Both [n], the caller's. */
enum status key_set_rank(const struct key_set *s, uint32_t *rank, uint64_t *sorted,
                         struct error *err) MUST_USE;

#endif
