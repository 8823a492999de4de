/* For `mtps eval --against` and `mtps retrain`: scores the same test rows with a new bundle and with the served one,
 * and asks worker/judge/judge.h whether the new one is worse.
 *
 * Tasks are paired by name, or as the bundle's hot_start.rename says.
 *
 * Each model is first scored with its own side tables, as it would be served, so that a broken table shows. But a
 * newer table also favours the new model, since the served one lacks the newest items. So if the tables differ, the
 * models are compared once more with the same ones, and the stricter verdict counts.
 *
 * Counters normally come from the states stored in the bundle. A bundle that was exported with the default options
 * recomputes them from the data files instead, if the other model does so or if its states already include the test
 * rows. */
#ifndef MTPS_CLI_EVAL_AGAINST_H
#define MTPS_CLI_EVAL_AGAINST_H

#include "cli/eval/findings.h"
#include "cli/predict/from_bundle.h"
#include "common/base/team.h"

enum { FACTS_TASKS = 64 };

/* Facts about the test rows, from a caller that also has the training log. The struct has no pointers. An unknown
 * time is NaN. */
struct test_facts {
    uint64_t rows; /* the test's rows; a large one is sampled (worker/judge/sample.h); 0: all are compared */
    /* The time at which the training log ends. It ignores a thin tail of later rows, which come from devices whose
     * clocks are ahead. */
    double log_end;
    bool has_learnt_rows; /* some test rows were trained on, so rows up to the time `old_until` are skipped */
    double old_until;
    double arrived[FACTS_TASKS]; /* the share of each task's labels that has arrived */
};

static inline double facts_arrived(const struct test_facts *facts, size_t task)
{
    return task < FACTS_TASKS ? facts->arrived[task] : 1;
}

struct against_spec {
    const struct test_facts *facts; /* or NULL */
    struct from_bundle_spec candidate;
    const char *served;      /* a folder or an address of versions */
    unsigned open_flags;     /* for mtps_open() of the newest served version */
    const struct team *team; /* the workers that share the scoring; the result does not depend on them */
    /* NULL, or [FACTS_TASKS]. On the leader, it gets how well each model orders the test labels of each of the
     * candidate's tasks. */
    struct label_signal *signals;
};

/* Compares the new bundle (the candidate) with the served one on the test rows. Collective. The leader gets the
 * verdicts in *result, as JSON (findings.h). If no version is served yet, the candidate cannot be judged worse.
 * ST_DATA if the test rows are too few, or if a bundle's counters already include them. */
enum status against_compare(const struct against_spec *spec, json_t **result, struct error *err) MUST_USE;

#endif
