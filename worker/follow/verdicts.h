/* Connects the guard (worker/guard/guard.h) with the loop, the journal and the reports.
 *
 * The verdict on a pass becomes a part of its record. A review record follows a pass whose model
 * has a finding (common/store/records.h). */
#ifndef MTPS_WORKER_FOLLOW_VERDICTS_H
#define MTPS_WORKER_FOLLOW_VERDICTS_H

#include "worker/follow/follow_run.h"
#include "worker/guard/guard.h"

/* Collective. Creates the guard and the report of passes, in f->verdicts. Close that also after a failure. */
enum status verdicts_open(struct follow_run *f, struct scorer_spec scorer, struct error *err) MUST_USE;
void verdicts_close(struct verdicts *g);

/* Collective. Lets the guard judge a pass. It may set a new pass aside, and gives the record of that pass its
 * verdict. */
enum status verdicts_judge(struct follow_run *f, struct follow_pass *p, struct error *err) MUST_USE;
/* Shows the guard the scores of step `index` of the pass. */
void verdicts_after_step(struct verdicts *g, const struct trainer *t, uint64_t index, uint64_t n_steps);
/* Collective. Reviews the model after a pass that was learnt. */
enum status verdicts_after_pass(struct follow_run *f, const struct follow_pass *p, struct error *err) MUST_USE;

/* The functions below are for the leader. */

/* Whether the model as it is now may be published, and without which tasks. */
const struct review *verdicts_review(const struct verdicts *g);
/* Report a pass, and a version. Call them after the model has been offered for publishing. */
void verdicts_report_pass(const struct follow_run *f, const struct follow_pass *p);
void verdicts_report_version(const struct follow_run *f);
/* Tells the report of passes the journal's last pass and the guard's latest review, when a job starts. Call it after
 * the guard's state has been restored. */
void verdicts_report_start(const struct follow_run *f);

#endif
