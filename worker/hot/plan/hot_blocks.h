/* Classifies the blocks of a model for a hot start: which are a task's output layers, its tower, or experts. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_BLOCKS_H
#define MTPS_WORKER_HOT_PLAN_HOT_BLOCKS_H

#include "common/base/containers/name_index.h"
#include "common/base/mem.h"
#include "model/blocks/graph.h"

struct hot_block {
    size_t output_of; /* the task whose logit the block's last layer computes, or BLOCK_NONE */
    bool is_vector;   /* its output is an operand of a `match` block's dot product, and must not start at 0 */
    bool is_expert;
};

struct hot_graph {
    const struct graph *graph; /* borrowed */
    struct hot_block *blocks;  /* [graph->n_blocks], in the caller's arena */
    struct name_index names;   /* an index by name of the blocks, except those that stand for features */
};

enum status hot_graph_make(struct arena *a, const struct graph *graph, struct hot_graph *out,
                           struct error *err) MUST_USE;
void hot_graph_close(struct hot_graph *g);

/* Finds a block by name; NULL if there is none, or if the name is NULL. */
const struct block *hot_graph_find(const struct hot_graph *g, const char *name);
/* Whether the block is dense layers that serve one task alone, after any mixture of experts. */
bool hot_graph_is_tower(const struct hot_graph *g, const struct block *b);
/* Whether the score of a funnel's step is computed from the steps before it. */
bool hot_graph_couples_steps(const struct graph *g);
/* The experts of a mixture. */
struct block_list hot_experts(const struct block *mixture);

#endif
