/* Writes a model's graph as JSON. */
#include "worker/report/model_file.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/os/file.h"
#include "common/store/run_dir.h"
#include "model/assemble/count.h"

static json_t *names_json(const struct block_list *list, bool of_features)
{
    json_t *names = json_array();
    for (size_t i = 0; i < list->n; i++)
        if ((list->v[i]->kind == NULL) == of_features) json_array_append_new(names, json_string(list->v[i]->name));
    return names;
}

static json_t *block_json(const struct block *b, size_t parameters)
{
    return json_pack("{s:s, s:s, s:s, s:s, s:I, s:o, s:o}", "name", b->name, "entry", b->stem, "kind", b->kind->name,
                     "shape", shape_text(&b->shape).text, "parameters", (json_int_t)parameters, "blocks",
                     names_json(&b->reads, false), "features", names_json(&b->reads, true));
}

/* Returns the model's graph as JSON; NULL if memory is short. */
static json_t *model_json(const struct model *m, const struct param_counts *counts)
{
    const struct graph *g = model_graph(m);
    json_t *blocks = json_array(), *tasks = json_array();
    for (size_t i = g->n_features; i < g->n_blocks; i++)
        json_array_append_new(blocks, block_json(g->blocks[i], counts->of_block[i]));
    for (const struct graph_task *t = g->tasks; t < g->tasks + g->n_outputs; t++)
        json_array_append_new(tasks, json_pack("{s:s, s:o}", "name", t->name, "blocks", names_json(&t->output, false)));
    json_int_t members = model_n_members(m) > 0 ? (json_int_t)model_n_members(m) : 1;
    return json_pack("{s:I, s:o, s:o}", "members", members, "blocks", blocks, "tasks", tasks);
}

static enum status write_file(const struct model *m, struct arena *a, const char *run_dir, struct error *err)
{
    struct param_counts counts;
    TRY(assemble_count_model(a, m, &counts, err));
    const char *path = arena_printf(a, "%s/" RUN_MODEL, run_dir);
    json_t *doc = model_json(m, &counts);
    char *text = doc && path ? json_dumps(doc, JSON_COMPACT) : NULL;
    enum status st = text ? file_write_atomic(path, text, strlen(text), err) : mem_error(err, RUN_MODEL, 0);
    free(text);
    json_decref(doc);
    return st;
}

void model_file_write(const struct model *m, const char *run_dir)
{
    struct arena a = {0};
    struct error err;
    if (write_file(m, &a, run_dir, &err) != ST_OK)
        log_line(LOG_WARN, "report", "model.json cannot be written (%s); the report will not show the model", err.text);
    arena_close(&a);
}
