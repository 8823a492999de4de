/* For `mtps eval --against` and `mtps retrain`: scores the same test rows with a bundle and with the served one, and
 * asks the judge (worker/judge/judge.h) whether the bundle is worse.
 *
 * Tasks are paired by name, or as the bundle's hot_start.rename says.
 *
 * Each model is first scored as it would be served, which finds a broken side table. But a newer table also flatters
 * a model, since the served one does not know the newest items. So if the tables differ, the models are compared
 * once more with the same ones, and the stricter result counts.
 *
 * A bundle that was exported with the defaults recomputes its counters from the data files, in place of using their
 * stored states, if the other model does so or if those states already include the test rows. */
#ifndef MTPS_CLI_EVAL_AGAINST_H
#define MTPS_CLI_EVAL_AGAINST_H

#include "cli/eval/findings.h"
#include "cli/predict/from_bundle.h"
#include "common/base/team.h"

enum { FACTS_TASKS = 64 };

/* What a caller that has the log knows about the test rows. It is plain data. A time that is unknown is NaN. */
struct test_facts {
    uint64_t rows; /* the test's rows; a large one is sampled (worker/judge/sample.h); 0: all are compared */
    /* The time of the last row that the models' counters cover, apart from rows whose clocks are ahead. */
    double log_end;
    bool has_learnt_rows; /* the test has a few learnt rows; all up to `old_until` are left out */
    double old_until;
    double arrived[FACTS_TASKS]; /* the share of each task's labels that has arrived */
};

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

/* Compares the candidate with the served bundle. Collective. The leader's *result is that of findings.h. If no
 * version is served yet, nothing is worse. ST_DATA if the test rows cannot decide: they are too few, or a bundle's
 * counters already include them. */
enum status against_compare(const struct against_spec *spec, json_t **result, struct error *err) MUST_USE;

#endif
