/* Adds the dense gradients of a worker's lanes along the tree of lanes (lanes.h), as soon as they
 * are computed. Lanes come in *waves* (model/train/waves.h). Only a wave and one sum for each level of the
 * tree take memory, however many lanes there are.
 *
 * Nothing is allocated after dense_sums_create(). */
#ifndef MTPS_WORKER_STEP_DENSE_SUMS_H
#define MTPS_WORKER_STEP_DENSE_SUMS_H

#include "common/base/partition.h"
#include "common/base/threads.h"
#include "data/feature/batch.h"

struct dense_sums_spec {
    struct range lanes;
    size_t wave; /* how many lanes the worker computes at a time; the last group may have fewer */
    size_t n_params;
    bool bf16;               /* the lanes' gradients and their sums are rounded to bf16 */
    struct threads *threads; /* borrowed */
};

struct dense_sums;
enum status dense_sums_create(const struct dense_sums_spec *spec, struct dense_sums **out, struct error *err) MUST_USE;
void dense_sums_destroy(struct dense_sums *d);
/* Returns how many vectors of the size of the dense gradient are allocated for summing the gradients of these lanes,
 * if `wave` lanes are computed at a time. */
size_t dense_sums_vectors(struct range lanes, size_t wave);

/* Begins a step, and forgets the sums of the last one. */
void dense_sums_begin(struct dense_sums *d);
/* Returns where the i-th of the lanes that are computed next must write its dense gradient. Floats that no lane
 * writes are zeros. */
float *dense_sums_place(const struct dense_sums *d, size_t i);
/* Adds the dense gradients of the group of lanes that has just been computed to the running sums. `batches` has the
 * batch of each of those lanes. It may use the worker's threads for that. */
void dense_sums_add(struct dense_sums *d, const struct batch *const *batches);
/* After the last lane: returns the summed gradient of each largest whole subtree of the worker's lanes (lanes.h), or
 * NULL for one without examples. */
float *const *dense_sums_of_parts(const struct dense_sums *d);

#endif
