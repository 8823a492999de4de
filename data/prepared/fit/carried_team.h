/* How the workers of a training come by the counters' states (carried.h). Only summaries and the names of files
 * travel between them. All functions but the last two are collective, and come in this order. */
#ifndef MTPS_DATA_PREPARED_FIT_CARRIED_TEAM_H
#define MTPS_DATA_PREPARED_FIT_CARRIED_TEAM_H

#include "data/prepared/fit/carried.h"

/* Gives every worker the leader's struct carried. The workers divide the files of states among them to verify these. */
enum status carried_share(struct carried *c, const struct settings *s, const struct team *team,
                          struct error *err) MUST_USE;

/* Of `spec`, the functions below read only `data`, `which`, `n`, `team`, `threads`, `progress` and `arg`. The
 * features and tasks of the settings say what tells rows apart. */

/* Sets c->keeper up for the states after data.train, unless there is an `after`. While c->past.keeper points to it,
 * the pass that counts those files for their values gives the states too. `which` is borrowed. */
enum status carried_expect(struct carried *c, const struct settings *s, const struct finished_counts_states *spec,
                           struct error *err) MUST_USE;
/* Sets c->after from the pass of carried_expect(), or else from data.cache, or else from a pass of its own. `digest`
 * names the training data in the cache. From then on counters use `after` in place of the training files. */
enum status carried_finish(struct carried *c, const struct settings *s, const struct finished_counts_states *spec,
                           const char *digest, struct error *err) MUST_USE;

/* Sets c->after by counting the training files, in one process and without the cache. */
enum status carried_count(struct carried *c, const struct settings *s, const struct finished_counts_states *spec,
                          struct error *err) MUST_USE;

/* Returns the worker that hashes and copies a file of states. It owns the positions in the middle of the file, so it
 * has usually written or read the file itself, and its host still has it in memory. */
size_t carried_owner(const struct carried *c, uint64_t file, const struct team *team);

#endif
