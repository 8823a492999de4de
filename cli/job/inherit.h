/* A run that continues from a checkpoint takes from it the keys for which retrieval has defaults
 * (common/config/load/retrieval_defaults.h), and own_dim (own_dim.h there).
 * The leader does so first, and then tells the others. */
#ifndef MTPS_CLI_JOB_INHERIT_H
#define MTPS_CLI_JOB_INHERIT_H

#include "cli/job/job.h"
#include "common/store/mirror/mirror.h"

/* Takes the inherited keys from the checkpoint at `resume`, or if that is NULL from that of `hot`, if it is open. */
enum status inherit_from_checkpoint(struct settings *s, const char *resume, const struct hot_start *hot,
                                    struct error *err) MUST_USE;

/* Takes the inherited keys of a followed job from its own run, or else from the replayed one, or else from
 * hot_start.from, which is then left open in `hot`. `replay` may be NULL. */
enum status inherit_from_journal(struct settings *s, const char *replay, struct hot_start *hot,
                                 struct error *err) MUST_USE;

/* Gives the leader's inherited values to the other ranks and to its mirror, which may be NULL. Collective. */
enum status inherit_share(struct job *j, struct mirror *mirror, struct error *err) MUST_USE;

#endif
