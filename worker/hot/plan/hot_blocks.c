/* Finds the outputs, towers and experts of a graph. */
#include "worker/hot/plan/hot_blocks.h"

struct block_list hot_experts(const struct block *mixture)
{
    return (struct block_list){.v = mixture->reads.v + mixture->of.n, .n = mixture->reads.n - mixture->of.n};
}

static bool is_layers(const struct block *b)
{
    return b->kind == &block_mlp || b->kind == &block_chosen;
}

/* If block `b` gives a task's logit but has no layers of its own, as a sum or a mixture, the task's output layers
 * are among its inputs. So this marks as outputs of that task each input of width 1, or both vectors if `b` is a
 * `match` block. */
static void pass_output_on(struct hot_graph *g, const struct block *b)
{
    size_t task = g->blocks[b->index].output_of;
    const struct block_list inputs = b->kind == &block_mixture ? hot_experts(b) : b->of;
    if (task == BLOCK_NONE || is_layers(b)) return;
    for (size_t i = 0; i < inputs.n; i++) {
        struct hot_block *input = &g->blocks[inputs.v[i]->index];
        input->is_vector |= b->kind == &block_match;
        if (input->is_vector || inputs.v[i]->shape.width == 1) input->output_of = task;
    }
}

enum status hot_graph_make(struct arena *a, const struct graph *graph, struct hot_graph *out, struct error *err)
{
    *out = (struct hot_graph){.graph = graph};
    ARENA_ARRAY(a, out->blocks, graph->n_blocks);
    TRY(arena_status(a, "plan of the hot start", err));
    for (size_t i = 0; i < graph->n_blocks; i++) out->blocks[i].output_of = BLOCK_NONE;
    for (size_t k = 0; k < graph->n_tasks; k++)
        for (size_t i = 0; i < graph->tasks[k].output.n; i++)
            out->blocks[graph->tasks[k].output.v[i]->index].output_of = k;
    for (size_t i = graph->n_blocks; i-- > graph->n_features;) {
        const struct block *b = graph->blocks[i];
        TRY(name_index_add(&out->names, b->name, i, err));
        pass_output_on(out, b);
        for (size_t j = 0; b->kind == &block_mixture && j < hot_experts(b).n; j++)
            out->blocks[hot_experts(b).v[j]->index].is_expert = true;
    }
    return ST_OK;
}

void hot_graph_close(struct hot_graph *g)
{
    name_index_close(&g->names);
}

const struct block *hot_graph_find(const struct hot_graph *g, const char *name)
{
    size_t i = name ? name_index_find(&g->names, name) : SIZE_MAX;
    return i == SIZE_MAX ? NULL : g->graph->blocks[i];
}

bool hot_graph_is_tower(const struct hot_graph *g, const struct block *b)
{
    const struct hot_block *role = &g->blocks[b->index];
    if (!is_layers(b) || role->is_vector) return false;
    return role->output_of != BLOCK_NONE || (b->task != BLOCK_NONE && !role->is_expert);
}

bool hot_graph_couples_steps(const struct graph *g)
{
    return graph_first(g, &block_joint) || graph_first(g, &block_transfer);
}
