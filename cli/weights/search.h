/* The search for the weights of a named score. A *trial* measures one set of weights on the
 * validation examples. Ranking metrics have no gradient, so half of the trials are spread
 * evenly over the ranges, and the others lie ever closer around the best one so far.
 *
 * The best of many noisy estimates is mostly a lucky one. Each change therefore counts as
 * goal.margin standard errors worse than it was measured, in the goal and in the constraints.
 * Cross-validation over the groups tells what such a choice gains on groups that it has not
 * seen.
 *
 * Nothing is random, and the result does not depend on the number of threads. */
#ifndef MTPS_CLI_WEIGHTS_SEARCH_H
#define MTPS_CLI_WEIGHTS_SEARCH_H

#include "cli/weights/groups.h"

/* One metric on one data set, for the chosen weights. */
struct outcome {
    double baseline; /* the baseline's value; NaN if no group counts */
    struct change change;
    size_t n_groups;
};

struct search {
    const struct goal *goal; /* borrowed */
    size_t n_trials;
    double *params;         /* [n_trials, n_params] the weights that each trial has tried */
    struct fold_sums *sums; /* [n_trials, goal->n_tried] each metric's changes, summed by cross-validation fold */
    double *bounds;         /* [goal->n_tried] each constraint's bound, with relative ones made absolute */
    /* The chosen trial. If none meets the constraints, this is the one that comes closest. */
    size_t chosen;
    bool feasible;
    struct change cross_validated; /* the goal's change on groups that had no part in the choice */
    struct outcome *valid, *eval;  /* [goal->n_measures] results on validation and test rows; eval may be NULL */
    struct arena arena;
};

/* Runs the search. The evaluation examples may be NULL, and have no part in the choice. ST_DATA if the goal or a
 * constraint has too few groups. Close the search also after a failure. */
enum status search_run(const struct goal *goal, const struct stored_scores *valid, const struct stored_scores *eval,
                       size_t n_threads, struct search *out, struct error *err) MUST_USE;
void search_close(struct search *s);

/* The values of all parameters in a trial. */
const double *search_params(const struct search *s, size_t trial);
struct change search_change(const struct search *s, size_t trial, size_t measure);
bool search_is_feasible(const struct search *s, size_t trial);

/* Returns by how much a trial satisfies the constraint on metric `measure`, or a negative number if it violates it.
 * `c` is the trial's change of that metric, which is first made worse by `margin` standard errors. */
double search_slack(const struct search *s, size_t measure, struct change c, double margin);

#endif
