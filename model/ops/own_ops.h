/* The ops that the compiler of models adds by itself: concatenation and the sum of logits. Only these ops support
 * inputs whose gradient is cut off by stop_gradient. */
#ifndef MTPS_MODEL_OPS_OWN_OPS_H
#define MTPS_MODEL_OPS_OWN_OPS_H

#include "model/ops/op.h"

/* The op that copies its inputs side by side. */
extern const struct op_kind op_join;
/* The op that sums the logits: column k of its result is the sum of task k's terms, in order. Its spec is
 * size_t[n_in]: the task of each term. The gradient of its result stays as the loss wrote it. */
extern const struct op_kind op_logits;

#endif
