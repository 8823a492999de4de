/* Loads or computes the counters' states that a training's checkpoints store (carried.h), and shares them among the
 * workers. The states stay in files, and only summaries and file names are sent. All functions but the last two are
 * collective, and are called in the order of this file. */
#ifndef MTPS_DATA_PREPARED_FIT_CARRIED_TEAM_H
#define MTPS_DATA_PREPARED_FIT_CARRIED_TEAM_H

#include "data/prepared/fit/carried.h"

/* Gives every worker the leader's counter states and erased ids. Each worker verifies some of the files that hold
 * the states. */
enum status carried_share(struct carried *c, const struct settings *s, const struct team *team,
                          struct error *err) MUST_USE;

/* The functions below read only these members of `spec`: `data`, `which`, `n`, `team`, `threads`, `progress` and
 * `arg`. They need the settings' features and tasks to choose the columns of a row's fingerprint, the hash by which
 * a repeated row is recognised. */

/* Call before the counters of data.train are computed. It makes that computation also save the counters' final
 * states, which checkpoints store, so that the files need not be read twice. For that it points c->past.keeper to
 * c->keeper. It does nothing if c->after already has those states. spec->which is borrowed. */
enum status carried_expect(struct carried *c, const struct settings *s, const struct finished_counts_states *spec,
                           struct error *err) MUST_USE;
/* Sets c->after to the counters' states at the end of the training files. If the counters have been computed since
 * carried_expect(), it uses that result. Otherwise it loads the states from data.cache, under the training data's
 * `digest`, or reads the files once more. Later rows, such as test rows, then continue from these states without
 * reading the training files. */
enum status carried_finish(struct carried *c, const struct settings *s, const struct finished_counts_states *spec,
                           const char *digest, struct error *err) MUST_USE;

/* Sets c->after, the counters' states after the training files, by counting those in one process and without the
 * cache. */
enum status carried_count(struct carried *c, const struct settings *s, const struct finished_counts_states *spec,
                          struct error *err) MUST_USE;

/* Returns the worker that should hash and copy a file of counter states. The counters' groups are divided among the
 * workers by hash range, and this is the worker responsible for the groups in the middle of the file. It has usually
 * just written or read the file, so its host has it in the page cache. */
size_t carried_owner(const struct carried *c, uint64_t file, const struct team *team);

#endif
