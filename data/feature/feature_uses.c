/* Finds the columns that are only read as numbers, keys, vectors or lists. */
#include "data/feature/feature_uses.h"

#include "data/feature/number_lists.h"
#include "data/feature/schema_plan.h"
#include "data/feature/values/values.h"

enum { NO_USER = COLUMN_VALUE + 1 };

enum column_use feature_uses_merge(enum column_use a, enum column_use b)
{
    if (a == b) return a;
    if (a == COLUMN_TEXT || b == COLUMN_TEXT) return COLUMN_TEXT;
    bool numbers = (a == COLUMN_FLOAT || a == COLUMN_NUMBER) && (b == COLUMN_FLOAT || b == COLUMN_NUMBER);
    return numbers ? COLUMN_NUMBER : COLUMN_VALUE;
}

static void add(enum column_use *column, enum column_use use)
{
    *column = (int)*column == NO_USER ? use : feature_uses_merge(*column, use);
}

/* Merges what an expression does with its columns into `uses`. `bare` is the use if the expression is just a column. */
static void add_expression(const struct schema_expr *e, enum column_use bare, enum column_use *uses)
{
    if (!e->expr) return;
    for (size_t i = 0; i < e->n; i++)
        add(&uses[e->inputs[i]], expr_is_column(e->expr)             ? bare
                                 : expr_column_is_number(e->expr, i) ? COLUMN_NUMBER
                                                                     : COLUMN_TEXT);
}

static enum column_use use_of_feature(const struct schema *s, size_t feature)
{
    const struct feature_plan *p = &s->plan->features[feature];
    const struct schema_feature *f = &s->features[feature];
    if (p->store == STORE_NUMBER) return p->width > 1 ? COLUMN_VECTOR : COLUMN_FLOAT;
    if (number_list_is(f->cfg)) return COLUMN_VECTOR;
    if (p->store == STORE_SINGLE && f->cfg->key == KEY_HASH) return COLUMN_KEY;
    bool is_hashed_list = p->store == STORE_MULTI && f->cfg->key == KEY_HASH;
    if (is_hashed_list && schema_column_is_list(s, p->column) && schema_computes(s, s->plan->columns[p->column].name))
        return COLUMN_KEYS;
    if (p->store != STORE_MULTI || !f->cfg->split || !values_normalized(&s->settings->data.values)) return COLUMN_VALUE;
    return f->weighted ? COLUMN_WEIGHTED : COLUMN_ITEMS;
}

void feature_uses(const struct schema *s, enum column_use *uses)
{
    const struct schema_plan *plan = s->plan;
    for (size_t i = 0; i < plan->n_columns; i++) uses[i] = (enum column_use)NO_USER;
    for (size_t i = 0; i < s->n_features; i++) {
        const struct feature_plan *p = &plan->features[i];
        if (p->from == FROM_COLUMN) add(&uses[p->column], use_of_feature(s, i));
        if (p->from == FROM_EXPR) add_expression(&p->expr, COLUMN_TEXT, uses);
    }
    for (size_t i = 0; i < s->settings->n_tasks; i++) {
        const struct task_plan *t = &plan->tasks[i];
        add_expression(&t->label, COLUMN_FLOAT, uses);
        add_expression(&t->weight, COLUMN_FLOAT, uses);
        add_expression(&t->duration, COLUMN_FLOAT, uses);
        add_expression(&t->present, COLUMN_TEXT, uses);
    }
    for (size_t i = 0; i < plan->group.n; i++) uses[plan->group.inputs[i]] = COLUMN_TEXT;
    for (size_t i = 0; i < plan->n_columns; i++)
        if ((int)uses[i] == NO_USER) uses[i] = COLUMN_TEXT;
}
