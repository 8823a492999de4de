/* The *histories* of a list counter: for each group, the distinct values of its training rows, of
 * which the latest `last` are kept. They are the values of a list without times, and they tell the
 * evaluation of a retrieval task what a user has seen.
 *
 * Other counters are computed while the files are parsed, from all rows. A list without times has
 * no order that keeps held-out rows apart, so it is made afterwards, from the rows that training
 * has selected. A prepared row holds only a *reference* in its place, and a batch gets the ids.
 *
 * The seen items (common/config/seen.h) come from all rows instead, and have no limit. Each has the
 * *moment* since which it is seen, so that a held-out row sees neither itself nor its future.
 * Reading a row twice changes nothing.
 *
 * Every worker has all histories. Any number of threads may read them while nobody changes them. */
#ifndef MTPS_DATA_PREPARED_RETRIEVAL_HISTORIES_H
#define MTPS_DATA_PREPARED_RETRIEVAL_HISTORIES_H

#include <math.h>

#include "common/base/containers/sets.h"
#include "data/counters/arithmetic/reader.h"

/* The array of a checkpoint, of type DTYPE_U8, that has the bytes of histories_pack(). */
#define HISTORIES_ARRAY "histories"

/* A *moment* is the time from which an item counts as seen by a user, so that an evaluated row does not see its own
 * future. An item of a learnt row counts as seen before all times, since a bundle of the model knows that row. For
 * any other row, the moment is its time. If it has none, it is one of the four constants below, by the row's use. */
#define MOMENT_LEARNT (-(double)INFINITY)
#define MOMENT_VALID 1e300
#define MOMENT_EVAL 2e300
/* The next two constants mark items from rows without a time that were not trained on. Such an item counts as seen
 * by the user, except when that very row is evaluated later: it could then never be recommended. */
#define MOMENT_LEFT_OUT 3e300            /* neither training, validation nor testing selects the row */
#define MOMENT_UNUSED ((double)INFINITY) /* the row is not trained on, but may be a test row */

struct group_history {
    uint32_t *codes; /* [n] the group's ids, as indices into counter_histories.ids, the oldest first */
    double *moments; /* [n] since when each item is seen; NULL if all are MOMENT_LEARNT */
    double tested;   /* the earliest time (or MOMENT_EVAL) of the group's rows in data.eval, or INFINITY */
    uint32_t n, capacity;
    uint64_t turn; /* the serial number of the histories_merge() that has last changed the group */
    uint64_t step; /* the training step of the group's last row; 0 until histories_expire() sets it */
};

/* The histories of all groups of one counter. */
struct counter_histories {
    const struct counter_cfg *cfg;
    uint64_t earlier_definition; /* counter_definition() of the older counter whose histories this continues, or 0 */
    bool is_restarted;   /* the counter begins anew, so merging skips the histories of a hot start's checkpoint */
    struct text_set ids; /* the distinct ids; a history holds their indices, or *codes* */
    /* [ids.n] The key of each id for a feature with `key: hash`, and with `key: uint64`. */
    struct id_keys {
        uint64_t hash, number;
    } * keys;
    uint64_t *id_steps; /* [ids.n] the training step of each id's last row, as in group_history.step */
    struct key_set groups;
    struct group_history *v; /* [groups.n] */
    uint64_t *parts;         /* [groups.n, cfg->of.n] the hashes of each group's `of` values (counters/key.h) */
    size_t max_keys, max_id_steps, max_groups, max_parts;
    /* An index of the long lists of seen items: each pair of a group and an id's code, and the id's position in the
     * group's list. */
    struct key_set pairs;
    uint32_t *pair_places;
    size_t max_pair_places;
    /* What has changed since histories_restart_changes(). A group has changed if the serial number of its last merge
     * (`turn`) is at least `changed_since`. The groups in `forgotten` have been removed or have lost ids. Before the
     * first call, changed_since is 0, and `forgotten` is empty. */
    uint64_t changed_since;
    struct key_set forgotten;
};

struct histories {
    struct counter_histories *v; /* [n] in the order of data.counters */
    size_t n;
    const struct counter_cfg *longest_list; /* the result of seen_longest_list() */
};

/* Makes empty histories for each counter of counter_has_histories(). The settings are borrowed. Close them also
 * after a failure. */
enum status histories_open(const struct settings *s, struct histories *out, struct error *err) MUST_USE;
void histories_close(struct histories *h);

/* ---- reading ---- */

/* Returns the histories of the counter with this name. NULL if it has none, or if h or the name is NULL. */
const struct counter_histories *histories_named(const struct histories *h, const char *counter);
/* Returns a group's history, which is empty for an unknown group. */
const struct group_history *histories_find(const struct counter_histories *c, uint64_t group);
/* Whether the group had seen its j-th item before a row with this moment: the row's time, or a MOMENT_ constant. */
static inline bool histories_has_seen(const struct group_history *g, size_t j, double moment)
{
    return !g->moments || g->moments[j] < moment || g->moments[j] >= MOMENT_LEFT_OUT;
}
/* Whether the model has learnt a row of this user (or other group) and item. `c` must be the histories of the seen
 * items. */
bool histories_have_learnt(const struct counter_histories *c, uint64_t group, struct text id);
/* Appends the counter state that a bundle has for the i-th group (data/counters/arithmetic/state.h), or nothing if
 * it is empty. It has the items seen before `moment`, a time or a MOMENT_ constant; INFINITY gives all. */
void histories_state(const struct counter_histories *c, size_t i, double moment, struct buffer *out);

/* ---- changing ---- */

/* Adds a row's id to its group's history, as the latest so far. `moment` is since when it is seen. is_tested: the
 * row is one of data.eval. */
enum status histories_add_seen(struct counter_histories *c, const struct counter_row *row, double moment,
                               bool is_tested, struct error *err) MUST_USE;
/* For a hot start: forgets which seen items came from the earlier run's validation and test rows, since the new run
 * splits its rows anew. Those without a time get MOMENT_UNUSED, like the items of any row that was not learnt. */
void histories_end_holding(struct histories *h);

/* Removes the groups and the ids for which a function is true. Either may be NULL. */
struct histories_removal {
    bool (*group_leaves)(void *arg, const struct counter_histories *c, size_t group);
    bool (*id_leaves)(void *arg, const struct counter_histories *c, size_t code);
    void *arg;
};
enum status histories_remove(struct counter_histories *c, const struct histories_removal *what,
                             struct error *err) MUST_USE;

/* If the histories take more than about so many bytes, removes the groups that have changed least recently, until a
 * quarter of that memory is free. */
enum status histories_limit(struct counter_histories *c, uint64_t bytes, struct error *err) MUST_USE;
/* Training steps of a followed job, for histories_expire(), with overdue <= expired <= now. */
struct histories_expiry {
    uint64_t now, expired, overdue;
};
/* Removes the groups that have had no row since the training step steps.expired. Ids that no row has had since then
 * are removed from everybody's seen items. Removing copies all that remains, so it is put off until some group or id
 * is older than steps.overdue. Call it after each pass; the groups and ids of that pass get the step steps.now. */
enum status histories_expire(struct counter_histories *c, struct histories_expiry steps, struct error *err) MUST_USE;
/* Returns the serial number (`turn`) for the next histories_merge(). It is above that of any merge that has changed
 * a group. */
uint64_t histories_next_turn(const struct histories *h);
/* Begins a new record of which groups change. Call it after copying all changes so far. */
void histories_restart_changes(struct histories *h);

/* ---- as bytes ---- */

/* Appends the bytes of all histories. Equal histories give equal bytes, which have only the ids that some group
 * holds. */
void histories_pack(const struct histories *h, struct buffer *out);
/* Whether packed histories have the oldest format. That stores no separate seen items, only the items of the longest
 * list counter. */
bool histories_are_released(struct text bytes);
/* A value for the `turn` of histories_merge() that restores stored histories: each group keeps the serial number and
 * the training step of its last change, as they were packed. */
#define HISTORIES_OWN_TURNS UINT64_MAX
/* Merges packed histories, which come from later rows, into `h`. The bytes must be aligned to 8. The changed groups
 * get the serial number `turn`. Histories of a counter whose definition has changed are ignored. ST_DATA if the
 * bytes are damaged. */
enum status histories_merge(struct histories *h, struct text bytes, uint64_t turn, struct error *err) MUST_USE;

#endif
