#include "cli/config/model_views.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "data/raw/raw.h"
#include "data/raw/schema_check.h"
#include "model/assemble/count.h"
#include "model/assemble/describe.h"
#include "model/blocks/build.h"
#include "serve/export/export.h"

enum { MOST_INPUTS_SHOWN = 4 };

struct view {
    struct arena arena;
    struct schema *schema; /* NULL unless the features have patterns */
    struct graph *graph;
    struct graph_spec spec;
    struct param_counts counts;
};

static enum status read_schema(const struct settings *s, struct schema **out, struct error *err)
{
    struct raw_columns columns;
    TRY(raw_columns_read(&s->data, &s->data.train, &columns, err));
    enum status st = schema_build(s, &columns, false, out, err);
    raw_columns_close(&columns);
    return st;
}

static enum status view_open(struct view *v, const struct settings *s, struct error *err)
{
    TRY(assemble_graph(s, NULL, &v->graph, err));
    if (!v->graph) {
        TRY(read_schema(s, &v->schema, err));
        TRY(assemble_graph(s, v->schema, &v->graph, err));
    }
    return assemble_graph_spec(&v->arena, s, v->schema, NULL, &v->spec, err);
}

static void view_close(struct view *v)
{
    graph_destroy(v->graph);
    schema_destroy(v->schema);
    arena_close(&v->arena);
}

enum status model_view_onnx(const struct settings *s, struct error *err)
{
    const struct export_spec onnx = {.onnx = true, .rows = SECTION_F32};
    struct view v = {0};
    /* Building the graph of blocks may need the data files' header lines, to expand patterns in `features`. If that
     * fails, as when the files are on another machine, the rules for an ONNX export are checked without a graph. */
    enum status st =
        schema_can_read_header(s, &s->data.train) ? view_open(&v, s, err) : assemble_graph(s, NULL, &v.graph, err);
    if (st != ST_NOMEM) st = export_check_rules(&onnx, false, s, v.graph, err);
    view_close(&v);
    return st;
}

/* ---- the table ---- */

enum column { NAME, KIND, SHAPE, PARAMS, INPUTS, N_COLUMNS };
struct line {
    const char *cell[N_COLUMNS];
};

static const char *names_text(struct arena *a, const struct block_list *list, const char *between)
{
    size_t shown = list->n > MOST_INPUTS_SHOWN ? MOST_INPUTS_SHOWN - 1 : list->n;
    const char *text = "";
    for (size_t i = 0; text && i < shown; i++)
        text = arena_printf(a, "%s%s%s", text, i ? between : "", list->v[i]->name);
    return text && shown < list->n ? arena_printf(a, "%s and %zu more", text, list->n - shown) : text;
}

static void print_lines(const struct line *lines, size_t n)
{
    int width[N_COLUMNS] = {0};
    for (size_t i = 0; i < n; i++)
        for (size_t c = 0; c < N_COLUMNS; c++)
            if ((int)strlen(lines[i].cell[c]) > width[c]) width[c] = (int)strlen(lines[i].cell[c]);
    for (const struct line *l = lines; l < lines + n; l++)
        printf("%-*s  %-*s  %-*s  %*s  %s\n", width[NAME], l->cell[NAME], width[KIND], l->cell[KIND], width[SHAPE],
               l->cell[SHAPE], width[PARAMS], l->cell[PARAMS], l->cell[INPUTS]);
}

static enum status print_table(struct view *v, struct error *err)
{
    const struct graph *g = v->graph;
    struct arena *a = &v->arena;
    struct line *lines = arena_take(a, g->n_blocks + 1, sizeof *lines);
    const char **outputs = arena_take(a, g->n_outputs, sizeof *outputs);
    size_t n = 0;
    TRY(arena_status(a, "the list of blocks", err));
    lines[n++] = (struct line){{"block", "kind", "shape", "parameters", "inputs"}};
    for (size_t i = g->n_features; i < g->n_blocks; i++) {
        const struct block *b = g->blocks[i];
        lines[n++] = (struct line){{b->name, b->kind->name, arena_strdup(a, shape_text(&b->shape).text),
                                    arena_printf(a, "%zu", v->counts.of_block[i]), names_text(a, &b->reads, ", ")}};
    }
    for (size_t k = 0; k < g->n_outputs; k++) outputs[k] = names_text(a, &g->tasks[k].output, " + ");
    TRY(arena_status(a, "the list of blocks", err));
    print_lines(lines, n);
    putchar('\n');
    for (size_t k = 0; k < g->n_outputs; k++) printf("logit of %s: %s\n", g->tasks[k].name, outputs[k]);
    printf("dense parameters of all blocks: %s%zu\n", v->counts.is_open ? "at least " : "", v->counts.total);
    if (v->counts.is_open) puts("The data decide the levels of one_hot features. Each is counted with one level.");
    return ST_OK;
}

/* ---- JSON ---- */

/* Appends the item, and takes its ownership. A failure leaves *list NULL, which json_pack() and cli_print_json()
 * report. */
static void append(json_t **list, json_t *item)
{
    if (json_array_append_new(*list, item) == 0) return;
    json_decref(*list);
    *list = NULL;
}

static json_t *names_json(const struct block_list *list)
{
    json_t *names = json_array();
    for (size_t i = 0; i < list->n; i++) append(&names, json_string(list->v[i]->name));
    return names;
}

static json_t *block_json(const struct view *v, const struct block *b)
{
    const struct shape *shape = &b->shape;
    json_t *max_len = shape->is_sequence ? json_integer((json_int_t)shape->max_len) : json_null();
    return json_pack("{s:s, s:s, s:s?, s:o, s:I, s:I, s:o, s:b, s:I}", "name", b->name, "kind", b->kind->name, "task",
                     b->task == BLOCK_NONE ? NULL : v->graph->tasks[b->task].name, "inputs", names_json(&b->reads),
                     "width", (json_int_t)shape->width, "fields", (json_int_t)shape->n_fields, "max_len", max_len,
                     "exact", !shape->is_open, "parameters", (json_int_t)v->counts.of_block[b->index]);
}

static enum status print_json(const struct view *v, struct error *err)
{
    const struct graph *g = v->graph;
    json_t *blocks = json_array(), *tasks = json_array();
    for (size_t i = g->n_features; i < g->n_blocks; i++) append(&blocks, block_json(v, g->blocks[i]));
    for (size_t k = 0; k < g->n_outputs; k++)
        append(&tasks, json_pack("{s:s, s:o}", "name", g->tasks[k].name, "output", names_json(&g->tasks[k].output)));
    return cli_print_json(json_pack("{s:o, s:o, s:I, s:b}", "blocks", blocks, "tasks", tasks, "parameters",
                                    (json_int_t)v->counts.total, "exact", !v->counts.is_open),
                          0, err);
}

enum status model_view_blocks(const struct settings *s, bool json, struct error *err)
{
    struct view v = {0};
    enum status st = view_open(&v, s, err);
    if (st == ST_OK) st = assemble_count_params(&v.arena, &v.spec, v.graph, &v.counts, err);
    if (st == ST_OK) st = json ? print_json(&v, err) : print_table(&v, err);
    view_close(&v);
    return st;
}

/* ---- the definition ---- */

static enum status define(struct view *v, const struct settings *s, struct buffer *out, struct error *err)
{
    struct preset_features features;
    struct definition d;
    TRY(view_open(v, s, err));
    TRY(graph_preset_features(&v->arena, &v->spec, &features, err));
    TRY(preset_define(&v->arena, &s->model, s->tasks, s->n_tasks, &features, &d, err));
    /* Prints only the blocks that lead to an output, since a written model definition must have no others. The
     * retrieval task's blocks are left out too, because that task stays configured by its own keys. */
    size_t n = 0;
    for (size_t i = 0; i < d.n_blocks; i++)
        if (v->graph->is_entry_used[i] && (i < d.retrieval.first || i >= d.retrieval.end)) d.blocks[n++] = d.blocks[i];
    d.n_blocks = n;
    definition_print(&d, s->tasks, s->n_ranking_tasks, out);
    return ST_OK;
}

enum status model_view_definition(const struct settings *s, char **out, struct error *err)
{
    struct view v = {0};
    struct buffer text = {0};
    enum status st = define(&v, s, &text, err);
    if (st == ST_OK) st = buffer_take(&text, out, err);
    buffer_close(&text);
    view_close(&v);
    return st;
}

/* ---- kinds ---- */

enum status model_view_kinds(struct arena *a, struct option_group *out, struct error *err)
{
    static const struct option_group no_options = {0};
    size_t n = 0;
    while (block_kinds[n]) n++;
    struct option *rows = arena_take(a, n, sizeof *rows);
    if (!rows) return config_no_memory(err);
    for (size_t i = 0; i < n; i++) {
        const struct block_kind *kind = block_kinds[i];
        rows[i] = (struct option){kind->name, OPTION_GROUP, .def_text = kind->example, .help = kind->help,
                                  .group = kind->options ? kind->options : &no_options};
    }
    *out = (struct option_group){.options = rows, .n = n};
    return ST_OK;
}
