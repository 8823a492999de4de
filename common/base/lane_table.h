/* The table that says which worker computes which lanes. Each worker has a range of lanes, which may be empty, and
 * the ranges are in the order of the workers. The model does not depend on the table: servers add the lanes'
 * gradients along one fixed binary tree, whichever workers have computed them (ps/join.h). */
#ifndef MTPS_BASE_LANE_TABLE_H
#define MTPS_BASE_LANE_TABLE_H

#include <assert.h>

#include "common/base/partition.h"

/* Assigns lanes to workers. It stores each worker's proportion of the lanes, and not lane numbers, so one table
 * serves for any number of lanes. */
struct lane_table {
    size_t n_workers;
    /* [n_workers + 1], borrowed: before[w] is the sum of the proportions of workers 0 to w - 1. The last is above 0.
     * NULL gives all workers the same proportion of the lanes. */
    const size_t *before;
};

static inline struct lane_table lane_table_even(size_t n_workers)
{
    return (struct lane_table){n_workers, NULL};
}

static inline struct range lane_table_range(struct lane_table t, size_t n_lanes, size_t worker)
{
    assert(worker < t.n_workers);
    if (!t.before) return partition_part(n_lanes, worker, t.n_workers);
    size_t all = t.before[t.n_workers];
    assert(all > 0 && t.before[worker] <= t.before[worker + 1]);
    return (struct range){n_lanes * t.before[worker] / all, n_lanes * t.before[worker + 1] / all};
}

static inline size_t lane_table_count(struct lane_table t, size_t n_lanes, size_t worker)
{
    struct range lanes = lane_table_range(t, n_lanes, worker);
    return lanes.end - lanes.first;
}

/* The lanes of the worker that has the most. */
static inline size_t lane_table_most(struct lane_table t, size_t n_lanes)
{
    size_t most = 0;
    for (size_t w = 0; w < t.n_workers; w++) {
        size_t n = lane_table_count(t, n_lanes, w);
        if (n > most) most = n;
    }
    return most;
}

#endif
