/* The states of data.counters that a bundle carries, by the key of their group
 * (docs/spec/bundle-format.md). A state is a run of bytes that only data/counters/arithmetic
 * interprets. Each file of rows has these sections for a counter:
 *
 *   counter/NAME/directory [2^b + 1]  see lookup_keys.h
 *   counter/NAME/keys      [n]
 *   counter/NAME/offsets   [n + 1]    the state of key i is states[offsets[i], offsets[i + 1])
 *   counter/NAME/states    [bytes]
 *
 * The parts of a version, and a delta and its bases, are layers. The newest layer that has a key
 * decides, and an empty state there says that the group has none.
 *
 * The states stay in the model's files. Read-only; any thread. */
#ifndef MTPS_SERVE_INFER_COUNTER_STATES_H
#define MTPS_SERVE_INFER_COUNTER_STATES_H

#include "common/base/containers/lookup_keys.h"
#include "common/base/text/text.h"
#include "data/feature/schema.h"
#include "serve/infer/bundle.h"

/* The names that a bundle uses for counters: members of its JSON header, and the section with the time up to which
 * the log was counted. */
#define COUNTERS_MEMBER "counters"
#define COUNTERS_COLUMNS_MEMBER "counter_columns"
#define COUNTERS_COMPUTED_MEMBER "computed_counters"
#define COUNTERS_BEFORE_MEMBER "counters_before"
#define COUNTERS_UNTIL_SECTION "counters/until"

/* The states of one counter in one file of a bundle's chain (a *layer*). Newer files override older ones. */
struct counter_states {
    const struct counter_cfg *cfg;
    struct lookup_keys keys;
    const uint64_t *offsets;
    const char *bytes;
    size_t n_bytes;
    bool is_checked;                   /* if false, each state is checked when it is found */
    const struct counter_states *base; /* the counter's states in the next older file, or NULL */
    /* The counter's states in the compact form of packed_states.h, or NULL if the bundle's newest file does not use
     * that form. If set, it has the states of all groups. The struct's other members then hold just one state: that
     * of the prior, the overall mean towards which the counter is smoothed. */
    const struct packed_family *packed;
    size_t slot; /* the counter's index among those in `packed` */
};

/* The counters of an open model. The arrays are in its arena. */
struct loaded_counters {
    size_t n; /* counters with states; 0: requests must send the values of all */
    /* [data.n_counters] Each counter's states in the newest file, or NULL for one without states. A bundle with
     * counters has the states of all that scoring reads. */
    struct counter_states **states;
    /* The time of the latest row that the counters have counted, in seconds; -INFINITY if there was none. The states
     * contain no later row, except for outliers whose times lay far ahead of the rest of the log. */
    double until;
    /* The columns that the expressions of the bundle's counters read, each with the side table that it comes from,
     * if any. A bundle with side tables has those that these columns come from. */
    struct raw_columns columns;
};

struct mtps_model;
/* Opens the bundle's counter states into m->counters. The model's files, and the base of a delta, must be open
 * already. With `check`, it validates every key and state, except in files that another model has already validated. */
enum status counter_states_load(struct mtps_model *m, bool check, struct error *err) MUST_USE;
/* Opens one counter's states in one file of a bundle. With ST_DATA, the error names the damaged section of the file. */
enum status counter_states_open(const struct bundle *file, const struct counter_cfg *cfg, bool check,
                                struct counter_states *out, struct error *err) MUST_USE;

/* Returns the states of the counter with this name, from the newest file on, or NULL if the model has none. */
const struct counter_states *counter_states_named(const struct mtps_model *m, const char *name);

/* Returns the counter state of the key at index `place` in one file. It lies inside the file's sections even if they
 * were not checked. */
struct text counter_states_at(const struct counter_states *layer, size_t place);
/* Returns the counter's state for the group with this key, which is safe for the functions of
 * data/counters/arithmetic. It is empty if the group has none, or if a file that was opened without its checks has a
 * damaged one. */
struct text counter_states_find(const struct counter_states *s, uint64_t key);
/* Finds the states of keys[n] as counter_states_find() does, but faster, because it prefetches. */
void counter_states_find_all(const struct counter_states *s, const uint64_t *keys, size_t n, struct text *out);

#endif
