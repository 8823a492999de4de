/* Detects labels that are on the wrong rows, or inverted, in both the test rows and the newest training rows.
 * Comparing the models cannot show that, since the new one has learnt the fault and wins. The guard's rule
 * `label_signal` (worker/guard/rules.h) can: in each recent test the model ranked the labels better than chance, but
 * the served model cannot rank those of the current test.
 *
 * New ids or a repaired leak would harm the served model in the same way. So the labels are doubted only if the new
 * model cannot rank them either, or if the served one ranks them in reverse. A refused test records no ranking
 * quality, so a lasting change is accepted once the good tests are no longer among the recent ones. */
#ifndef MTPS_CLI_RETRAIN_MISPLACED_LABELS_H
#define MTPS_CLI_RETRAIN_MISPLACED_LABELS_H

#include "cli/eval/against.h"

#define MISPLACED_LABELS_KEY "signal" /* key in a test's description (survey.h): how well its labels were ordered */

/* Whether the labels of the current test seem to be on the wrong rows. `tonight` is how well the new and the served
 * model rank them, as 2 AUC - 1. `usual` is the lowest such value of the recent tests. */
bool misplaced_labels_show(struct label_signal tonight, double usual);

/* Returns the JSON that records how well the new model orders each task's labels, from signals[FACTS_TASKS], or NULL
 * without memory. */
json_t *misplaced_labels_describe(const struct settings *s, const struct label_signal *signals);

/* Whether some task's labels seem to be on the wrong rows, or inverted, which *why then describes. */
bool misplaced_labels_find(const struct settings *s, const json_t *tests, const struct label_signal *signals,
                           struct error *why);

#endif
