/* Measures the mean of soft labels, which lie between 0 and 1. A count of the positive labels treats each of them as
 * 1. */
#ifndef MTPS_DATA_PREPARED_LEARNT_SOFT_LABELS_H
#define MTPS_DATA_PREPARED_LEARNT_SOFT_LABELS_H

#include "data/prepared/dataset.h"

/* Collective. Gives the mean of the task's labels above 0 in the selected rows, or 1 if there is none. */
enum status soft_labels_mean(const struct dataset *d, size_t task, double *out, struct error *err) MUST_USE;

#endif
