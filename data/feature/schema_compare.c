#include "data/feature/schema_compare.h"

#include <ctype.h>
#include <string.h>

#include "common/config/config.h"
#include "common/config/same_meaning.h"
#include "common/config/source_settings.h"
#include "data/counters/arithmetic/continued.h"
#include "data/feature/schema_plan.h"

/* ---- texts ---- */

static bool same_text(const char *a, const char *b)
{
    return a && b ? !strcmp(a, b) : a == b;
}

static bool same_list(const struct list_cfg *a, const struct list_cfg *b, bool (*same)(const char *, const char *))
{
    if (a->n != b->n) return false;
    for (size_t i = 0; i < a->n; i++)
        if (!same(a->v[i], b->v[i])) return false;
    return true;
}

bool schema_same_expression(const char *a, const char *b)
{
    if (!a || !b) return a == b;
    for (char quote = 0;; a++, b++) {
        while (!quote && isspace((unsigned char)*a)) a++;
        while (!quote && isspace((unsigned char)*b)) b++;
        if (*a != *b || !*a) return *a == *b;
        if (*a == quote)
            quote = 0;
        else if (!quote && strchr("\"'`", *a))
            quote = *a;
    }
}

/* ---- columns that the configuration makes ---- */

static bool same_but_for_length(const struct counter_cfg *a, const struct counter_cfg *b)
{
    return same_list(&a->of, &b->of, schema_same_expression) && schema_same_expression(a->time.text, b->time.text) &&
           a->gap == b->gap && a->gives == b->gives && schema_same_expression(a->where.text, b->where.text) &&
           schema_same_expression(a->sum.text, b->sum.text) && schema_same_expression(a->mean.text, b->mean.text) &&
           schema_same_expression(a->value.text, b->value.text) &&
           schema_same_expression(a->once_per.text, b->once_per.text) && a->smooth == b->smooth &&
           a->prior == b->prior && a->prior_from_log == b->prior_from_log && a->window == b->window &&
           a->half_life == b->half_life && a->delay == b->delay;
}

static bool is_declared_same(const struct settings *now, const struct counter_cfg *cfg, const struct settings *then)
{
    const struct raw_columns no_columns = {0};
    return same_meaning_is_declared(&now->hot_start, &then->hot_start, "counter/", cfg->name) &&
           counter_fate_of(now, cfg, then, &no_columns).earlier;
}

/* Returns the list column from which `items` derives this column as an indicator or a rate of `in`, or NULL. */
static const char *list_of(const struct items_cfg *items, const char *column)
{
    for (size_t i = 0; i < items->in.n; i++)
        if (!strcmp(items->in.key[i], column)) return items->in.value[i];
    return NULL;
}

static bool makes(const struct items_cfg *items, const char *column)
{
    return items->given &&
           (same_text(items->name, column) || same_text(items->count, column) || list_of(items, column));
}

bool schema_other_items(const struct items_cfg *a, const struct items_cfg *b, const char *column)
{
    return makes(a, column) && makes(b, column) &&
           !(same_text(a->of, b->of) && same_text(list_of(a, column), list_of(b, column)));
}

/* Compares how two schemas compute a column of the same name, and returns the configuration key that differs, or
 * NULL. It is no difference if the column has merely moved between the main files, a side table and a counter.
 * `reads_same_items` says that the feature uses the same items of a list counter in both, so that the counter's
 * length (`last`) may differ. */
static const char *other_column(const struct schema *a, size_t i, const struct schema *b, size_t j,
                                bool reads_same_items)
{
    const struct schema_column *x = &a->plan->columns[i], *y = &b->plan->columns[j];
    const struct data_cfg *da = &a->settings->data, *db = &b->settings->data;
    const struct counter_cfg *ca = counter_named(da, x->name), *cb = counter_named(db, y->name);
    if (ca && cb && ca->last != cb->last && !reads_same_items) return "data.counters";
    if (ca && cb && !same_but_for_length(ca, cb) && !is_declared_same(a->settings, ca, b->settings))
        return "data.counters";
    if (schema_other_items(&da->train.items, &db->train.items, x->name)) return "data.train.items";
    if (x->owner < 0 || y->owner < 0) return NULL;
    const struct join_cfg *ja = &da->joins[x->owner], *jb = &db->joins[y->owner];
    bool same = same_text(ja->key.text, jb->key.text) && same_text(ja->as_of.text, jb->as_of.text) &&
                !schema_other_items(&ja->source.items, &jb->source.items, x->name);
    return same ? NULL : "data.joins";
}

/* ---- expressions ---- */

static bool other_date_order(const struct schema *a, const struct schema *b)
{
    enum date_order x = a->settings->data.values.dates, y = b->settings->data.values.dates;
    return x != y && x != DATES_OPEN && y != DATES_OPEN;
}

/* Compares the inputs of two expressions with the same text, and returns the key that differs, or NULL. */
static const char *other_inputs(const struct schema *a, const struct schema_expr *x, const struct schema *b,
                                const struct schema_expr *y)
{
    for (size_t i = 0; i < x->n && i < y->n; i++) {
        const char *key = other_column(a, x->inputs[i], b, y->inputs[i], false);
        if (key) return key;
        if (expr_column_asks(x->expr, i) && other_date_order(a, b)) return "data.dates";
    }
    return NULL;
}

/* ---- features ---- */

/* The column that a feature reads unchanged, or SIZE_MAX. */
static size_t bare_column(const struct feature_plan *p)
{
    if (p->from == FROM_COLUMN) return p->column;
    return p->from == FROM_EXPR && expr_is_column(p->expr.expr) ? p->expr.inputs[0] : SIZE_MAX;
}

/* For a feature that reads a list counter, returns how many of the list's latest items it uses. It is 0 if the
 * column is no counter with times, or if `max_len` keeps other items than the latest. */
static size_t latest_items_read(const struct schema *s, size_t feature, size_t column)
{
    const struct feature_cfg *f = s->features[feature].cfg;
    const struct counter_cfg *c = counter_named(&s->settings->data, s->plan->columns[column].name);
    if (!c || counter_is_untimed(c)) return 0;
    if (!f->max_len || f->max_len >= c->last) return c->last;
    return f->keep == KEEP_LAST ? f->max_len : 0;
}

static const char *other_value(const struct schema *a, size_t i, const struct schema *b, size_t j)
{
    const struct feature_plan *x = &a->plan->features[i], *y = &b->plan->features[j];
    size_t u = bare_column(x), v = bare_column(y);
    if (u != SIZE_MAX && v != SIZE_MAX) {
        if (!same_text(a->plan->columns[u].name, b->plan->columns[v].name)) return "column";
        const size_t n = latest_items_read(a, i, u);
        return other_column(a, u, b, v, n && n == latest_items_read(b, j, v));
    }
    if (!schema_same_expression(a->features[i].cfg->expr.text, b->features[j].cfg->expr.text)) return "expr";
    return other_inputs(a, &x->expr, b, &y->expr);
}

const char *schema_other_source(const struct schema *a, size_t i, const struct schema *b, size_t j)
{
    const struct feature_plan *x = &a->plan->features[i], *y = &b->plan->features[j];
    if (x->from != FROM_CROSS && y->from != FROM_CROSS) return other_value(a, i, b, j);
    if (x->from != y->from) return "cross";
    for (size_t side = 0; side < 2; side++) {
        size_t u = x->cross[side], v = y->cross[side];
        if (other_value(a, u, b, v) || a->features[u].cfg->key != b->features[v].cfg->key) return "cross";
    }
    return NULL;
}

bool schema_same_missing(const struct feature_cfg *a, const struct feature_cfg *b)
{
    return a->has_missing == b->has_missing && (!a->has_missing || same_list(&a->missing, &b->missing, same_text));
}

/* ---- tasks ---- */

const char *schema_other_label(const struct schema *a, size_t i, const struct schema *b, size_t j)
{
    const struct task_cfg *x = &a->settings->tasks[i], *y = &b->settings->tasks[j];
    const struct task_plan *u = &a->plan->tasks[i], *v = &b->plan->tasks[j];
    if (!schema_same_expression(x->label.text, y->label.text)) return "label";
    if (!schema_same_expression(x->duration.text, y->duration.text)) return "duration";
    const char *key = other_inputs(a, &u->label, b, &v->label);
    return key ? key : other_inputs(a, &u->duration, b, &v->duration);
}

const char *schema_other_examples(const struct schema *a, size_t i, const struct schema *b, size_t j)
{
    const struct task_cfg *x = &a->settings->tasks[i], *y = &b->settings->tasks[j];
    if (!schema_same_expression(task_condition(x), task_condition(y))) return "present";
    return schema_same_expression(x->row_weight.text, y->row_weight.text) ? NULL : "row_weight";
}

/* ---- all values ---- */

const char *schema_other_reading(const struct schema *a, const struct schema *b)
{
    const struct data_cfg *x = &a->settings->data, *y = &b->settings->data;
    if (x->values.reading != y->values.reading) return "data.values";
    if (x->values.reading == READ_NORMALIZED && x->values.hex_ids != y->values.hex_ids) return "data.hex_ids";
    const bool unwraps = source_values_are_unwrapped(a->settings);
    if (x->values.reading == READ_NORMALIZED &&
        (x->values.typed != y->values.typed || unwraps != source_values_are_unwrapped(b->settings)))
        return "data.typed_values";
    if (x->values.reading == READ_NORMALIZED && x->values.matches_spelling != y->values.matches_spelling)
        return "data.match_spelling";
    if (x->values.decimal != y->values.decimal) return "data.decimal";
    if (x->values.dates != y->values.dates) return "data.dates";
    if (!same_list(&x->train.missing, &y->train.missing, same_text)) return "data.missing";
    return x->train.trim != y->train.trim ? "data.trim" : NULL;
}
