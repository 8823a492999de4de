/* The part of opening a model that concerns its named scores. */
#include "serve/infer/named.h"

#include <string.h>

#include "serve/infer/loaded_impl.h"

/* `score_columns` of the header has [name, side table] for the columns that come from one.
 * They are not in `columns`, where a pattern of features could match them. */
static enum status find_owner(const struct mtps_model *m, struct schema_column *column,
                              struct error *err)
{
    static const char expected[] = "header: score_columns: expected a list of names with "
                                   "the index of their side table";
    const struct node *list = node_get(m->bundle->header, "score_columns");
    if (list && list->kind != NODE_LIST) return loaded_fault(m, err, expected);
    for (size_t i = 0; list && i < list->n; i++) {
        const struct node *e = list->items[i];
        int owner;
        if (e->kind != NODE_LIST || e->n != 2 || e->items[0]->kind != NODE_SCALAR ||
            !loaded_owner(e->items[1], m->settings->data.n_joins, &owner))
            return loaded_fault(m, err, expected);
        if (!strcmp(e->items[0]->text, column->name)) column->owner = owner;
    }
    return ST_OK;
}

static enum status add_columns(struct mtps_model *m, struct error *err)
{
    const struct ranking *r = m->ranking;
    struct schema_plan *plan = m->schema->plan;
    m->ranking_columns =
        arena_take(m->arena, r->n_columns + 1, sizeof *m->ranking_columns);
    m->is_ranking_column = arena_take(m->arena, plan->n_columns + r->n_columns + 1,
                                      sizeof *m->is_ranking_column);
    if (!m->ranking_columns || !m->is_ranking_column) return loaded_no_memory(err);
    for (size_t i = 0; i < r->n_columns; i++) {
        size_t c = schema_column_add(m->schema, r->columns[i], NULL, err);
        if (c == SIZE_MAX) return ST_NOMEM;
        m->ranking_columns[i] = c;
        m->is_ranking_column[c] = true;
        TRY(find_owner(m, &plan->columns[c], err));
    }
    return ST_OK;
}

static enum status describe_terms(struct mtps_model *m, struct error *err)
{
    const struct ranking *r = m->ranking;
    m->term_exprs = arena_take(m->arena, r->n_terms + 1, sizeof *m->term_exprs);
    if (!m->term_exprs) return loaded_no_memory(err);
    for (size_t t = 0; t < r->n_terms; t++) {
        size_t n = expr_n_columns(r->terms[t].expr);
        size_t *inputs = arena_take(m->arena, n, sizeof *inputs);
        if (!inputs) return loaded_no_memory(err);
        for (size_t i = 0; i < n; i++)
            inputs[i] = m->ranking_columns[r->terms[t].columns[i]];
        m->term_exprs[t] = (struct schema_expr){r->terms[t].expr, inputs, n};
    }
    return ST_OK;
}

static enum status find_number_columns(struct mtps_model *m, struct error *err)
{
    const struct ranking *r = m->ranking;
    bool *is_number = arena_take(m->arena, r->n_columns + 1, sizeof *is_number);
    m->number_columns = arena_take(m->arena, r->n_columns + 1, sizeof *m->number_columns);
    if (!is_number || !m->number_columns) return loaded_no_memory(err);
    for (const struct ranking_term *t = r->terms; t < r->terms + r->n_terms; t++)
        for (size_t i = 0; i < expr_n_columns(t->expr); i++)
            is_number[t->columns[i]] |= expr_column_is_number(t->expr, i);
    for (size_t i = 0; i < r->n_columns; i++)
        if (is_number[i]) m->number_columns[m->n_number_columns++] = i;
    return ST_OK;
}

enum status named_load(struct mtps_model *m, struct error *err)
{
    TRY(ranking_create(m->settings, NULL, 0, &m->ranking, err));
    TRY(add_columns(m, err));
    TRY(describe_terms(m, err));
    return find_number_columns(m, err);
}

const char *named_withheld_task(const struct mtps_model *m, size_t score)
{
    for (size_t k = 0, output = 0; k < m->settings->n_tasks; k++) {
        if (output < m->n_outputs && m->output_task[output] == k)
            output++;
        else if (ranking_uses_task(m->ranking, score, k))
            return m->settings->tasks[k].name;
    }
    return NULL;
}

enum status named_list(struct mtps_model *m, struct error *err)
{
    const struct ranking_cfg *cfg = &m->settings->ranking;
    m->named = arena_take(m->arena, cfg->scores.n + 1, sizeof *m->named);
    m->named_score = arena_take(m->arena, cfg->scores.n + 1, sizeof *m->named_score);
    m->params = arena_take(m->arena, cfg->params.n + 1, sizeof *m->params);
    if (!m->named || !m->named_score || !m->params) return loaded_no_memory(err);
    for (size_t i = 0; i < cfg->scores.n; i++) {
        if (named_withheld_task(m, i)) continue;
        m->named[m->n_named] =
            (struct mtps_named_score){cfg->scores.key[i], cfg->expr[i].text};
        m->named_score[m->n_named++] = i;
    }
    for (size_t i = 0; i < cfg->params.n; i++)
        m->params[i] = (struct mtps_param){cfg->params.key[i], cfg->value[i]};
    return ST_OK;
}
