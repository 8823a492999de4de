/* The memory of the parts of an evaluation, for estimates. Each function stands beside the code that
 * allocates. */
#ifndef MTPS_WORKER_EVAL_EVALUATION_BYTES_H
#define MTPS_WORKER_EVAL_EVALUATION_BYTES_H

#include "worker/session/session.h"

/* The bytes of recall_measure() on a worker with so many queries and targets, without its scorer and its examples. */
uint64_t recall_bytes(const struct session *s, uint64_t queries, uint64_t targets, size_t threads);

/* The memory that item_rate_compare() needs to read so many rows, of which `measured` are evaluated. */
uint64_t item_rate_bytes(const struct settings *s, uint64_t rows, uint64_t measured);

#endif
