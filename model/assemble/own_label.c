#include "model/assemble/own_label.h"

#include <string.h>

#include "common/base/mem.h"
#include "data/feature/schema_plan.h"

/* Returns the name of a feature that is computed from this column alone and whose block is marked in `reached`, or
 * NULL. */
static const char *feature_of_column(const struct schema *s, const struct graph *graph, const bool *reached,
                                     const char *column)
{
    for (size_t i = 0; i < s->n_features; i++) {
        const struct feature_plan *p = &s->plan->features[i];
        if (p->from == FROM_CROSS || (p->from == FROM_EXPR && p->expr.n != 1)) continue;
        if (strcmp(s->plan->columns[p->from == FROM_EXPR ? p->expr.inputs[0] : p->column].name, column) != 0) continue;
        for (size_t b = 0; b < graph->n_features; b++)
            if (reached[b] && !strcmp(graph->features[b].name, s->features[i].name)) return s->features[i].name;
    }
    return NULL;
}

enum status own_label_check(const struct schema *schema, const struct graph *graph, size_t k, enum status refusal,
                            struct error *err)
{
    const struct settings *settings = schema->settings;
    const struct schema_expr *label = &schema->plan->tasks[k].label;
    const char *feature = NULL, *column = NULL;
    if (k >= settings->n_ranking_tasks || settings->pretrain.given) return ST_OK;
    bool *reached = mem_zeroed(graph->n_blocks, sizeof *reached);
    if (!reached) return mem_error(err, "the inputs of a task", graph->n_blocks);
    for (size_t i = 0; i < graph->tasks[k].output.n; i++) reached[graph->tasks[k].output.v[i]->index] = true;
    graph_mark_sources(graph, reached);
    for (size_t i = 0; i < label->n && (!i || feature); i++) {
        column = schema->plan->columns[label->inputs[i]].name;
        feature = feature_of_column(schema, graph, reached, column);
    }
    mem_free(reached);
    if (!feature) return ST_OK;
    error_set(err, refusal, "task %s would copy its label from the feature %s, which reads the column '%s'",
              settings->tasks[k].name, feature, column);
    return error_hint(err, refusal,
                      "remove %s from `features`, since a label is not known when a row is scored; "
                      "for a draft, run `mtps init` again with all labels",
                      feature);
}

enum status own_label_check_columns(const struct schema *schema, const struct graph *graph, struct error *err)
{
    for (size_t k = 0; k < schema->settings->n_ranking_tasks; k++) {
        const struct expr *label = schema->plan->tasks[k].label.expr;
        if (label && expr_is_column(label)) TRY(own_label_check(schema, graph, k, ST_USAGE, err));
    }
    return ST_OK;
}
