/* Every gradient of a toy model against central differences of the reference forward in
 * double (tests/lib/reference.h). */
#ifndef MTPS_TESTS_UNIT_MODEL_TOY_GRADIENT_H
#define MTPS_TESTS_UNIT_MODEL_TOY_GRADIENT_H

#include "tests/unit/model/test_model_toy.h"

/* A step with random parameters: each float of each tensor, each float of each row of a
 * table, and the losses. What differs ends the test. */
void toy_check_gradients(const struct toy_cfg *cfg);
/* The same with products on bf16: tensors and tables as a whole, off by no more than rounded
 * operands may be. For smooth activations: near its kink a relu would turn over. */
void toy_check_bf16(const struct toy_cfg *cfg);

#endif
