/* Decides in which columns a list of one value, such as [12.7], is read as that value. That follows from the form
 * that the column's features and expressions need. Those that a bundle stores take precedence, so that a filter
 * given to just one command cannot change the model's inputs. */
#include "data/feature/wrapped_values.h"

#include <string.h>

#include "common/config/source_settings.h"
#include "data/feature/expr/expr_code.h"
#include "data/feature/values/values.h"

/* Flags for the form in which a column is needed: as a single value or as a list. NEEDS_TEXT takes any text, as
 * hash() does. */
enum { NEEDS_VALUE = 1, NEEDS_LIST = 2, NEEDS_TEXT = 4 };

static bool is_same(const char *a, const char *b)
{
    return a && !strcmp(a, b);
}

/* ---- expressions ---- */

static unsigned need_of_constant(const struct expr_cell *c)
{
    if (c->kind != VALUE_STRING || !c->n) return 0;
    return c->u.s[0] == '[' ? NEEDS_LIST : NEEDS_VALUE;
}

/* Returns the NEEDS_ flags of an expression for the columns that it reads as strings. */
static unsigned need_of_strings(const struct expr *e)
{
    unsigned need = 0;
    for (const struct expr_instr *at = e->code; at < e->code + e->n_code; at++) {
        if (at->op == OP_CONST) need |= need_of_constant(&e->constants[at->arg]);
        if (at->op == OP_IN || at->op == OP_NOT_IN)
            for (size_t i = 0; i < e->lists[at->arg].n; i++)
                need |= need_of_constant(&e->constants[e->lists[at->arg].first + i]);
        if (expr_op_looks_inside(at->op)) need |= NEEDS_LIST;
        if (expr_op_reads_time(at->op)) need |= NEEDS_VALUE;
        const bool is_time = at + 1 < e->code + e->n_code && expr_op_reads_time(at[1].op);
        if ((at->op == OP_CONCAT && !is_time) || at->op == OP_HASH) need |= NEEDS_TEXT;
    }
    if (need & NEEDS_LIST) return NEEDS_LIST;
    return !e->gives_string && need == NEEDS_VALUE ? NEEDS_VALUE : NEEDS_TEXT;
}

/* Returns the NEEDS_ flags of an expression for the column. `bare` is the need of an expression that is just the
 * column. */
static unsigned need_of_expression(const struct text_cfg *text, const char *column, unsigned bare)
{
    struct expr *e;
    unsigned need = 0;
    if (!text->text || !strstr(text->text, column)) return 0;
    if (!strcmp(text->text, column)) return bare;
    if (expr_parse(text, NULL, 0, &e, NULL) != ST_OK) return 0;
    for (size_t i = 0; i < e->n_columns; i++)
        if (!strcmp(e->columns[i].name, column))
            need = e->is_column ? bare : e->columns[i].is_string ? need_of_strings(e) : NEEDS_VALUE;
    expr_destroy(e);
    return need;
}

/* Returns whether an expression needs the column as a single value or as a list (NEEDS_ flags). It is for
 * expressions whose result is a number, a time or a condition. It never returns NEEDS_TEXT, which matters only if an
 * embedding key is hashed from the result. */
static unsigned need_of(const struct text_cfg *text, const char *column)
{
    return need_of_expression(text, column, NEEDS_VALUE) & ~(unsigned)NEEDS_TEXT;
}

bool wrapped_values_needs_list(const struct text_cfg *expression, const char *column)
{
    return need_of(expression, column) == NEEDS_LIST;
}

/* ---- readers ---- */

static unsigned need_of_feature(const struct feature_cfg *f, unsigned of_id)
{
    if (f->split || f->weight_split || f->width > 1) return NEEDS_LIST;
    return f->kind == FEATURE_DENSE || f->bucketize ? NEEDS_VALUE : of_id;
}

static bool has_name(const struct list_cfg *names, const char *column)
{
    return values_in_list(names, (struct text){column, strlen(column)});
}

static unsigned need_of_named_features(const struct source_cfg *source, const char *column)
{
    unsigned need = 0;
    bool is_id = false;
    for (size_t i = 0; i < source->n_features; i++) {
        const struct feature_cfg *f = &source->features[i];
        if (f->expr.text) need |= need_of_expression(&f->expr, column, need_of_feature(f, NEEDS_TEXT));
        if (f->expr.text || f->cross.n) continue;
        if (f->column ? !is_same(f->column, column) : !has_name(&f->names, column)) continue;
        need |= need_of_feature(f, 0);
        is_id = true;
    }
    /* An id feature works with either form of a value such as [17]: it can hash the whole text, or just 17. So it
     * decides whether the column is unwrapped only if no other feature needs a particular form. */
    if (!need && is_id) return source->items.given ? NEEDS_TEXT : NEEDS_VALUE;
    return need == (NEEDS_VALUE | NEEDS_TEXT) ? NEEDS_VALUE : need;
}

static unsigned need_of_tasks(const struct settings *s, const char *column)
{
    unsigned need = 0;
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_tasks; t++)
        need |= need_of(&t->label, column) | need_of(&t->present, column) | need_of(&t->row_weight, column);
    return need;
}

/* Returns the NEEDS_ flags of the first pattern of features that matches the column, or 0. */
static unsigned need_of_patterns(const struct settings *s, const char *column)
{
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features; f++)
        if (f->is_group && settings_names_fit(&f->names, column) && !settings_names_fit(&f->except, column))
            return need_of_feature(f, NEEDS_TEXT);
    return 0;
}

static unsigned need_of_times_and_amounts(const struct settings *s, const char *column)
{
    const struct data_cfg *d = &s->data;
    unsigned need = need_of(&d->time, column);
    for (size_t k = 0; k < s->n_tasks; k++) need |= need_of(&s->tasks[k].duration, column);
    for (size_t j = 0; j < d->n_joins; j++)
        need |= need_of(&d->joins[j].as_of, column) | need_of(&d->joins[j].events.time, column);
    for (size_t i = 0; i < d->n_counters; i++) {
        const struct counter_cfg *c = &d->counters[i];
        need |= need_of(&c->time, column) | need_of(&c->where, column) | need_of(&c->sum, column) |
                need_of(&c->mean, column);
    }
    for (size_t i = 0; s->ranking.expr && i < s->ranking.scores.n; i++) need |= need_of(&s->ranking.expr[i], column);
    return need;
}

/* Returns the form (NEEDS_ flags) in which the column is needed as the user's id, a join's key, or a counter's `of`
 * or `value`; 0 if it is none of these. With retrieval, data.user must be a single value and no list, because a
 * request for recommendations names its user by a plain id. */
static unsigned need_of_keys(const struct settings *s, const char *column)
{
    const struct data_cfg *d = &s->data;
    if (s->retrieve && is_same(d->user.text, column)) return NEEDS_VALUE;
    for (size_t j = 0; j < d->n_joins; j++)
        if (has_name(&d->joins[j].keys, column)) return NEEDS_TEXT;
    for (size_t i = 0; i < d->n_counters; i++)
        if (has_name(&d->counters[i].of, column) || is_same(d->counters[i].value.text, column)) return NEEDS_TEXT;
    return 0;
}

static unsigned need_of_filters(const struct settings *s, const char *column)
{
    const struct data_cfg *d = &s->data;
    return need_of(&d->train.where, column) | need_of(&d->eval.where, column) | need_of(&d->valid.where, column) |
           need_of(&d->valid.source.where, column) | need_of(&d->holdout, column) |
           (need_of_expression(&d->valid.by, column, 0) & NEEDS_VALUE) |
           (need_of_expression(&d->group, column, 0) & NEEDS_VALUE);
}

bool wrapped_values_unwraps(const struct source_cfg *source, const char *column)
{
    static unsigned (*const others[])(const struct settings *, const char *) = {
        need_of_tasks, need_of_patterns, need_of_times_and_amounts, need_of_keys, need_of_filters};
    if (!values_normalized(source->values) || !source->values->typed) return false;
    const struct settings *s = source_settings(source);
    if (s && !source_values_are_unwrapped(s)) return false;
    unsigned need = need_of_named_features(source, column);
    for (size_t i = 0; s && !need && i < sizeof others / sizeof *others; i++) need = others[i](s, column);
    return (need ? need : need_of(&source->where, column)) == NEEDS_VALUE;
}
