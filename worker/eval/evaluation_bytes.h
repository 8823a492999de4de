/* The memory of the parts of an evaluation, for estimates. Each function stands beside the code that
 * allocates. */
#ifndef MTPS_WORKER_EVAL_EVALUATION_BYTES_H
#define MTPS_WORKER_EVAL_EVALUATION_BYTES_H

#include "worker/session/session.h"

/* Estimates the bytes that recall_measure() allocates on a worker for `queries` retrieval queries with `targets`
 * test items in all. The memory of the scorer and of the examples is not included. */
uint64_t recall_bytes(const struct session *s, uint64_t queries, uint64_t targets, size_t threads);

/* The memory that item_rate_compare() needs to read so many rows, of which `measured` are evaluated. */
uint64_t item_rate_bytes(const struct settings *s, uint64_t rows, uint64_t measured);

#endif
