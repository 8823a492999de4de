/* Searches a set for many keys at once. */
#ifndef MTPS_BASE_CONTAINERS_KEY_SET_FIND_ALL_H
#define MTPS_BASE_CONTAINERS_KEY_SET_FIND_ALL_H

#include "common/base/containers/sets.h"

/* Sets codes[i] to key_set_find(keys[i]) for all n keys. This is several times faster than n separate calls if the
 * set exceeds the processor's caches. */
void key_set_find_all(const struct key_set *s, const uint64_t *keys, size_t n, uint32_t *codes);

#endif
