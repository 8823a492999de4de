/* Hash sets of 64-bit keys and of texts. Members are numbered 0, 1, 2, ... in the order in
 * which they were added, so a map is a set and an array beside it. A zeroed struct is an
 * empty set. Any number of threads may search a set that nobody changes. */
#ifndef MTPS_BASE_CONTAINERS_SETS_H
#define MTPS_BASE_CONTAINERS_SETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/compiler.h"
#include "common/base/text/text.h"

/* No index: a search found nothing, or memory was short for a new member. */
enum { SET_NONE = UINT32_MAX };

/* ---- keys ---- */

struct key_set {
    uint64_t *keys; /* [n] in the order of adding */
    size_t n, max;
    uint32_t *slots; /* [n_slots] hash table of a key's index + 1; 0: empty */
    size_t n_slots;  /* a power of two */
};

uint32_t key_set_find(const struct key_set *s, uint64_t key);
/* The index of the key, which is added if it is new. */
uint32_t key_set_add(struct key_set *s, uint64_t key);
/* codes[i] = key_set_add(keys[i]), several times faster when the set is larger than the
 * caches. False when memory is short. */
bool key_set_add_all(struct key_set *s, const uint64_t *keys, size_t n, uint32_t *codes) MUST_USE;
/* Frees the hash table. s->keys stays, but nothing can be searched or added. */
void key_set_freeze(struct key_set *s);
/* Forgets the members and keeps the memory. */
void key_set_clear(struct key_set *s);
void key_set_close(struct key_set *s);

/* ---- texts ---- */

struct text_set {
    char *bytes; /* copies of all texts, end to end, without zeros between them */
    size_t n_bytes, max_bytes;
    uint64_t *start; /* [n + 1] offsets in bytes */
    size_t n, max;
    uint64_t *slots; /* [n_slots] hash table: the upper half of a text's hash, and its index + 1; 0: empty */
    size_t n_slots;
};

uint32_t text_set_find(const struct text_set *s, struct text t);
/* The index of the text, which is copied if it is new. */
uint32_t text_set_add(struct text_set *s, struct text t);

/* Returns member i, which is valid until the next text is added. */
static inline struct text text_set_get(const struct text_set *s, size_t i)
{
    return (struct text){s->bytes + s->start[i], (size_t)(s->start[i + 1] - s->start[i])};
}
/* Forgets the members and keeps the memory. */
void text_set_clear(struct text_set *s);
void text_set_close(struct text_set *s);

#endif
