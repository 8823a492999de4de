/* Decides which versions a job that follows a log publishes. A version's number is in the
 * journal before the version is written, so a replay gives each number the same model, and
 * writes those that a kill has left out.
 *
 * Any worker may call these functions; they do something only at a leader that publishes. */
#ifndef MTPS_WORKER_FOLLOW_VERSIONS_H
#define MTPS_WORKER_FOLLOW_VERSIONS_H

#include "worker/follow/follow_run.h"

/* The model at this moment. */
struct version_offer {
    bool fit;             /* to be served */
    const bool *withheld; /* [n_tasks] or NULL */
};

/* After a pass that was trained on. */
enum status versions_after_pass(struct follow_run *f, const struct follow_pass *p,
                                const struct version_offer *offer,
                                struct error *err) MUST_USE;
/* At the journal's end: publishes the model if the folder lacks it, as after a rollback. */
enum status versions_caught_up(struct follow_run *f, const struct version_offer *offer,
                               struct error *err) MUST_USE;

#endif
