/* Compresses the counter states of one group, such as a user, for a block of a state file
 * (docs/spec/counter-rules.md). A group's *name* is the hashes of its `of` values. Its states mostly consist of
 * those hashes, of a few recurring timestamps and of small counts, so most of their 8-byte words can be coded in one
 * byte. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_GROUP_CODE_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_GROUP_CODE_H

#include "data/counters/arithmetic/key.h"
#include "data/counters/arithmetic/state.h"

/* A group's counter state, with a *mark* for each event that it stores one by one. The mark is the fingerprint of
 * the event's row, by which a later run recognises that row (data/counters/snapshots.h). */
struct marked_state {
    struct text state;
    const uint64_t *marks; /* [n_marks] the fingerprint of each event's row, or 0 */
    size_t n_marks;        /* 0 if no event has a fingerprint */
};

/* Hashes a group's *name*, the n hashes of its `of` values. With a counter's counter_key_begin() as `seed`, the
 * result is the group's key in that counter. With 0, it is a hash of the group that is the same for all counters. */
static inline uint64_t group_hash(uint64_t seed, const uint64_t *name, size_t n)
{
    for (size_t k = 0; k < n; k++) seed = counter_key_add_part(seed, name[k]);
    return seed;
}

/* The encoded counter states of one group. They need no other group to be decoded, so they may be copied into any
 * block of a state file. */
struct coded_group {
    uint64_t hash;
    struct text bytes;  /* the whole encoded group, which begins with the hashes of its `of` values */
    struct text states; /* the end of `bytes`, which holds the counter states */
};

/* Encodes the counter states of one group, such as a user, and appends them to a block of a state file. name[n_name]
 * are the hashes of the group's `of` values, and states[n] has a state for each counter. If memory is short, `block`
 * is marked as failed. */
void group_code_add(const uint64_t *name, size_t n_name, const struct marked_state *states, size_t n,
                    struct buffer *block);
/* Appends a group with the `of` values of `g`, and no counter states. */
void group_code_add_empty(const struct coded_group *g, size_t n_name, struct buffer *block);

/* The decoding functions read untrusted bytes, and return false if they are malformed. */

/* Takes the first encoded group off a block of a state file. */
bool group_code_next(struct text *block, size_t n_name, struct coded_group *out) MUST_USE;

struct group_decoder {
    struct text group;   /* the current group's counter states that are not decoded yet */
    uint64_t words[256]; /* the 64-bit word for which each one-byte code stands */
};
void group_decoder_begin(struct group_decoder *d);
void group_decoder_enter(struct group_decoder *d, const struct coded_group *g, size_t n_name);
/* Decodes the group's next counter state into `to`, followed by the fingerprints of the rows behind its pending
 * events (state.h). *out points to both. `to` needs room for d->group.n words. */
bool group_decoder_state(struct group_decoder *d, uint64_t *to, struct marked_state *out) MUST_USE;

#endif
