/* Sums the losses of a candidate bundle and of the served one on the same test rows, for the test of whether the
 * candidate is worse (worker/judge/judge.h). The rows' scores and labels are spread over the workers' threads. */
#ifndef MTPS_CLI_EVAL_PAIRED_LOSSES_H
#define MTPS_CLI_EVAL_PAIRED_LOSSES_H

#include "cli/eval/outcomes.h"
#include "model/assemble/factors.h"
#include "worker/judge/judge.h"

struct paired_task {
    /* Both models' outcomes on the same rows. `served` is NULL for a new task. */
    const struct row_outcomes *candidate, *served;
    size_t in_candidate, in_served; /* the task's index in each model */
    const struct factors *candidate_factors, *served_factors;
};

/* Sums both models' losses into j->evidence, on every worker. Collective. Both losses use the candidate's labels. */
enum status paired_losses_sum(const struct paired_task *task, const struct test_slices *slices, struct judging *j,
                              struct error *err) MUST_USE;

#endif
