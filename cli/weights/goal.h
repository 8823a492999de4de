/* What `mtps weights` is asked for: a goal, constraints, and the ranges of the parameters.
 * The goal and the constraints are about the change of a metric from that of a baseline. */
#ifndef MTPS_CLI_WEIGHTS_GOAL_H
#define MTPS_CLI_WEIGHTS_GOAL_H

#include "data/feature/ranking/ranking.h"

enum { GOAL_MOST_WORDS = 64 }; /* the most uses of --require, and of --range */

/* The options of `mtps weights`, as they were typed. */
struct goal_args {
    const char *score, *baseline; /* the values of --score and --baseline, or NULL */
    const char *goal;
    bool minimize;
    const char *constraints[GOAL_MOST_WORDS], *ranges[GOAL_MOST_WORDS];
    size_t n_constraints, n_ranges;
    double margin;
    size_t trials;
};

enum measure_kind { MEASURE_GAUC, MEASURE_GXAUC, MEASURE_NDCG };

/* One metric of one task. */
struct measure {
    const char *name; /* the task and metric, such as "like.gauc" */
    size_t task;      /* the measured task, as an index in settings.scores */
    enum measure_kind kind;
    size_t k;    /* the cutoff of nDCG */
    double sign; /* 1 if more is wanted, and -1 if less is */
    /* For a constraint: the worst allowed change of the metric from the baseline. The constraint holds if sign *
     * change >= sign * bound. */
    double bound;
    bool relative; /* the bound is a share of the baseline's value */
};

/* The range in which a parameter is searched, with both ends included. One that is not searched has low == high. */
struct param_range {
    double low, high;
    bool log;
};

struct goal {
    const struct settings *settings; /* borrowed */
    struct ranking *ranking;
    size_t score; /* the named score whose parameters are searched */
    /* The baseline ranks by a task, or by a named score with its configured parameters. */
    const char *baseline_name;
    size_t baseline;
    bool baseline_is_task;
    /* The metrics to compute, in this order: the one to optimise, one for each constraint, and then those of the
     * other tasks, which are only reported. */
    struct measure *measures;
    size_t n_measures, n_constraints;
    size_t n_tried;             /* how many leading `measures` are computed for every set of weights that is tried */
    struct param_range *ranges; /* [ranking->n_params] */
    double margin;              /* the safety margin of the constraints, in standard errors */
    size_t trials;
    struct arena arena;
};

/* Checks that goal_open() has what it needs: a goal in `args`, and a named score, data.group and data.valid in the
 * settings. Gives ST_USAGE if one is missing. */
enum status goal_check_keys(const struct goal_args *args, const struct settings *s, struct error *err) MUST_USE;

/* Makes the goal from the command line. ST_USAGE names the option that is wrong. Close the goal also after a
 * failure. */
enum status goal_open(const struct goal_args *args, const struct settings *s, struct goal *out,
                      struct error *err) MUST_USE;
void goal_close(struct goal *g);

static inline bool goal_is_constraint(const struct goal *g, size_t measure)
{
    return measure >= 1 && measure <= g->n_constraints;
}

/* The named score that --score names, or the only one if `name` is NULL. */
enum status goal_find_score(const struct settings *s, const char *name, size_t *out, struct error *err) MUST_USE;

#endif
