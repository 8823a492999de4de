/* For `mtps eval --against` and `mtps retrain`: scores the same test rows with a bundle and with the
 * served one, and asks the judge (worker/judge/judge.h) whether the bundle is worse.
 *
 * Tasks are paired by name. Each model is first scored as it would be served, which finds a broken
 * side table. But a newer table also flatters a model, since the served one does not know the newest
 * items. So if the tables differ, the models are compared once more with the same ones, and the
 * stricter result counts. */
#ifndef MTPS_CLI_EVAL_AGAINST_H
#define MTPS_CLI_EVAL_AGAINST_H

#include "cli/eval/findings.h"
#include "cli/predict/from_bundle.h"
#include "common/base/team.h"

struct against_spec {
    struct from_bundle_spec candidate;
    const char *served;  /* a folder or an address of versions */
    unsigned open_flags; /* of mtps_open(), for its newest version */
    const struct team
        *team; /* whose members share the scoring; the result does not depend on it */
};

/* Collective. The leader's *result is that of findings.h. If no version is served yet, nothing
 * is worse. ST_DATA if the rows cannot decide: they are too few, or a bundle's counters cover them. */
enum status against_compare(const struct against_spec *spec, json_t **result,
                            struct error *err) MUST_USE;

#endif
