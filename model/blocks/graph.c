/* The questions that other code asks of a graph. */
#include "model/blocks/graph.h"

#include <string.h>

#include "common/base/mem.h"

void graph_destroy(struct graph *g)
{
    if (g) arena_destroy(g->arena);
}

const struct block *graph_first(const struct graph *g, const struct block_kind *kind)
{
    for (size_t i = g->n_features; i < g->n_blocks; i++)
        if (g->blocks[i]->kind == kind) return g->blocks[i];
    return NULL;
}

const struct block *graph_owner(const struct graph *g, const char *tensor)
{
    const struct block *owner = NULL;
    size_t longest = 0;
    for (size_t i = g->n_features; i < g->n_blocks; i++) {
        size_t n = strlen(g->blocks[i]->name);
        if (n <= longest || strncmp(tensor, g->blocks[i]->name, n) != 0 || tensor[n] != '/') continue;
        owner = g->blocks[i];
        longest = n;
    }
    return owner;
}

void graph_mark_sources(const struct graph *g, bool *reached)
{
    /* One pass from the last block to the first is enough, since each block comes after its inputs. The exception is
     * a list feature, which may come before its attention target. That does no harm, because the target has no
     * inputs of its own to mark. */
    for (size_t i = g->n_blocks; i-- > 0;) {
        const struct block_list *reads = &g->blocks[i]->reads;
        if (reached[i])
            for (size_t j = 0; j < reads->n; j++) reached[reads->v[j]->index] = true;
    }
}

bool graph_is_conditional(const struct graph *g, size_t task)
{
    const struct block_list *output = &g->tasks[task].output;
    bool is_later_step = false, is_joint = false;
    for (size_t i = 1; i < g->steps.n; i++) is_later_step |= g->steps.v[i] == task;
    for (size_t i = 0; i < output->n; i++) is_joint |= output->v[i]->kind == &block_joint;
    return is_later_step && is_joint;
}

bool graph_has_vectors(const struct graph *g)
{
    for (size_t k = 0; k < g->n_outputs; k++) {
        const struct block_list *output = &g->tasks[k].output;
        if (output->n != 1 || output->v[0]->kind != &block_match) return false;
    }
    return true;
}

/* Whether block b, one of the summands of the task's output, would still be right if that output were standardised
 * (see graph_fixes_unit()). It would if it is a learnt term of this task alone, which can adapt to any scale. A
 * nested sum is not examined, and gives false. */
static bool is_free_term(const struct graph *g, const struct block *b, size_t task)
{
    static const struct block_kind *const free_kinds[] = {&block_mlp,    &block_chosen, &block_fm,  &block_wide,
                                                          &block_linear, &block_match,  &block_dot, &block_bilinear,
                                                          &block_joint,  NULL};
    bool is_free = false;
    for (size_t i = 0; free_kinds[i]; i++) is_free |= b->kind == free_kinds[i];
    return is_free && (b->task == task || g->n_tasks == 1);
}

void graph_mark_terms(const struct graph *g, bool *is_term)
{
    static const struct block_kind *const unweighted[] = {
        &block_add, &block_multiply, &block_scale, &block_activation, &block_stop_gradient, &block_joint, NULL};
    for (size_t k = 0; k < g->n_tasks; k++)
        for (size_t i = 0; i < g->tasks[k].output.n; i++) is_term[g->tasks[k].output.v[i]->index] = true;
    for (size_t i = g->n_blocks; i-- > g->n_features;) {
        const struct block *b = g->blocks[i];
        for (size_t kind = 0; is_term[i] && unweighted[kind]; kind++)
            for (size_t j = 0; b->kind == unweighted[kind] && j < b->of.n; j++) is_term[b->of.v[j]->index] = true;
    }
}

bool graph_fixes_unit(const struct graph *g, size_t task)
{
    const struct block_list *output = &g->tasks[task].output;
    for (size_t i = 0; i < output->n; i++) {
        const struct block *b = output->v[i];
        if (b->kind != &block_add && !is_free_term(g, b, task)) return true;
        for (size_t j = 0; b->kind == &block_add && j < b->of.n; j++)
            if (!is_free_term(g, b->of.v[j], task)) return true;
    }
    return false;
}
