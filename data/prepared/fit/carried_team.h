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

/* Of `spec`, the functions below read only `data`, `which`, `n`, `team`, `threads`, `progress` and `arg`. The
 * settings' features and tasks decide which columns a row's fingerprint covers. */

/* Arranges that computing the counters of data.train also saves their final states for checkpoints, so that the
 * files need not be read twice. It does so by pointing c->past.keeper to c->keeper, and does nothing if c->after has
 * those states already. spec->which is borrowed. */
enum status carried_expect(struct carried *c, const struct settings *s, const struct finished_counts_states *spec,
                           struct error *err) MUST_USE;
/* Sets c->after, the counters' states after the training files. They are taken from the computation of those files'
 * counters, if that has happened since carried_expect(). Otherwise they come from data.cache, or from reading the
 * files once more. `digest` names the training data in the cache. From then on, counters continue from these states
 * instead of reading the training files. */
enum status carried_finish(struct carried *c, const struct settings *s, const struct finished_counts_states *spec,
                           const char *digest, struct error *err) MUST_USE;

/* Sets c->after, the counters' states after the training files, by counting those in one process and without the
 * cache. */
enum status carried_count(struct carried *c, const struct settings *s, const struct finished_counts_states *spec,
                          struct error *err) MUST_USE;

/* Returns the worker that hashes and copies a file of counter states. Each worker counts one range of group hashes,
 * and this is the one whose range has the middle of the file. It has usually written or read the file itself, so its
 * host still has it in the page cache. */
size_t carried_owner(const struct carried *c, uint64_t file, const struct team *team);

#endif
