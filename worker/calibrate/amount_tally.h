/* Sums the labels of a regression task and their predictions, by the magnitude of the label.
 *
 * A loss of logarithms shrugs off a huge label, but one such label would decide a total. So the total leaves out
 * *stray* labels: those among the largest hundredth that are over eight times the labels below them, and are either
 * a handful or one repeated placeholder. */
#ifndef MTPS_WORKER_CALIBRATE_AMOUNT_TALLY_H
#define MTPS_WORKER_CALIBRATE_AMOUNT_TALLY_H

#include "worker/calibrate/applied/session_factors.h"

enum { AMOUNT_OCTAVES = 128 };

struct amount_total {
    struct amount_sums sums;
    double n_positive; /* labels above 0 */
};

/* The sums for each octave (power of 2) of the labels. A zeroed struct has no rows. */
struct amount_tally {
    struct amount_octave {
        struct amount_total total;
        float lowest, highest;
    } octaves[AMOUNT_OCTAVES];
};

/* Adds a row, unless it lacks a label, a weight or a finite prediction. */
void amount_tally_add(struct amount_tally *t, float label, float prediction, float weight);
struct amount_total amount_tally_total(const struct amount_tally *t);

#endif
