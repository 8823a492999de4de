/* If both the test and the newest training rows have lost a task's labels, the model that has learnt the fault wins
 * the comparison. Only the earlier rates can show that, by the guard's rule `label_rate` (worker/guard/rules.h).
 *
 * A refused retraining costs more than a pass that is set aside, and a holiday must not cost one. So the rate must
 * also have collapsed, and a new rate is believed in its third test. Labels that are all equal are believed only if
 * most earlier tests had such labels too, as when they always arrive days later. */
#ifndef MTPS_CLI_RETRAIN_LOST_LABELS_H
#define MTPS_CLI_RETRAIN_LOST_LABELS_H

#include "worker/guard/series.h"

/* The shares of one task's labels that are not 0. A point without rows has n = 0. */
struct label_rates {
    bool is_binary;
    struct point tonight;
    struct series tests; /* the rates of the earlier tests */
    struct point newest; /* the rate in the log's newest rows, as many as the test has */
};

/* How far a task has lost its labels. A rate that has fallen, but not collapsed, only gets a warning. */
enum label_loss { LABELS_SOUND, LABELS_FALLEN, LABELS_COLLAPSED, LABELS_ALL_EQUAL };

#define LOST_LABELS_HINT "repair these rows; if they are right, use --force, or add the task to guard.ignore"

/* Judges whether a task has lost its labels. Unless they are sound, *usual gets their earlier rate. */
enum label_loss lost_labels_find(const struct label_rates *r, double *usual);

#endif
