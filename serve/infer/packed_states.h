/* Reads the states of counters in a bundle's *packed* form (docs/spec/bundle-format.md). That form has the order and
 * the encoding of a checkpoint, so an export sorts nothing. A *family* of counters (those with the same `of` and
 * `time`) is stored together, so one lookup finds a group's states of all of them.
 *
 * A group's key is its group_hash() with the seed 0. A counter's prior stays in the counter's own sections
 * (counter_states.h). No function trusts the bytes, since a mapped file may change.
 *
 * The checksums of a large family in a mapped file are verified as its bytes are used (pieces.h). Call
 * packed_family_check() before reading its `groups` directly. */
#ifndef MTPS_SERVE_INFER_PACKED_STATES_H
#define MTPS_SERVE_INFER_PACKED_STATES_H

#include "data/counters/arithmetic/rows.h"
#include "data/counters/arithmetic/group_code.h"
#include "serve/infer/counter_states.h"

/* The prefix of the sections with the packed states of a family of counters (those with the same `of` and `time`).
 * The name of its first counter follows it. */
#define PACKED_PREFIX "family/"

/* The encoded states of a family of counters (those with the same `of` and `time`), in one file of a bundle's chain.
 * Read-only; any thread. */
struct packed_family {
    struct counter_family family;
    size_t index; /* this family's index among the model's families of counters */
    struct text groups;
    const uint64_t *directory; /* [2^bits + 1] offsets into `groups`, by the top bits of a key */
    unsigned bits;
    const struct bundle_pieces *unchecked_groups,
        *unchecked_directory; /* for verifying `groups` and `directory` as they are read; or both NULL */
    const char *path;
    const struct packed_family *base; /* these counters' states in the next older file of the chain, or NULL */
};

/* Opens the packed counter states in a model's own file, once counter_states_load() has opened each counter's
 * sections. */
enum status packed_states_load(struct mtps_model *m, struct error *err) MUST_USE;
bool packed_states_exist(const struct mtps_model *m);
/* Returns the model's packed states of exactly the counters in `family`, in their order, or NULL. The model may be
 * NULL. */
const struct packed_family *packed_states_like(const struct mtps_model *m, struct counter_family family);
/* Verifies the checksums of all counter states in `f` and in the older files below it. `f` may be NULL. ST_IO if
 * some are damaged. */
enum status packed_family_check(const struct packed_family *f, struct error *err) MUST_USE;
/* Prefetches the encoded counter states for keys[n]. */
void packed_family_prefetch(const struct packed_family *f, const uint64_t *keys, size_t n);

/* ---- states in either form ---- */

enum { FINDER_MOST_KEYS = 128 };

/* A cache of the counter states that were decoded last, for one thread and one model. A zeroed struct is ready. */
struct state_finder {
    struct decoded_groups *families;
    size_t n, capacity;
};
void state_finder_close(struct state_finder *f);
/* Gives a counter's states for keys[n]. They are valid until other keys are asked for, of this counter or one that
 * is packed with it. ST_IO if a packed state is damaged or malformed. */
enum status state_finder_find(struct state_finder *f, const struct counter_states *s, const uint64_t *keys, size_t n,
                              struct text *out, struct error *err) MUST_USE;

/* Computes the key of a row's group for the reader's counter i, like counter_read_key(), but with the hash seed that
 * the states `s` are stored by. */
enum status counter_states_read_key(const struct counter_states *s, struct counter_reading *reading, size_t i,
                                    uint64_t *key, struct error *err) MUST_USE;
/* Returns the seed of the hash that gives the keys of this counter's groups. */
uint64_t counter_states_seed(const struct counter_states *s);
/* Gives the keys of up to `most` groups of a counter, which are a fair sample, and returns their number. */
size_t counter_states_sample(const struct counter_states *s, uint64_t *keys, size_t most);

#endif
