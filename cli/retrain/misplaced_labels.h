/* If labels sit on the wrong rows, or are inverted, in both the test and the newest training rows, the model that has
 * learnt the fault wins the comparison. The guard's rule `label_signal` (worker/guard/rules.h) shows that: the served
 * model ordered the labels of its own test, but cannot order tonight's.
 *
 * New ids or a repaired leak have the same effect on the served model. So the labels are doubted only if the new model
 * cannot order them either, or if the served one orders them upside down. */
#ifndef MTPS_CLI_RETRAIN_MISPLACED_LABELS_H
#define MTPS_CLI_RETRAIN_MISPLACED_LABELS_H

#include "cli/eval/against.h"
#include "cli/retrain/runs.h"

/* `usual` is 2 AUC - 1 on the served model's own test, and `size` is the number of its rows over tonight's. */
bool misplaced_labels_show(struct label_signal tonight, double usual, double size);

/* Leader. `test` is tonight's test.json, and signals[FACTS_TASKS] are from the comparison. Describes the fault in *why. */
bool misplaced_labels_find(const struct settings *s, const struct run_series *runs,
                           const json_t *test, const struct label_signal *signals,
                           struct error *why);

#endif
