/* Checks the order of embedding keys that came from another process. Threads rely on that order to find their parts
 * of a list, and index memory with what they find. */
#ifndef MTPS_NET_KEY_ORDER_H
#define MTPS_NET_KEY_ORDER_H

#include "common/net/wire.h"

/* Fails with ST_PEER unless the keys are strictly increasing by hash bucket (partition.h), and then by key. */
enum status key_order_check(const uint64_t *keys, size_t n, struct error *err) MUST_USE;
/* Applies key_order_check() to every list of keys in a step message. `threads` share the work, and may be NULL. */
enum status key_order_check_step(const struct wire_step *m, struct threads *threads, struct error *err) MUST_USE;

/* Compares two keys for qsort() and bsearch(). */
int key_order_compare(const void *a, const void *b);

#endif
