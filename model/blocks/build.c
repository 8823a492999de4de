/* From a model's definition to its blocks, entry by entry. Settings may come from an untrusted
 * bundle, so the numbers of blocks, inputs and fields are bounded before memory is taken. */
#include "model/blocks/build.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

enum { MOST_BLOCKS = 1 << 18, MOST_WIDTH = 1 << 28, MOST_UNITS = 65536 };

/* An entry of model.blocks whose blocks are being made. */
struct entry {
    const struct block_cfg *cfg;
    const struct block_kind *kind;
    const char *stem;
    const void *options; /* the entry's parsed options, before input names and widths are resolved */
    struct list_cfg of;
    struct origin at;
    bool depends_on_task;
};

/* ---- copies that the graph owns ---- */

static struct origin copy_origin(struct arena *a, struct origin at)
{
    if (at.file) at.file = arena_strdup(a, at.file);
    return at;
}

static const char *copy_text(struct arena *a, const char *text)
{
    return text ? arena_strdup(a, text) : NULL;
}

static struct sizes_cfg copy_sizes(struct arena *a, struct sizes_cfg sizes)
{
    size_t *v = arena_take(a, sizes.n + 1, sizeof *v);
    for (size_t i = 0; v && i < sizes.n; i++) v[i] = sizes.v[i];
    return (struct sizes_cfg){v, sizes.n};
}

/* Copies a node's texts into the arena. node_copy() shares the texts, and decoded options point at them. */
static void copy_texts(struct arena *a, struct node *node)
{
    node->text = copy_text(a, node->text);
    for (size_t i = 0; i < node->n; i++) copy_texts(a, node->items[i]);
}

/* ---- features and tasks ---- */

static enum status add_feature(struct builder *b, size_t i)
{
    struct graph *g = b->graph;
    struct graph_feature *f = &g->features[i];
    *f = b->spec->features[i];
    f->name = copy_text(g->arena, f->name);
    f->target = copy_text(g->arena, f->target);
    f->table = copy_text(g->arena, f->table);
    f->at = copy_origin(g->arena, f->at);
    f->network.layers = copy_sizes(g->arena, f->network.layers);
    struct block *block = arena_take(g->arena, 1, sizeof *block);
    struct shape_field *field = arena_take(g->arena, 1, sizeof *field);
    TRY(arena_status(g->arena, "the model's blocks", b->err));
    *field = (struct shape_field){f->name, f->width ? f->width : 1, i, f->width == 0};
    *block = (struct block){.name = f->name,
                            .stem = f->name,
                            .index = i,
                            .task = BLOCK_NONE,
                            .shape = {.width = field->width, .is_open = field->is_open, .fields = field, .n_fields = 1},
                            .base_task = BLOCK_NONE,
                            .at = f->at};
    b->blocks[g->n_blocks++] = block;
    return ST_OK;
}

static size_t count_tasks(const struct builder *b, const struct block_cfg *cfg)
{
    if (cfg->for_all_tasks) return b->graph->n_tasks;
    return cfg->tasks.n ? cfg->tasks.n : 1;
}

static enum status count_blocks(const struct builder *b, size_t *n)
{
    *n = 0;
    for (size_t i = 0; i < b->definition.n_blocks; i++) {
        const struct block_cfg *cfg = &b->definition.blocks[i];
        *n += count_tasks(b, cfg) * (cfg->count ? cfg->count : 1);
        if (b->spec->most_blocks && *n > b->spec->most_blocks)
            return error_set(b->err, ST_DATA, "the settings describe a larger model than the file contains");
        if (*n > MOST_BLOCKS)
            return config_fail(b->err, cfg->at, "block '%s': the model has more than %d blocks", cfg->name,
                               MOST_BLOCKS);
    }
    return ST_OK;
}

static enum status begin_graph(struct builder *b)
{
    const struct graph_spec *spec = b->spec;
    struct graph *g = b->graph;
    size_t n;
    g->n_features = spec->n_features;
    g->n_outputs = spec->n_tasks;
    g->n_tasks = preset_ranking_tasks(spec->tasks, spec->n_tasks);
    TRY(count_blocks(b, &n));
    g->default_dim = spec->default_dim;
    g->features = arena_take(g->arena, g->n_features + 1, sizeof *g->features);
    g->uses = arena_take(g->arena, g->n_features + 1, sizeof *g->uses);
    g->tasks = arena_take(g->arena, g->n_outputs, sizeof *g->tasks);
    g->steps = copy_sizes(g->arena, spec->model->steps);
    b->blocks = arena_take(g->arena, g->n_features + n + 1, sizeof(struct block *));
    b->entry_end = arena_take(b->scratch, b->definition.n_blocks + 1, sizeof *b->entry_end);
    if (!b->entry_end) return config_no_memory(b->err);
    TRY(arena_status(g->arena, "the model's blocks", b->err));
    g->blocks = (const struct block **)b->blocks;
    for (size_t k = 0; k < g->n_outputs; k++) g->tasks[k].name = copy_text(g->arena, spec->tasks[k].name);
    for (size_t i = 0; i < g->n_features; i++) TRY(add_feature(b, i));
    return arena_status(g->arena, "the model's blocks", b->err);
}

/* Finds the i-th of the tasks for which an entry of model.blocks makes blocks. */
static enum status find_task(const struct builder *b, const struct block_cfg *cfg, size_t i, size_t *task)
{
    const struct graph *g = b->graph;
    *task = cfg->for_all_tasks ? i : BLOCK_NONE;
    if (!cfg->tasks.n) return ST_OK;
    for (*task = 0; *task < g->n_tasks; ++*task)
        if (!strcmp(g->tasks[*task].name, cfg->tasks.v[i])) return ST_OK;
    config_fail(b->err, cfg->tasks.at, "block '%s': there is no %stask '%.100s'", cfg->name,
                g->n_outputs > g->n_tasks ? "ranking " : "", cfg->tasks.v[i]);
    return error_hint(b->err, ST_USAGE, "write for: tasks, or list names from the section `tasks`");
}

/* ---- a block's inputs ---- */

static struct shaping shaping_of(const struct builder *b, struct block *block)
{
    return (struct shaping){b->graph, block, (void *)block->options, b->graph->arena, b->err};
}

static enum status resolve_width(struct builder *b, struct reader *reader, struct shaping *s, const char *key,
                                 struct block_width *width)
{
    static const char like[] = "like ";
    uint64_t n;
    if (!width->written) return ST_OK;
    if (number_count(width->written, &n) && n >= 1 && n <= MOST_UNITS) {
        width->n = n;
        return ST_OK;
    }
    if (strncmp(width->written, like, strlen(like)) != 0)
        return shape_fail(s, "%s: expected a width from 1 to %d or `like NAME`, not '%.60s'", key, MOST_UNITS,
                          width->written);
    const char *name = width->written + strlen(like);
    struct block_list list = {.written = {&name, 1, s->block->at}};
    TRY(scope_resolve(b, reader, &list));
    if (list.n != 1)
        return shape_fail(s, "%s: '%.60s' stands for %zu blocks or features, but `like` needs one", key, name, list.n);
    width->like = list.v[0];
    width->n = width->like->shape.width;
    width->is_open = width->like->shape.is_open;
    return ST_OK;
}

static enum status append_reads(struct shaping *s, const struct block_list *list)
{
    struct block_list *reads = &s->block->reads;
    const struct block **v = arena_take(s->arena, reads->n + list->n + 1, sizeof(struct block *));
    if (!v) return config_no_memory(s->err);
    for (size_t i = 0; i < reads->n; i++) v[i] = reads->v[i];
    for (size_t i = 0; i < list->n; i++) v[reads->n + i] = list->v[i];
    *reads = (struct block_list){.v = v, .n = reads->n + list->n};
    return ST_OK;
}

static enum status resolve_options(struct builder *b, struct reader *reader, struct shaping *s)
{
    const struct option_group *rows = s->block->kind->options;
    if (!rows) return ST_OK;
    for (size_t i = 0; i < option_count(rows); i++) {
        struct option_row row = option_row(rows, i);
        void *field = (char *)s->options + row.base + row.o->offset;
        if (row.o->role == OPTION_ROLE_WIDTH) TRY(resolve_width(b, reader, s, row.o->key, field));
        if (row.o->role != OPTION_ROLE_INPUTS) continue;
        TRY(scope_resolve(b, reader, field));
        TRY(append_reads(s, field));
    }
    return ST_OK;
}

static enum status check_count(const struct shaping *s)
{
    const struct block_kind *kind = s->block->kind;
    size_t n = s->block->of.n, least = kind->min_inputs ? kind->min_inputs : 1;
    if (n >= least && (!kind->max_inputs || n <= kind->max_inputs)) return ST_OK;
    size_t bound = n < least ? least : kind->max_inputs;
    const char *how = n < least ? "at least " : "at most ";
    shape_fail(s, "it needs %s%zu input%s, but has %zu", least == kind->max_inputs ? "" : how, bound,
               bound == 1 ? "" : "s", n);
    return error_hint(s->err, ST_USAGE, "for example %s", kind->example);
}

static enum status check_inputs(const struct shaping *s)
{
    const struct block *block = s->block;
    unsigned flags = block->kind->flags;
    for (size_t i = 0; i < block->reads.n; i++) {
        const struct block *input = block->reads.v[i];
        if (input->kind && input->kind->flags & BLOCK_OUTPUT_ONLY) {
            shape_fail(s, "it reads '%s', but a block of kind %s can only be a task's output", input->name,
                       input->kind->name);
            return error_hint(s->err, ST_USAGE, "list it in model.output, whose blocks are added up");
        }
        if (input->kind && flags & (BLOCK_WIDE_WEIGHTS | BLOCK_OWN_WEIGHTS))
            return shape_fail(s, "it can only read features, but '%s' is a block", input->name);
        if (input->shape.is_sequence && !(flags & BLOCK_SEQUENCES))
            return shape_fail(s, "it reads vectors, but '%s' is the sequence %s", input->name,
                              shape_text(&input->shape).text);
    }
    return check_count(s);
}

static enum status resolve_inputs(struct builder *b, struct entry *e, struct block *block)
{
    char what[512];
    snprintf(what, sizeof what, "block '%s' (%s)", block->name, e->kind->name);
    struct reader reader = {what, block->task, &e->cfg->except, false};
    struct shaping s = shaping_of(b, block);
    block->of.written = e->of;
    TRY(scope_resolve(b, &reader, &block->of));
    block->reads = block->of;
    reader.except = NULL;
    TRY(resolve_options(b, &reader, &s));
    e->depends_on_task = reader.depends_on_task;
    TRY(check_inputs(&s));
    return e->kind->flags & BLOCK_JOINS ? shape_join(&s, &block->of, &block->in) : ST_OK;
}

/* ---- an entry ---- */

static const char *block_name(const struct builder *b, const struct entry *e, size_t task, size_t number)
{
    const struct graph *g = b->graph;
    const char *name = e->stem;
    if (task != BLOCK_NONE) name = arena_printf(g->arena, "%s/%s", name, g->tasks[task].name);
    return name && e->cfg->count ? arena_printf(g->arena, "%s/%zu", name, number) : name;
}

/* Adds one block of an entry of model.blocks. `before` is that entry's previous block, whose inputs are reused if
 * they are the same. */
static enum status add_block(struct builder *b, struct entry *e, size_t task, size_t number, const struct block *before)
{
    struct graph *g = b->graph;
    size_t size = e->kind->options ? e->kind->options->size : 0;
    bool repeats = before && (before->task == task || !e->depends_on_task);
    struct block *block = arena_take(g->arena, 1, sizeof *block);
    void *options = arena_take(g->arena, 1, size + 1);
    const char *name = block_name(b, e, task, number);
    if (!block || !options || !name) return config_no_memory(b->err);
    *block = repeats ? *before : (struct block){.stem = e->stem, .kind = e->kind, .base_task = BLOCK_NONE, .at = e->at};
    block->name = name;
    block->index = g->n_blocks;
    block->task = task;
    block->options = memcpy(options, repeats ? before->options : e->options, size);
    b->blocks[g->n_blocks++] = block;
    /* An entry with a `count` makes several blocks, which may share one list of inputs. Each of them still counts
     * its inputs and their fields towards the limit on the model's size: they take no further memory, but every walk
     * over the graph visits them again. */
    b->n_visits += before ? before->reads.n + before->in.n_fields : 0;
    if (b->n_visits > MOST_WIDTH)
        return config_fail(b->err, e->at, "block '%s': its copies have too many inputs in all", e->stem);
    return repeats ? ST_OK : resolve_inputs(b, e, block);
}

static enum status find_shape(const struct builder *b, struct block *block)
{
    struct shaping s = shaping_of(b, block);
    TRY(block->kind->shape(&s));
    assert(block->shape.width > 0 && block->shape.n_fields > 0);
    size_t items = block->shape.is_sequence && block->shape.max_len ? block->shape.max_len : 1;
    if (block->shape.width <= MOST_WIDTH / items) return ST_OK;
    return shape_fail(&s, "its value is %s, but a value has at most %d numbers", shape_text(&block->shape).text,
                      MOST_WIDTH);
}

static enum status read_entry(struct builder *b, size_t index, struct entry *e)
{
    struct arena *a = b->graph->arena;
    struct block_cfg own = b->definition.blocks[index];
    struct node *written = node_copy(a, own.kind.value), *effective;
    if (written) copy_texts(a, written);
    *e = (struct entry){&b->definition.blocks[index], .stem = copy_text(a, own.name), .of = own.of,
                        .at = copy_origin(a, own.at)};
    TRY(arena_status(a, "the model's blocks", b->err));
    own.kind.value = written;
    void *options;
    TRY(block_read_options(a, &own, &e->kind, &options, &effective, b->err));
    e->options = options;
    if (e->kind->flags & BLOCK_ALL_TASKS && (!own.for_all_tasks || own.count)) {
        config_fail(b->err, own.at, "block '%s' (%s): this kind makes one block for every task", own.name,
                    e->kind->name);
        return error_hint(b->err, ST_USAGE, "write for: tasks, and no count");
    }
    if (own.for_all_tasks && b->graph->n_tasks == 0) {
        config_fail(b->err, own.at, "block '%s' (%s): `for: tasks` means the ranking tasks, but there are none",
                    own.name, e->kind->name);
        return error_hint(b->err, ST_USAGE, "remove `for`");
    }
    if (own.of.n) return ST_OK;
    if (index == 0) {
        config_fail(b->err, own.at, "block '%s' (%s): the first block needs `of`", own.name, e->kind->name);
        return error_hint(b->err, ST_USAGE, "for example of: \"*\" for all features");
    }
    e->of = (struct list_cfg){&b->definition.blocks[index - 1].name, 1, own.at};
    return ST_OK;
}

static enum status find_shapes(const struct builder *b, size_t entry, size_t first)
{
    const struct range retrieval = b->definition.retrieval;
    enum status st = ST_OK;
    for (size_t i = first; st == ST_OK && i < b->graph->n_blocks; i++) st = find_shape(b, b->blocks[i]);
    if (st != ST_USAGE || entry < retrieval.first || entry >= retrieval.end) return st;
    return error_hint(b->err, st,
                      "a side without `layers` adds up its inputs, and both sides must be "
                      "equally wide: give retrieve.user_side and retrieve.item_side layers: [64]");
}

static enum status add_entry(struct builder *b, size_t index)
{
    struct graph *g = b->graph;
    struct entry e;
    size_t first = g->n_blocks;
    TRY(read_entry(b, index, &e));
    for (size_t i = 0; i < count_tasks(b, e.cfg); i++) {
        size_t task;
        TRY(find_task(b, e.cfg, i, &task));
        for (size_t number = 0; number == 0 || number < e.cfg->count; number++)
            TRY(add_block(b, &e, task, number, g->n_blocks > first ? b->blocks[g->n_blocks - 1] : NULL));
    }
    if (e.kind->flags & BLOCK_ALL_TASKS) {
        const struct block **siblings = arena_take(g->arena, g->n_tasks, sizeof(struct block *));
        if (!siblings) return config_no_memory(b->err);
        for (size_t k = 0; k < g->n_tasks; k++) {
            siblings[k] = b->blocks[first + k];
            b->blocks[first + k]->siblings = siblings;
        }
    }
    TRY(find_shapes(b, index, first));
    b->entry_end[index] = g->n_blocks;
    return scope_publish(b, first);
}

/* ---- the graph ---- */

enum status graph_preset_features(struct arena *a, const struct graph_spec *spec, struct preset_features *out,
                                  struct error *err)
{
    size_t n = spec->n_features;
    *out = (struct preset_features){
        arena_take(a, n + 1, sizeof *out->names), arena_take(a, n + 1, sizeof *out->is_cross),
        arena_take(a, n + 1, sizeof *out->targets), 0, arena_take(a, n + 1, sizeof *out->dims)};
    TRY(arena_status(a, "the model's blocks", err));
    for (size_t i = 0; i < n; i++) {
        if (spec->features[i].is_item_bias) continue;
        out->names[out->n] = spec->features[i].name;
        out->is_cross[out->n] = spec->features[i].is_cross;
        if (spec->features[i].kind == FEATURE_ID) out->dims[out->n] = spec->features[i].width;
        out->targets[out->n++] = spec->features[i].target;
    }
    return ST_OK;
}

static enum status build(struct builder *b)
{
    const struct graph_spec *spec = b->spec;
    struct preset_features features;
    TRY(graph_preset_features(b->scratch, spec, &features, b->err));
    TRY(preset_define(b->scratch, spec->model, spec->tasks, spec->n_tasks, &features, &b->definition, b->err));
    TRY(begin_graph(b));
    TRY(scope_open(b));
    for (size_t i = 0; i < b->definition.n_blocks; i++) TRY(add_entry(b, i));
    TRY(outputs_finish(b));
    return retrieval_finish(b);
}

enum status graph_build(const struct graph_spec *spec, struct graph **out, struct error *err)
{
    *out = NULL;
    if (spec->n_tasks == 0) return error_set(err, ST_USAGE, "tasks: the model needs at least one task");
    if (spec->n_features == 0) return error_set(err, ST_USAGE, "features: the model needs at least one feature");
    struct arena *arena, scratch = {0};
    TRY(arena_create(&arena, err));
    struct builder b = {spec, arena_take(arena, 1, sizeof *b.graph), &scratch, .err = err};
    if (b.graph) b.graph->arena = arena;
    enum status st = b.graph ? build(&b) : config_no_memory(err);
    scope_close(&b);
    arena_close(&scratch);
    if (st == ST_OK)
        *out = b.graph;
    else
        arena_destroy(arena);
    return st;
}
