/* The part of opening a model that concerns its named scores. */
#include "serve/infer/named.h"

#include <assert.h>
#include <string.h>

#include "serve/infer/loaded_impl.h"

/* Finds which side table provides a column that a named score reads. The bundle's header lists such columns in
 * `score_columns`, as [name, side table]. They are kept out of the header's `columns`, where a feature's name
 * pattern could match them. */
static enum status find_owner(const struct mtps_model *m, struct schema_column *column, struct error *err)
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
    const struct ranking *r = m->named.ranking;
    struct schema_plan *plan = m->schema->plan;
    m->named.first_own_column = plan->n_columns;
    m->named.columns = arena_take(m->arena, r->n_columns + 1, sizeof *m->named.columns);
    m->named.is_column = arena_take(m->arena, plan->n_columns + r->n_columns + 1, sizeof *m->named.is_column);
    if (!m->named.columns || !m->named.is_column) return loaded_no_memory(err);
    for (size_t i = 0; i < r->n_columns; i++) {
        size_t c = schema_column_add(m->schema, r->columns[i], NULL, err);
        if (c == SIZE_MAX) return ST_NOMEM;
        m->named.columns[i] = c;
        m->named.is_column[c] = true;
        TRY(find_owner(m, &plan->columns[c], err));
    }
    return ST_OK;
}

static enum status describe_terms(struct mtps_model *m, struct error *err)
{
    const struct ranking *r = m->named.ranking;
    m->named.term_exprs = arena_take(m->arena, r->n_terms + 1, sizeof *m->named.term_exprs);
    if (!m->named.term_exprs) return loaded_no_memory(err);
    for (size_t t = 0; t < r->n_terms; t++) {
        size_t n = expr_n_columns(r->terms[t].expr);
        size_t *inputs = arena_take(m->arena, n, sizeof *inputs);
        if (!inputs) return loaded_no_memory(err);
        for (size_t i = 0; i < n; i++) inputs[i] = m->named.columns[r->terms[t].columns[i]];
        m->named.term_exprs[t] = (struct schema_expr){r->terms[t].expr, inputs, n};
    }
    return ST_OK;
}

static enum status find_number_columns(struct mtps_model *m, struct error *err)
{
    const struct ranking *r = m->named.ranking;
    bool *is_number = arena_take(m->arena, r->n_columns + 1, sizeof *is_number);
    m->named.number_columns = arena_take(m->arena, r->n_columns + 1, sizeof *m->named.number_columns);
    if (!is_number || !m->named.number_columns) return loaded_no_memory(err);
    for (const struct ranking_term *t = r->terms; t < r->terms + r->n_terms; t++)
        for (size_t i = 0; i < expr_n_columns(t->expr); i++)
            is_number[t->columns[i]] |= expr_column_is_number(t->expr, i);
    for (size_t i = 0; i < r->n_columns; i++)
        if (is_number[i]) m->named.number_columns[m->named.n_number_columns++] = i;
    return ST_OK;
}

static bool reads_only_counts(const struct mtps_model *m)
{
    const struct ranking *r = m->named.ranking;
    for (size_t i = 0; i < r->n_columns; i++) {
        const struct loaded_counter *c = loaded_history_counter(&m->history, r->columns[i]);
        bool is_of_side_table = m->schema->plan->columns[m->named.columns[i]].owner >= 0;
        if (is_of_side_table || !c || c->cfg->kind == COUNTER_LIST) return false;
    }
    return r->n_scores > 0;
}

static enum status compile_for_counters(struct mtps_model *m, struct error *err)
{
    struct ranking *r;
    struct error ignored;
    if (!reads_only_counts(m)) return ST_OK;
    enum status st = ranking_create_numeric(m->settings, &r, &ignored);
    if (st != ST_OK) return st == ST_NOMEM ? loaded_no_memory(err) : ST_OK;
    /* The named scores have been compiled twice: in the general form, and for numeric columns alone. Callers index
     * both by the same column numbers, so check that both list their columns in the same order. */
    for (size_t i = 0; i < r->n_columns; i++) assert(!strcmp(r->columns[i], m->named.ranking->columns[i]));
    if (ranking_is_plain_arithmetic(r))
        m->named.of_counters = r;
    else
        ranking_destroy(r);
    return ST_OK;
}

enum status named_load(struct mtps_model *m, struct error *err)
{
    TRY(ranking_create(m->settings, NULL, 0, &m->named.ranking, err));
    TRY(add_columns(m, err));
    TRY(describe_terms(m, err));
    TRY(compile_for_counters(m, err));
    return find_number_columns(m, err);
}

const char *named_withheld_task(const struct mtps_model *m, size_t score)
{
    for (size_t k = 0, output = 0; k < m->settings->n_tasks; k++) {
        if (output < m->outputs.n && m->outputs.index[output] == k)
            output++;
        else if (ranking_uses_task(m->named.ranking, score, k))
            return m->settings->tasks[k].name;
    }
    return NULL;
}

enum status named_list(struct mtps_model *m, struct error *err)
{
    const struct ranking_cfg *cfg = &m->settings->ranking;
    m->named.scores = arena_take(m->arena, cfg->scores.n + 1, sizeof *m->named.scores);
    m->named.index = arena_take(m->arena, cfg->scores.n + 1, sizeof *m->named.index);
    m->named.params = arena_take(m->arena, cfg->params.n + 1, sizeof *m->named.params);
    if (!m->named.scores || !m->named.index || !m->named.params) return loaded_no_memory(err);
    for (size_t i = 0; i < cfg->scores.n; i++) {
        if (named_withheld_task(m, i)) continue;
        m->named.scores[m->named.n] = (struct mtps_named_score){cfg->scores.key[i], cfg->expr[i].text};
        m->named.index[m->named.n++] = i;
    }
    for (size_t i = 0; i < cfg->params.n; i++)
        m->named.params[i] = (struct mtps_param){cfg->params.key[i], cfg->value[i]};
    return ST_OK;
}
