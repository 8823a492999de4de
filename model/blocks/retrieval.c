/* Finds the user's side and the item's side in a graph. Those of a retrieval task must be such that
 * each can be computed without the other. */
#include <string.h>

#include "common/config/rules/rules.h"
#include "model/blocks/build.h"

static const char *const side_keys[N_SIDES] = {"user_side", "item_side"};

static enum status check_source(const struct builder *b, const struct task_cfg *task, enum model_side side,
                                const struct block *source)
{
    const struct origin at = task->retrieve.side[side].of.at;
    const bool is_pooled = !source->kind && b->graph->features[source->index].target;
    if (is_pooled) return rules_refuse_attention(TRAIT_READ_BY_SIDE, source->name, at, b->err);
    const bool has_weights = source->kind && source->kind->flags & BLOCK_OWN_WEIGHTS;
    if (source->task == BLOCK_NONE && !has_weights) return ST_OK;
    config_fail(b->err, at, "tasks.%s.retrieve.%s: block '%s' belongs to the ranking tasks", task->name,
                side_keys[side], source->name);
    return error_hint(b->err, ST_USAGE, "a side can read features and blocks without `for`");
}

static enum status check_apart(const struct builder *b, const struct task_cfg *task)
{
    const struct graph *g = b->graph;
    for (size_t i = 0; i < g->n_features; i++) {
        const char *name = g->features[i].name;
        if (!g->side_reads[SIDE_USER][i]) continue;
        if (!g->side_reads[SIDE_ITEM][i] && strcmp(name, task->retrieve.item.text) != 0) continue;
        config_fail(b->err, task->retrieve.side[SIDE_USER].of.at,
                    "tasks.%s.retrieve.user_side: it reads '%s', which belongs to the item", task->name, name);
        return error_hint(b->err, ST_USAGE,
                          "one user's vector must serve for all items: remove "
                          "the feature from one side");
    }
    return ST_OK;
}

static enum status find_sides_of_task(struct builder *b, size_t k)
{
    struct graph *g = b->graph;
    struct graph_retrieval *r = &g->retrieval[k - g->n_tasks];
    const struct task_cfg *task = &b->spec->tasks[k];
    const struct block *score = g->tasks[k].output.v[0];
    const bool has_bias = task->retrieve.bias || g->popularity;
    const struct block *dot = has_bias ? score->of.v[0] : score;
    r->bias = has_bias ? score->of.v[1] : NULL;
    for (enum model_side side = 0; side < N_SIDES; side++) {
        bool *reads = g->side_reads[side];
        r->vector[side] = dot->of.v[side];
        reads[r->vector[side]->index] = true;
        if (side == SIDE_ITEM && r->bias) reads[r->bias->index] = true;
        graph_mark_sources(g, reads);
        for (size_t i = 0; i < g->n_blocks; i++)
            if (reads[i]) TRY(check_source(b, task, side, g->blocks[i]));
    }
    return check_apart(b, task);
}

static enum status find_sides_of_tasks(struct builder *b)
{
    struct graph *g = b->graph;
    if (!ARENA_ARRAY(g->arena, g->retrieval, g->n_outputs - g->n_tasks)) return config_no_memory(b->err);
    const bool predicts = b->spec->tasks[g->n_tasks].retrieve.popularity.given;
    for (size_t i = g->n_features; predicts && i < g->n_blocks; i++)
        if (!strcmp(g->blocks[i]->name, POPULARITY_BLOCK)) g->popularity = g->blocks[i];
    for (size_t k = g->n_tasks; k < g->n_outputs; k++) TRY(find_sides_of_task(b, k));
    return ST_OK;
}

enum status retrieval_finish(struct builder *b)
{
    struct graph *g = b->graph;
    const bool has_task = g->n_outputs > g->n_tasks;
    if (!has_task && !graph_has_vectors(g)) return ST_OK;
    for (enum model_side side = 0; side < N_SIDES; side++)
        if (!ARENA_ARRAY(g->arena, g->side_reads[side], g->n_blocks)) return config_no_memory(b->err);
    if (has_task) return find_sides_of_tasks(b);
    /* Each task's output is a block of kind match, whose input 0 is the user's vector and input 1 the item's. Mark
     * all blocks that each is computed from. */
    for (enum model_side side = 0; side < N_SIDES; side++) {
        for (size_t k = 0; k < g->n_tasks; k++) g->side_reads[side][g->tasks[k].output.v[0]->of.v[side]->index] = true;
        graph_mark_sources(g, g->side_reads[side]);
    }
    return ST_OK;
}
