/* A set of 64-bit keys that never changes, as bundles and side tables hold it.
 *
 *   keys      [n]        in the order of hash_mix(key)
 *   directory [2^b + 1]  entry j is how many keys have a mix whose top b bits are below j
 *
 * So a key is found in one place of the directory and the next few keys. */
#ifndef MTPS_COMMON_BASE_CONTAINERS_LOOKUP_KEYS_H
#define MTPS_COMMON_BASE_CONTAINERS_LOOKUP_KEYS_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/hash.h"

struct lookup_keys {
    size_t n;
    unsigned bits;
    const uint32_t *directory;
    const uint64_t *keys;
};

/* Returns how many top bits of a hash index the directory of a set of n keys, so that each directory entry covers
 * one to two keys. */
static inline unsigned lookup_bits(size_t n)
{
    unsigned bits = 0;
    while (bits < 31 && (size_t)2 << bits < n) bits++;
    return bits;
}

static inline size_t lookup_directory_size(size_t n)
{
    return ((size_t)1 << lookup_bits(n)) + 1;
}

static inline size_t lookup_entry(uint64_t mixed, unsigned bits)
{
    return bits ? (size_t)(mixed >> (64 - bits)) : 0;
}

/* Like lookup_find(), for a key whose index in k->directory is already known. */
static inline size_t lookup_find_in(const struct lookup_keys *k, uint64_t key, size_t entry)
{
    size_t first = k->directory[entry], end = k->directory[entry + 1];
    if (end > k->n) return SIZE_MAX;
    for (size_t i = first; i < end; i++)
        if (k->keys[i] == key) return i;
    return SIZE_MAX;
}

/* Returns the index of a key, or SIZE_MAX if it is absent. The search stays inside keys[n] whatever the directory
 * says, because a file may be opened without checks. */
static inline size_t lookup_find(const struct lookup_keys *k, uint64_t key)
{
    return lookup_find_in(k, key, lookup_entry(hash_mix(key), k->bits));
}

#endif
