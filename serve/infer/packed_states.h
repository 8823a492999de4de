/* The states of counters in the *packed* form of a bundle (docs/spec/bundle-format.md). It has the order
 * and the codes of a checkpoint, so an export sorts nothing, and the counters of a family share one lookup.
 *
 * The key of a group of such a counter is its group_hash() with the seed 0. Its prior stays in the counter's
 * own sections (counter_states.h). No function trusts the bytes, which a mapped file may change.
 *
 * A large family of a mapped file is checked as it is used (pieces.h). Call packed_family_check() before reading its
 * `groups` directly. */
#ifndef MTPS_SERVE_INFER_PACKED_STATES_H
#define MTPS_SERVE_INFER_PACKED_STATES_H

#include "data/counters/arithmetic/rows.h"
#include "data/counters/arithmetic/group_code.h"
#include "serve/infer/counter_states.h"

/* The prefix of a family's sections. The name of its first counter follows it. */
#define PACKED_PREFIX "family/"

/* One layer of a family. Read-only; any thread. */
struct packed_family {
    struct counter_family family;
    size_t index; /* the index among the model's families of counters */
    struct text groups;
    const uint64_t *directory; /* [2^bits + 1] offsets into `groups` */
    unsigned bits;
    const struct bundle_pieces *unchecked_groups, *unchecked_directory; /* still to verify; both are set, or neither */
    const char *path;
    const struct packed_family *base; /* the next older layer, or NULL */
};

/* Opens the families of a model's own file, once its counters have their layers. */
enum status packed_states_load(struct mtps_model *m, struct error *err) MUST_USE;
bool packed_states_exist(const struct mtps_model *m);
/* Returns the model's family with just the counters of `family` in their order, or NULL. The model may be NULL. */
const struct packed_family *packed_states_like(const struct mtps_model *m, struct counter_family family);
/* Checks all groups in all layers. The family may be NULL. ST_IO if a piece is damaged. */
enum status packed_family_check(const struct packed_family *f, struct error *err) MUST_USE;
/* Prefetches the groups of keys[n]. */
void packed_family_prefetch(const struct packed_family *f, const uint64_t *keys, size_t n);

/* ---- states in either form ---- */

enum { FINDER_MOST_KEYS = 128 };

/* A cache of the groups that were decoded last, for one thread and one model. A zeroed struct is ready. */
struct state_finder {
    struct decoded_groups *families;
    size_t n, capacity;
};
void state_finder_close(struct state_finder *f);
/* Gives the states of keys[n]. They are valid until other keys of the same family are asked for. ST_IO if a
 * packed one is damaged or malformed. */
enum status state_finder_find(struct state_finder *f, const struct counter_states *s, const uint64_t *keys, size_t n,
                              struct text *out, struct error *err) MUST_USE;

/* counter_read_key() for the reader's counter i, which has these states. */
enum status counter_states_read_key(const struct counter_states *s, struct counter_reading *reading, size_t i,
                                    uint64_t *key, struct error *err) MUST_USE;
/* Returns the seed of the hash that gives the keys of this counter's groups. */
uint64_t counter_states_seed(const struct counter_states *s);
/* Gives the keys of up to `most` groups, which are a fair sample, and returns their number. */
size_t counter_states_sample(const struct counter_states *s, uint64_t *keys, size_t most);

#endif
