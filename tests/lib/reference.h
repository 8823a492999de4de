/* Every model once more, row by row in plain loops: what tests compare the product with. */
#ifndef MTPS_TESTS_LIB_REFERENCE_H
#define MTPS_TESTS_LIB_REFERENCE_H

#include "model/model.h"

/* The arithmetic of model_step() in plain loops, gather form only: logits[B, K]. */
void model_forward_reference(const struct model *m, const float *params,
                             const struct batch *b, const struct model_rows *rows,
                             float *logits);

/* logits[B, K] in double, as finite differences need them; training: with the batch's dropout. Running out of memory ends the process: for tests. */
void reference_logits(const struct model *m, const float *params, const struct batch *b,
                      const struct model_rows *rows, bool training, double *logits);

#endif
