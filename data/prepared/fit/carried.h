/* What a run carries in its checkpoints for itself and for the runs that start from it, besides the
 * model: the states of its counters (data/counters/snapshots.h), and the ids that `mtps forget`
 * has erased from it or from an earlier run. */
#ifndef MTPS_DATA_PREPARED_FIT_CARRIED_H
#define MTPS_DATA_PREPARED_FIT_CARRIED_H

#include "common/base/mem.h"
#include "common/store/ckpt/ckpt_erasure.h"
#include "data/counters/finished/finished_counts.h"

/* Snapshots, as an array of a checkpoint. It is absent if `stored` is empty. */
struct carried_states {
    struct text stored;
    struct text snapshots; /* a part of it */
};

struct carried {
    struct data_cfg *data;        /* whose counter_past is `past` */
    struct arena *arena;          /* owns all */
    struct carried_states before; /* that a hot start has brought */
    struct carried_states after;  /* the training files; a followed job has none */
    struct erased_ids erased;
    bool is_followed;
    struct counter_past past; /* of `before` and `erased` */
};

/* Makes one that has nothing. `data` must not be used for counting once the arena is closed. */
enum status carried_create(struct data_cfg *data, struct arena *arena,
                           struct carried **out, struct error *err) MUST_USE;
/* Copies those of a checkpoint. ST_NOINPUT if they are damaged. */
enum status carried_read(struct carried *c, struct ckpt *ckpt,
                         struct error *err) MUST_USE;
/* Both of these, for a command that scores with the checkpoint or exports it. */
enum status carried_attach(struct settings *s, struct ckpt *ckpt,
                           struct error *err) MUST_USE;

/* These copy what they are given. `states` is c->before or c->after. */
enum status carried_set_states(struct carried *c, struct carried_states *states,
                               struct text snapshots, struct error *err) MUST_USE;
enum status carried_set_erased(struct carried *c, struct erased_ids erased,
                               struct error *err) MUST_USE;

/* Says that a followed job uses it. To such a job, every later row of an id that it has erased is
 * new. So it skips rows only for the ids whose `until` is finite, which a hot start has brought. */
void carried_follow(struct carried *c);

/* Collective. Gives every member the leader's `before` and `erased`. */
enum status carried_share(struct carried *c, const struct team *team,
                          struct error *err) MUST_USE;

/* Whether mtps computes the counter, because the files have no column of its name. */
bool carried_is_computed(const struct raw_columns *columns,
                         const struct counter_cfg *cfg);

/* Collective. Appends to the leader's `out` a snapshot of each of the spec's counters after the rows
 * of data.train. Only `data`, `which`, `n`, `team`, `progress` and `arg` of the spec are read.
 * `data` is the member of a struct settings, whose features and tasks say what tells rows apart. */
enum status carried_count(const struct settings *s,
                          const struct finished_counts_states *spec, struct buffer *out,
                          struct error *err) MUST_USE;

/* Collective. Sets the leader's `after` in this way, unless it has one or the states exceed
 * data.join_memory. The result is kept in data.cache under the digest of the training data, if that
 * is not NULL. */
enum status carried_finish(struct carried *c, const struct settings *s,
                           const struct finished_counts_states *spec, const char *digest,
                           struct error *err) MUST_USE;

/* The time of the latest row that the snapshots of these counters hold, or NaN. */
double carried_latest(const struct data_cfg *data, struct text snapshots);

/* Gives the arrays that a checkpoint must have, which borrow from `c`, and returns their number. */
enum { CARRIED_ARRAYS = 4 };
size_t carried_arrays(const struct carried *c, struct named_array out[CARRIED_ARRAYS]);

#endif
