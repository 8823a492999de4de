/* The bytes of one group in a block (docs/internals/counter-states.md). The counters of a group repeat its
 * name, a few times and small counts, so most of their 8-byte words take one byte. */
#ifndef MTPS_DATA_COUNTERS_STORED_GROUP_CODE_H
#define MTPS_DATA_COUNTERS_STORED_GROUP_CODE_H

#include "data/counters/stored/marks.h"

/* Appends a group with name[n_name] and states[n]. The buffer remembers a failure. */
void group_code_add(const uint64_t *name, size_t n_name,
                    const struct marked_state *states, size_t n, struct buffer *block);

/* Reads untrusted bytes. Its functions return false if they are malformed. */
struct group_decoder {
    struct text block;   /* the groups that are left */
    struct text group;   /* the states that are left of the current one */
    uint64_t words[256]; /* for which the codes stand */
};
void group_decoder_begin(struct group_decoder *d, struct text block);
/* Begins the next group, and fills name[n_name]. */
bool group_decoder_next(struct group_decoder *d, uint64_t *name, size_t n_name) MUST_USE;
/* Decodes the next state and then its marks to `to`, which has room for d->group.n words. */
bool group_decoder_state(struct group_decoder *d, uint64_t *to,
                         struct marked_state *out) MUST_USE;

#endif
