/* The *histories* of a list counter: for each group, such as a user, the latest `last` distinct ids in its training
 * rows. In a log without times, they are the values of list features. They also tell the evaluation of a retrieval
 * task which items a user has seen.
 *
 * Other counters are computed from all rows while the files are parsed. Without times, that would leak held-out rows
 * into the lists. So histories are built after parsing, from the training rows only. A prepared row holds just a
 * *reference* to its group's history, which is replaced by the ids when a batch is built.
 *
 * The list of seen items (common/config/seen.h) differs: it comes from all rows, and has no limit on its length.
 * Each item there has the *moment* from which it counts as seen, so that a held-out row sees neither itself nor its
 * future. Reading a row twice changes nothing.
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
 * future. A training row's item has MOMENT_LEARNT, which precedes all times, since an exported model knows all
 * training rows. For any other row, the moment is the row's time. If the row has no time, it is one of the next four
 * constants, depending on whether it is a validation row, a test row or neither. */
#define MOMENT_LEARNT (-(double)INFINITY)
#define MOMENT_VALID 1e300
#define MOMENT_EVAL 2e300
/* Moments for the items of rows that have no time and are not trained on. Such an item counts as seen by its user.
 * The exception is when that same row is later used as a test row, because its item could otherwise never be
 * recommended. */
#define MOMENT_LEFT_OUT 3e300            /* neither training, validation nor testing selects the row */
#define MOMENT_UNUSED ((double)INFINITY) /* the row is not trained on, but may be a test row */

struct group_history {
    uint32_t *codes; /* [n] the group's ids, as indices into counter_histories.ids, the oldest first */
    double *moments; /* [n] since when each item is seen; NULL if all are MOMENT_LEARNT */
    double tested;   /* when the group's first test row occurs; MOMENT_EVAL if untimed; INFINITY if none */
    uint32_t n, capacity;
    uint64_t turn; /* the serial number of the histories_merge() that has last changed the group */
    uint64_t step; /* the training step of the group's last row; 0 until histories_expire() sets it */
};

/* The histories of all groups of one counter. */
struct counter_histories {
    const struct counter_cfg *cfg;
    uint64_t earlier_definition; /* the hash of an older counter's settings, whose histories are taken over; or 0 */
    bool is_restarted;           /* the counter starts empty, and ignores the histories of a hot start's checkpoint */
    struct text_set ids;         /* the distinct ids; a history holds their indices, or *codes* */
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
    /* These track which groups have changed since the last call of histories_restart_changes(). A group has changed
     * if its `turn`, the serial number of the last merge that touched it, is at least `changed_since`. `forgotten`
     * has the groups that were removed or have lost ids. Before the first call, changed_since is 0, and `forgotten`
     * is empty. */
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
/* Whether a row should treat the j-th item in the history of its user (or other group) as already seen. `moment` is
 * that row's time, or a MOMENT_ constant if it has none. */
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

/* Appends a row's item to the seen items of the row's user (or other group). The item counts as seen from `moment`
 * on, which is a time or a MOMENT_ constant. is_tested says that the row is a test row (data.eval). */
enum status histories_add_seen(struct counter_histories *c, const struct counter_row *row, double moment,
                               bool is_tested, struct error *err) MUST_USE;
/* For a hot start: forgets which seen items came from the earlier run's validation and test rows, since the new run
 * chooses its own. If such a row had no time, its item gets MOMENT_UNUSED, which marks the item of any row that was
 * not trained on. */
void histories_end_holding(struct histories *h);

/* Callbacks that choose what to remove from the histories: each returns true for a group, or for an id, that is to
 * go. Either may be NULL. */
struct histories_removal {
    bool (*group_leaves)(void *arg, const struct counter_histories *c, size_t group);
    bool (*id_leaves)(void *arg, const struct counter_histories *c, size_t code);
    void *arg;
};
enum status histories_remove(struct counter_histories *c, const struct histories_removal *what,
                             struct error *err) MUST_USE;

/* Keeps the histories within about `bytes` of memory. If they exceed that, it removes the least recently changed
 * groups, until three quarters of `bytes` are in use. */
enum status histories_limit(struct counter_histories *c, uint64_t bytes, struct error *err) MUST_USE;
/* The training steps that histories_expire() compares with, where overdue <= expired <= now. `now` is the current
 * step. A group or id that was last seen before `expired` may be removed, and one last seen before `overdue`
 * triggers the removal. */
struct histories_expiry {
    uint64_t now, expired, overdue;
};
/* Removes the groups, such as users, that have had no row since the training step steps.expired. Items that no row
 * has had since then are also removed from all lists of seen items. A removal rebuilds all histories, so it is put
 * off until some group or item has been absent since steps.overdue. Call this after each pass: it also records
 * steps.now as the last step of that pass's groups and items. */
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
/* A value for the `turn` of histories_merge() that restores stored histories: each group keeps the serial number and
 * the training step of its last change, as they were packed. */
#define HISTORIES_OWN_TURNS UINT64_MAX
/* Merges packed histories, which come from later rows, into `h`. The bytes must be aligned to 8. The changed groups
 * get the serial number `turn`. Histories of a counter whose definition has changed are ignored. ST_DATA if the
 * bytes are damaged. */
enum status histories_merge(struct histories *h, struct text bytes, uint64_t turn, struct error *err) MUST_USE;

#endif
