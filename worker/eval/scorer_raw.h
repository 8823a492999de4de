/* Scores with the current weights of training, where train.average_weights would otherwise give their running mean
 * (scorer.c). */
#ifndef MTPS_WORKER_EVAL_SCORER_RAW_H
#define MTPS_WORKER_EVAL_SCORER_RAW_H

#include "worker/eval/scorer.h"

/* Scores as scorer_batches() does, but with the raw weights instead of their running mean. */
enum status scorer_raw_batches(const struct scorer_spec *spec, const struct batch *const *batches, size_t n,
                               float *logits, struct error *err) MUST_USE;

#endif
