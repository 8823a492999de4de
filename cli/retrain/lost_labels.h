/* Detects that a task's labels have gone missing in both the test rows and the newest training rows. Comparing the
 * models cannot show that, since the new one has learnt the fault and wins. So the label rate is compared with that
 * of earlier tests, by the guard's rule `label_rate` (worker/guard/rules.h).
 *
 * Refusing a retraining costs more than setting aside a pass of a followed job, and must not happen for a mere
 * holiday. So the rate must also have collapsed, and a new rate is accepted as normal in its third test. Labels that
 * are all equal are accepted only if most earlier tests had such labels too, as when labels always arrive days
 * later. */
#ifndef MTPS_CLI_RETRAIN_LOST_LABELS_H
#define MTPS_CLI_RETRAIN_LOST_LABELS_H

#include "worker/guard/series.h"

/* The shares of one task's labels that are not 0. A point without rows has n = 0. */
struct label_rates {
    bool is_binary;
    struct point tonight;
    struct series tests; /* the label rates in the test rows of earlier retrainings */
    struct point newest; /* the rate in the log's newest rows, as many as the test has */
};

/* How far a task has lost its labels. A rate that has fallen, but not collapsed, only gets a warning. */
enum label_loss { LABELS_SOUND, LABELS_FALLEN, LABELS_COLLAPSED, LABELS_ALL_EQUAL };

#define LOST_LABELS_HINT "repair these rows; if they are right, use --force, or add the task to guard.ignore"

/* Judges whether a task has lost its labels. Unless they are sound, *usual gets their earlier rate. */
enum label_loss lost_labels_find(const struct label_rates *r, double *usual);

#endif
