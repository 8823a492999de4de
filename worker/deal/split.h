/* Assigns a range of lanes to each worker. The lanes' gradients are summed in a fixed binary tree, so that the
 * result does not depend on the workers. A worker can add up only whole subtrees, and sends one gradient for each.
 * So aligned ranges cost less: lanes 8 to 15 are one subtree, whereas 9 to 17 are four (9, 10-11, 12-15 and 16-17).
 * An assignment is given as before[n_workers + 1], the first lane of each worker. */
#ifndef MTPS_WORKER_DEAL_SPLIT_H
#define MTPS_WORKER_DEAL_SPLIT_H

#include <stddef.h>

#include "common/base/status.h"

/* Returns the number of equal groups into which the lanes are bundled for assignment to workers. The search for an
 * assignment takes time quadratic in the lanes, so very many lanes are assigned group by group. The functions here
 * and in choice.h then count groups in place of lanes. */
size_t deal_groups(size_t n_lanes, size_t n_workers);

size_t deal_subtrees(size_t n_workers, const size_t *before);

/* Finds the assignment of lanes that sends the fewest gradients, among those in which worker w has from 1 to most[w]
 * lanes. One must exist. before[] gets each worker's first lane. */
enum status deal_split(size_t n_lanes, size_t n_workers, const size_t *most, size_t *before,
                       struct error *err) MUST_USE;

/* Finds the assignment of lanes that a run begins with, which is for workers of equal speed. before[] gets each
 * worker's first lane. */
enum status deal_split_equally(size_t n_lanes, size_t n_workers, size_t *before, struct error *err) MUST_USE;

#endif
