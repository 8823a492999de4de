/* What a bundle achieves on test rows when they are sent to it as requests. The results stay apart by
 * row or by user, so that those of two bundles can be paired.
 *
 * The members of a team share the work. Its leader gets all outcomes, and the others get none. */
#ifndef MTPS_CLI_EVAL_OUTCOMES_H
#define MTPS_CLI_EVAL_OUTCOMES_H

#include "cli/predict/from_bundle.h"
#include "common/base/team.h"

struct row_outcomes {
    /* [n_rows, n_ranking_tasks] A row that cannot be read keeps its place, with a label and a score of NaN. */
    struct row_outcome {
        float label, weight, score;
    } * v;
    size_t n_rows, capacity;
    /* The rows that are no later than the bundle's newest counted row, and than its newest learnt one. */
    size_t n_covered, n_early;
};
/* The caller frees out->v, also after a failure. */
enum status outcomes_of_rows(const struct from_bundle_spec *spec, const struct team *team,
                             struct row_outcomes *out, struct error *err) MUST_USE;

struct user_outcomes {
    struct user_outcome {
        uint64_t user; /* a hash */
        size_t hits, targets;
    } * v; /* [n] sorted by user */
    size_t n;
};
/* Measures lists of top_k items on the positive rows of a retrieval task, as served.recall does. The
 * caller frees out->v, also after a failure. */
enum status outcomes_of_users(const struct from_bundle_spec *spec,
                              const struct team *team, size_t task, size_t top_k,
                              struct user_outcomes *out, struct error *err) MUST_USE;

#endif
