/* If labels sit on the wrong rows, or are inverted, in both the test and the newest training rows, the model that has
 * learnt the fault wins the comparison. The guard's rule `label_signal` (worker/guard/rules.h) shows that: each recent
 * test had labels that its new model could order, but the served model cannot order tonight's.
 *
 * New ids or a repaired leak have the same effect on the served model. So the labels are doubted only if the new model
 * cannot order them either, or if the served one orders them upside down. A refused test adds no signal to the
 * recent ones, so a change is believed once it has outlasted them. */
#ifndef MTPS_CLI_RETRAIN_MISPLACED_LABELS_H
#define MTPS_CLI_RETRAIN_MISPLACED_LABELS_H

#include "cli/eval/against.h"

#define MISPLACED_LABELS_KEY "signal" /* key in a test's description (survey.h): how well its labels were ordered */

/* Whether the labels of the current test seem to be on the wrong rows, by how well the models order them
 * (`tonight`). `usual` is the least such figure of the recent tests. */
bool misplaced_labels_show(struct label_signal tonight, double usual);

/* Returns the JSON that records how well the new model orders each task's labels, from signals[FACTS_TASKS], or NULL
 * without memory. */
json_t *misplaced_labels_describe(const struct settings *s, const struct label_signal *signals);

/* Whether some task's labels seem to be on the wrong rows, or inverted, which *why then describes. */
bool misplaced_labels_find(const struct settings *s, const json_t *tests, const struct label_signal *signals,
                           struct error *why);

#endif
