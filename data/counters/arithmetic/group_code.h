/* The bytes of one group in a block (docs/spec/counter-rules.md). The counters of a group repeat its
 * name, a few times and small counts, so most of their 8-byte words take one byte. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_GROUP_CODE_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_GROUP_CODE_H

#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/state.h"

/* A state with the marks of its pending events (data/counters/snapshots.h). */
struct marked_state {
    struct text state;
    const uint64_t *marks; /* [n_marks] the fingerprint of each event's row, or 0 */
    size_t n_marks;        /* 0 if no event has a mark */
};

/* Hashes a group's name. That gives its key if `seed` is counter_key_begin() of its counter, and its hash if `seed`
 * is 0. */
static inline uint64_t group_hash(uint64_t seed, const uint64_t *name, size_t n)
{
    for (size_t k = 0; k < n; k++) seed = counter_key_add_part(seed, name[k]);
    return seed;
}

/* The encoded bytes of one group. It needs no other group to be decoded, so they may be copied into any block. */
struct coded_group {
    uint64_t hash;
    struct text bytes;  /* all of the group's bytes, which begin with its name */
    struct text states; /* the end of `bytes`, which holds the states */
};

/* Appends a group with name[n_name] and states[n]. The buffer remembers a failure. */
void group_code_add(const uint64_t *name, size_t n_name, const struct marked_state *states, size_t n,
                    struct buffer *block);
/* Appends a group with the name of `g`, and no states. */
void group_code_add_empty(const struct coded_group *g, size_t n_name, struct buffer *block);

/* The decoding functions read untrusted bytes, and return false if they are malformed. */

/* Takes the first group off a block. */
bool group_code_next(struct text *block, size_t n_name, struct coded_group *out) MUST_USE;

struct group_decoder {
    struct text group;   /* the states that are left of the current group */
    uint64_t words[256]; /* the word for which each code stands */
};
void group_decoder_begin(struct group_decoder *d);
void group_decoder_enter(struct group_decoder *d, const struct coded_group *g, size_t n_name);
/* Decodes the next state and then its marks to `to`, which has room for d->group.n words. */
bool group_decoder_state(struct group_decoder *d, uint64_t *to, struct marked_state *out) MUST_USE;

#endif
