/* A run that continues from a checkpoint inherits from it the settings that the configuration leaves open and that
 * must not change: the defaults of retrieval (common/config/load/retrieval_defaults.h), and the tasks' private
 * embedding sizes (own_dim.h there). The leader reads them, and then tells the other ranks. */
#ifndef MTPS_CLI_JOB_INHERIT_H
#define MTPS_CLI_JOB_INHERIT_H

#include "cli/job/job.h"
#include "common/store/mirror/mirror.h"

/* Takes the settings that a run inherits (retrieval's defaults and own_dim) from the checkpoint at `resume`. If that
 * is NULL, it uses the checkpoint of `hot`, if open. */
enum status inherit_from_checkpoint(struct settings *s, const char *resume, const struct hot_start *hot,
                                    struct error *err) MUST_USE;

/* Takes the settings that a followed job inherits from its own run, or else from the replayed one, or else from
 * hot_start.from, which is then left open in `hot`. `replay` may be NULL. */
enum status inherit_from_journal(struct settings *s, size_t workers, const char *replay, struct hot_start *hot,
                                 struct error *err) MUST_USE;

/* Gives the settings that the leader has inherited from a checkpoint to the other ranks, and to the mirror, which
 * may be NULL. Collective. */
enum status inherit_share(struct job *j, struct mirror *mirror, struct error *err) MUST_USE;

#endif
