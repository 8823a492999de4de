/* An item's *trend* is the logarithm of how much more popular it is at the end of some rows than in
 * all of them. Training subtracts it from the scores, so that a model learns tastes from all rows
 * and popularity from the newest (logit adjustment; Menon et al. 2021).
 *
 *   trend = log((lately + smoothing) / (expected + smoothing))
 *
 * `lately` counts the item's rows with weights that halve every so many rows. `expected` is what
 * that would be if its popularity had never changed. The half-life and the smoothing are those that
 * forecast the newest rows best from the rows before them. */
#ifndef MTPS_DATA_PREPARED_RETRIEVAL_TRENDS_H
#define MTPS_DATA_PREPARED_RETRIEVAL_TRENDS_H

#include "data/prepared/retrieval/catalogue.h"

/* Fills trends[catalogue_size(rows)], and gives the half-life in the unit of the rows' times. All
 * are 0 if popularity does not change, or if the times only order the rows of each user. */
enum status trends_find(struct catalogue *rows, float *trends, double *half_life,
                        struct error *err) MUST_USE;

#endif
