/* For `mtps eval --against` and `mtps retrain`: is a bundle worse than the served one on the same test rows?
 *
 * Tasks are paired by name. A retrieval task is judged by each user's recall, and any other by each
 * row's loss. The two models share most of the noise of a test, so it is the differences that are averaged. */
#ifndef MTPS_CLI_EVAL_AGAINST_H
#define MTPS_CLI_EVAL_AGAINST_H

#include "cli/predict/from_bundle.h"
#include "common/base/team.h"

struct against_spec {
    struct from_bundle_spec candidate;
    const char *served;  /* a folder or an address of versions */
    unsigned open_flags; /* of mtps_open(), for its newest version */
    const struct team
        *team; /* whose members share the scoring; the result does not depend on it */
};

/* Collective. The leader's *result is the JSON of `mtps eval --against`. If no version is served yet, nothing
 * is worse. ST_DATA if the rows cannot decide: they are too few, or a bundle's counters cover them. */
enum status against_compare(const struct against_spec *spec, json_t **result,
                            struct error *err) MUST_USE;

bool against_is_worse(const json_t *result);
/* Both give a line for each task. */
void against_describe(const json_t *result, const char *served, struct buffer *out);
void against_print(const json_t *result, const char *served);

#endif
