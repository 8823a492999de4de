#include "worker/session/marker_warnings.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/text/raw_text.h"
#include "common/config/config.h"
#include "common/config/item_rule.h"
#include "data/feature/schema_plan.h"
#include "data/feature/values/values.h"

/* An entry of `missing` that is a number. */
struct marker {
    double number;
    char shortest[VALUES_ID + 1]; /* the spelling of a number that has a type */
};

static char decimal_sign(const struct values_cfg *values)
{
    return values_normalized(values) && values->decimal == DECIMAL_COMMA ? ',' : '.';
}

static bool read_marker(const struct values_cfg *values, const char *text, struct marker *out)
{
    struct value v;
    char room[VALUES_ID];
    if (!*text || values_number(values, raw_text_of(text), &v) != VALUES_OK) return false;
    if (!value_number(&v, &out->number) || !isfinite(out->number)) return false;
    const struct text t = value_id_text(&v, room);
    snprintf(out->shortest, sizeof out->shortest, "%.*s", (int)t.n, t.s);
    char *point = strchr(out->shortest, '.');
    if (point) *point = decimal_sign(values);
    return true;
}

/* The column's markers, or NULL for a counter, to which none apply. */
static const struct list_cfg *markers_of(const struct schema *s, size_t column)
{
    const struct schema_column *c = &s->plan->columns[column];
    const struct data_cfg *data = &s->settings->data;
    if (counter_named(data, c->name)) return NULL;
    if (c->missing) return c->missing;
    return c->owner < 0 ? &data->train.missing : &data->joins[c->owner].source.missing;
}

/* Warns if the list has -999.0 without -999. A marker without a decimal sign, such as 00000, is taken for a code. */
static bool warn_long_marker(const struct schema *s, size_t column)
{
    const struct values_cfg *values = &s->settings->data.values;
    const struct list_cfg *list = markers_of(s, column);
    for (size_t i = 0; list && i < list->n; i++) {
        struct marker m;
        if (!strpbrk(list->v[i], ".,") || !read_marker(values, list->v[i], &m) ||
            values_in_list(list, raw_text_of(m.shortest)))
            continue;
        log_line(LOG_WARN, "data",
                 "`missing` lists \"%s\", which matches only that text, so the number %s "
                 "is not missing in a request, a data frame, Parquet or JSON; add \"%s\" to the list",
                 list->v[i], m.shortest, m.shortest);
        return true;
    }
    return false;
}

/* Refuses a list that has -999, if the rows have that number all the same. A marker usually lies outside the real
 * values, so it shows as the feature's most extreme one. */
static enum status check_feature(const struct fit *fit, const struct schema *s, size_t feature, struct error *err)
{
    const struct schema_feature *f = &s->features[feature];
    const struct values_cfg *values = &s->settings->data.values;
    const size_t column = s->plan->features[feature].column;
    const struct list_cfg *list = markers_of(s, column);
    struct fit_spread spread;
    if (f->kind != FEATURE_DENSE || f->width != 1 || !fit_spread(fit, f->place, &spread)) return ST_OK;
    for (size_t i = 0; list && i < list->n; i++) {
        struct marker m;
        if (!read_marker(values, list->v[i], &m) || m.number != spread.extreme || strcmp(list->v[i], m.shortest) != 0)
            continue;
        char longer[sizeof m.shortest + 2];
        if (m.number == floor(m.number))
            snprintf(longer, sizeof longer, "%s%c0", m.shortest, decimal_sign(values));
        else
            snprintf(longer, sizeof longer, "%s0", m.shortest);
        error_set(err, ST_DATA,
                  "column %s: `missing` lists \"%s\", but the files spell that number in another way, so training "
                  "would learn it as a value, while it is missing in a request",
                  s->plan->columns[column].name, m.shortest);
        return error_hint(err, ST_DATA, "add the files' spelling to the list, such as \"%s\"", longer);
    }
    return ST_OK;
}

/* The items of a list are compared as ids, which have one spelling. */
static bool is_plain_column(const struct schema *s, size_t feature)
{
    return s->plan->features[feature].from == FROM_COLUMN && !item_rule_matters(s->features[feature].cfg);
}

enum status check_markers(const struct fit *fit, const struct schema *schema, struct error *err)
{
    for (size_t f = 0; f < schema->n_features; f++)
        if (is_plain_column(schema, f)) TRY(check_feature(fit, schema, f, err));
    return ST_OK;
}

void warn_markers(const struct schema *schema)
{
    for (size_t f = 0; f < schema->n_features; f++) {
        const struct feature_plan *p = &schema->plan->features[f];
        for (size_t i = 0; p->from == FROM_EXPR && i < p->expr.n; i++)
            if (warn_long_marker(schema, p->expr.inputs[i])) return;
        if (is_plain_column(schema, f) && warn_long_marker(schema, p->column)) return;
    }
}
