/* The last step of graph_build(). It finds the blocks that give each task's output, drops the blocks that lead to no
 * output, and records how the remaining blocks and the features are read. */
#include <stdio.h>
#include <string.h>

#include "model/blocks/build.h"

static enum status check_output(const struct builder *b, const char *what, struct origin at, const struct block *block)
{
    if (block->kind && !block->shape.is_sequence && block->shape.width == 1) return ST_OK;
    if (block->kind)
        config_fail(b->err, at, "%s: block '%s' is %s, but a logit is [1]", what, block->name,
                    shape_text(&block->shape).text);
    else
        config_fail(b->err, at, "%s: '%s' is a feature, but a logit comes from a block", what, block->name);
    return error_hint(b->err, ST_USAGE, "end the model with mlp: {out: 1}, for: tasks");
}

static bool leaves_base_to_others(const struct block *term)
{
    return term->kind->flags & BLOCK_WIDE_WEIGHTS || graph_starts_at_zero(term);
}

/* Chooses the block whose bias is initialised from the task's base rate. Among the blocks that add up to the task's
 * logit, it takes the first that is no wide part and is not set to start at zero. A block that several tasks share
 * gets no such bias, since their base rates differ. */
static void give_base(struct builder *b, size_t task)
{
    const struct block_list *output = &b->graph->tasks[task].output;
    size_t i = 0;
    while (i + 1 < output->n && leaves_base_to_others(output->v[i])) i++;
    const struct block *block = output->v[i];
    while (block->kind && block->kind->flags & BLOCK_PASSES_BASE) block = block->of.v[0];
    if (block->kind && (block->task == task || b->graph->n_tasks == 1)) b->blocks[block->index]->base_task = task;
}

/* Checks that a task uses another task's block as its output only under the full name, NAME/TASK. With NAME alone, a
 * task that lacks its own copy would silently get that of another. */
static enum status check_owner(const struct builder *b, const char *what, size_t task, const struct block *block)
{
    const struct list_cfg *written = &b->definition.outputs[task];
    if (block->task == BLOCK_NONE || block->task == task) return ST_OK;
    for (size_t i = 0; i < written->n; i++) {
        if (strcmp(written->v[i], block->stem) != 0) continue;
        const char *name = b->graph->tasks[task].name;
        config_fail(b->err, written->at, "%s: block '%s' has no copy for this task", what, block->stem);
        return error_hint(b->err, ST_USAGE,
                          "add %s to the block's `for`, or set tasks.%s.output; "
                          "to share another task's copy, write '%s'",
                          name, name, block->name);
    }
    return ST_OK;
}

static enum status add_output(struct builder *b, size_t task, bool *is_used)
{
    struct graph_task *t = &b->graph->tasks[task];
    const struct list_cfg *written = &b->definition.outputs[task];
    char what[300];
    snprintf(what, sizeof what, "the output of task '%s'", t->name);
    t->output.written = *written;
    TRY(scope_resolve(b, &(struct reader){.what = what, .task = task}, &t->output));
    for (size_t i = 0; i < t->output.n; i++) {
        const struct block *block = t->output.v[i];
        TRY(check_output(b, what, written->at, block));
        TRY(check_owner(b, what, task, block));
        if (block->siblings && block->kind->flags & BLOCK_OUTPUT_ONLY && block->task != task)
            return config_fail(b->err, written->at, "%s: block '%s' (%s) belongs to another task", what, block->name,
                               block->kind->name);
        is_used[block->index] = true;
        b->blocks[block->index]->n_readers++;
    }
    if (task < b->graph->n_tasks) give_base(b, task);
    return ST_OK;
}

/* Refuses an entry of model.blocks that nothing reads, which is most likely a mistake in the wiring. A single task
 * may leave its block unread, unless the kind computes the blocks of all tasks together. */
static enum status check_used(const struct builder *b, size_t entry, const bool *is_used)
{
    size_t first = entry ? b->entry_end[entry - 1] : b->graph->n_features, n_used = 0;
    const struct block *unused = NULL;
    for (size_t i = first; i < b->entry_end[entry]; i++) {
        n_used += is_used[i];
        if (!is_used[i] && !unused) unused = b->blocks[i];
    }
    b->graph->is_entry_used[entry] = n_used > 0;
    if (!unused) return ST_OK;
    if (n_used == 0 && entry < b->definition.n_needed) {
        config_fail(b->err, unused->at, "block '%s' (%s): its value %s leads to no task's output", unused->stem,
                    unused->kind->name, shape_text(&unused->shape).text);
        return error_hint(b->err, ST_USAGE, "name it in the `of` of a later block, or remove it");
    }
    bool only_joins = strcmp(unused->kind->name, "concat") == 0;
    if (n_used == 0 && !only_joins && !b->graph->left_out) b->graph->left_out = unused;
    if (n_used == 0 || !unused->siblings) return ST_OK;
    config_fail(b->err, unused->at,
                "block '%s' (%s): no block or output reads it, "
                "although the other tasks use their copies of it",
                unused->name, unused->kind->name);
    return error_hint(b->err, ST_USAGE,
                      "this kind computes all tasks together, "
                      "so use it in the output of every task or of none");
}

static void drop_unused(struct builder *b, const bool *is_used)
{
    struct graph *g = b->graph;
    size_t n = g->n_features;
    for (size_t i = n; i < g->n_blocks; i++) {
        struct block *block = b->blocks[i];
        block->index = is_used[i] ? n : BLOCK_NONE;
        if (is_used[i]) b->blocks[n++] = block;
    }
    g->n_blocks = n;
}

static void note_reads(struct builder *b, const struct block *block)
{
    unsigned flags = block->kind->flags, use = USE_VALUE;
    if (flags & BLOCK_WIDE_WEIGHTS) use = USE_WIDE_WEIGHTS;
    if (flags & BLOCK_OWN_WEIGHTS) use = USE_OWN_WEIGHTS;
    for (size_t i = 0; i < block->reads.n; i++) {
        const struct block *input = block->reads.v[i];
        b->blocks[input->index]->n_readers++;
        if (!input->kind) b->graph->uses[input->index] |= use;
    }
}

/* For each list feature that the model reads and pools by attention, also marks the attention's query feature
 * (`target`) as read. That is usually the candidate item. */
static void note_targets(struct builder *b)
{
    struct graph *g = b->graph;
    for (size_t i = 0; i < g->n_features; i++) {
        struct graph_feature *f = &g->features[i];
        size_t target = f->target ? name_index_find(&b->features, f->target) : SIZE_MAX;
        if (target == SIZE_MAX || !(g->uses[i] & USE_VALUE)) continue;
        g->uses[target] |= USE_VALUE;
        b->blocks[i]->reads = (struct block_list){.v = &g->blocks[target], .n = 1};
    }
}

static enum status check_uses(const struct builder *b)
{
    const struct graph *g = b->graph;
    for (size_t i = 0; i < g->n_features; i++) {
        const struct graph_feature *f = &g->features[i];
        if (f->kind != FEATURE_ID || !(g->uses[i] & USE_VALUE) || !(g->uses[i] & USE_OWN_WEIGHTS)) continue;
        config_fail(b->err, f->at,
                    "features.%s: a linear block uses its table as weights, "
                    "but another block uses the same table as embeddings",
                    f->name);
        return error_hint(b->err, ST_USAGE, "use the kind wide, which has tables of its own");
    }
    return ST_OK;
}

enum status outputs_finish(struct builder *b)
{
    struct graph *g = b->graph;
    bool *is_used = arena_take(b->scratch, g->n_blocks, sizeof *is_used);
    g->is_entry_used = arena_take(g->arena, b->definition.n_blocks + 1, sizeof *g->is_entry_used);
    if (!is_used || !g->is_entry_used) return config_no_memory(b->err);
    for (size_t k = 0; k < g->n_outputs; k++) TRY(add_output(b, k, is_used));
    graph_mark_sources(g, is_used);
    /* Check the entries of model.blocks from the last to the first. An unused block leaves its inputs unused too,
     * and the error should name the cause, which is the later one. */
    for (size_t i = b->definition.n_blocks; i-- > 0;) TRY(check_used(b, i, is_used));
    drop_unused(b, is_used);
    for (size_t i = g->n_features; i < g->n_blocks; i++) note_reads(b, g->blocks[i]);
    note_targets(b);
    return check_uses(b);
}
