/* Finds test labels that may be broken, and that --count-test would add to a counter.
 *
 * The labels are judged by the run's own scores, whose counters go on through the test. A version's counters end
 * before the test, so its scores may be far off on sound labels. */
#ifndef MTPS_CLI_RETRAIN_DOUBTED_LABELS_H
#define MTPS_CLI_RETRAIN_DOUBTED_LABELS_H

#include <jansson.h>

#include "cli/eval/against.h"
#include "worker/eval/scorer.h"

/* Scores the test rows of `scorer`, and finds the tasks whose labels a counter reads and the predictions contradict.
 * Collective. *out gets an object with the ratio of labels to predictions for each such task, or NULL if there is
 * none. The caller releases it. */
enum status doubted_labels_find(const struct scorer_spec *scorer, const struct test_facts *facts, json_t **out,
                                struct error *err) MUST_USE;

#endif
