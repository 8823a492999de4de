/* Sums over the binary tree of lanes (docs/internals/reasons.md). Parts are sums of
 * aligned subtrees, from any number of workers; a missing child passes the other
 * one through. Whatever the parts are, the sequence of additions of a float is
 * that of the whole tree over single lanes, so the bits do not depend on how
 * lanes were dealt to workers. Where floats travel rounded, the sum at every node of the tree is
 * rounded, whether it travels or not. */
#ifndef MTPS_PS_JOIN_H
#define MTPS_PS_JOIN_H

#include "common/base/mem.h"
#include "common/base/partition.h"
#include "common/net/key_merge.h"
#include "common/net/lane_sum.h"
#include "common/net/wire.h"

/* Parts in lane order and the additions that join their dense gradients, as a program for a
 * stack: a number >= 0 pushes that part, JOIN_ADD adds the two on top. */
enum { JOIN_ADD = -1 };
struct join_plan {
    size_t n_lanes;
    bool bf16; /* sums are rounded (common/base/bfloat16.h), as parts are */
    const struct wire_part **parts; /* [n_parts], by first lane */
    size_t n_parts;
    int *ops; /* [n_ops] */
    size_t n_ops;
    size_t depth; /* of the stack */
};
/* The arena owns its memory and remembers a failure. A step has at most one part a lane. */
void join_plan_make(struct arena *a, size_t n_lanes, bool bf16, struct join_plan *p);

void join_plan_clear(struct join_plan *p);
/* Borrowed until cleared. ST_PEER when a node lies outside of the lanes, or there
 * are too many. */
enum status join_plan_add(struct join_plan *p, const struct wire_part *part,
                          struct error *err) MUST_USE;
/* After the last part. ST_PEER when two parts hold the same lane. */
enum status join_plan_finish(struct join_plan *p, struct error *err) MUST_USE;

/* Tables that have the same keys and counts in every part form a chain, which needs only one merge. */
struct join_chain {
    size_t first, next; /* tables; next is 0 at the end */
};
void join_plan_chains(const struct join_plan *p, size_t n_tables, struct join_chain *chains);

/* Memory for joining, one per thread. */
enum { JOIN_KEYS = 64 };
struct join_work {
    float *stack;                /* [depth][DENSE_BLOCK] */
    float *sums;                 /* [JOIN_KEYS][max_dim] */
    uint64_t keys[JOIN_KEYS];
    uint32_t counts[JOIN_KEYS];
    const float **slots;         /* [depth] */
    size_t table;                /* of the merge */
    struct key_merge merge;      /* a list for each part */
    struct lane_term *terms;     /* [n_lanes] */
    struct join_source *taken;   /* [JOIN_KEYS * n_lanes] the terms of the last keys, by index in their runs */
    uint32_t n_taken[JOIN_KEYS + 1]; /* before each key */
};
void join_work_make(struct arena *a, size_t n_lanes, size_t max_dim, struct join_work *w);

/* Sum of floats [first, first + n) of the dense gradients, n <= DENSE_BLOCK. The
 * result stands in a part or in w; NULL when there is no part. */
const float *join_dense(const struct join_plan *p, struct join_work *w, size_t first,
                        size_t n);

/* Begins a merge of one table's runs, in (bucket, key) order. Their keys are in the buckets
 * `all`, and the merge takes those in `some`. Gives the number of these keys over all parts. */
size_t join_runs_begin(const struct join_plan *p, struct join_work *w, size_t table,
                       struct range all, struct range some);
/* The indices of the keys that the merge takes from one part of the plan. */
struct range join_runs_range(const struct join_work *w, size_t part);

/* The next keys of a merge. The arrays are in a part or in the join_work. */
struct join_rows {
    size_t n; /* at most JOIN_KEYS */
    const uint64_t *keys;
    const uint32_t *counts;
    const float *grads; /* [n, dim] */
    struct join_source {
        uint32_t part, index; /* a part that has the key, and its index in join_runs_range() */
    } from[JOIN_KEYS];
};
/* False at the end. */
bool join_runs_next(const struct join_plan *p, struct join_work *w, size_t dim,
                    struct join_rows *out);
/* Replaces the gradients of those keys by the ones of a later table of the chain. */
void join_runs_again(const struct join_plan *p, struct join_work *w, size_t table, size_t dim,
                     struct join_rows *rows);

#endif
