/* Connects the guard (worker/guard/guard.h) with the loop, the journal and the reports.
 *
 * A `pass` record gets "rule" and "aside" (why) or "finding" (of a pass that is learnt), and
 * "accepts", the earlier passes that a lasting change clears. A `gate` record follows a pass
 * whose model has a finding: {pass, held, why, waiting, released: [task]}. */
#ifndef MTPS_WORKER_FOLLOW_GATES_H
#define MTPS_WORKER_FOLLOW_GATES_H

#include "worker/follow/follow_run.h"
#include "worker/guard/guard.h"

/* Collective. Sets f->gates, which must be closed also after a failure. */
enum status gates_open(struct follow_run *f, struct error *err) MUST_USE;
void gates_close(struct gates *g);

/* These are the hooks_ functions of follow_run.h. */
enum status gates_judge(struct follow_run *f, struct follow_pass *p,
                        struct error *err) MUST_USE;
void gates_after_step(struct gates *g, const struct trainer *t, uint64_t index,
                      uint64_t n_steps);
enum status gates_after_pass(struct follow_run *f, const struct follow_pass *p,
                             struct error *err) MUST_USE;

/* The rest is for the leader. */

/* Whether the model as it is now may be published, and without which tasks. */
const struct review *gates_review(const struct gates *g);
/* These two come after the model has been offered for publishing. */
void gates_report_pass(const struct follow_run *f, const struct follow_pass *p);
void gates_report_version(const struct follow_run *f);
/* The guard's state for a checkpoint, valid until the next call. */
enum status gates_state(struct gates *g, struct named_array *out,
                        struct error *err) MUST_USE;

#endif
