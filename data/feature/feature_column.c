#include "data/feature/feature_column.h"

#include <float.h>
#include <math.h>

#include "common/config/config.h"
#include "data/feature/values/values.h"

static const double EXACT = 0x1p53;

/* ---- ranges ---- */

/* Returns a range that holds all values of a counter. An event's number fits a float, and so does a mean of such
 * numbers. A session is a time in milliseconds. */
static struct expr_range range_of_counter(const struct counter_cfg *c)
{
    const double most_count = 0x1p64, most_mean = fmax((double)FLT_MAX, fabs(c->prior));
    if (c->kind == COUNTER_MEAN) return (struct expr_range){-most_mean, most_mean};
    if (c->kind != COUNTER_COUNT) return (struct expr_range){-DBL_MAX, DBL_MAX};
    return (struct expr_range){c->gives == COUNTER_SESSION ? -most_count : 0, most_count};
}

/* Sets the allowed range of each input of the feature: a counter's own range, or else from `lowest` to EXACT. *fits
 * says whether the feature's value fits a float for all inputs within these ranges. */
static enum status try_ranges(struct feature_column *c, const struct schema *s, const bool *is_counted, double lowest,
                              bool *fits, struct error *err)
{
    for (size_t i = 0; i < c->n_inputs; i++) {
        const char *name = s->plan->columns[c->columns[i]].name;
        c->ranges[i] = (struct expr_range){lowest, EXACT};
        if (is_counted && is_counted[c->columns[i]])
            c->ranges[i] = range_of_counter(counter_named(&s->settings->data, name));
    }
    struct expr_range result = c->ranges[0];
    if (c->expr) TRY(expr_find_range(c->expr, c->ranges, &result, err));
    *fits = result.low >= -(double)FLT_MAX && result.high <= (double)FLT_MAX;
    return ST_OK;
}

enum status feature_column_open(const struct schema *s, size_t feature, const bool *is_counted, struct arena *arena,
                                struct feature_column **out, struct error *err)
{
    const struct feature_plan *p = &s->plan->features[feature];
    const bool has_expr = p->from == FROM_EXPR;
    struct feature_column c = {.values = &s->settings->data.values,
                               .expr = has_expr ? p->expr.expr : NULL,
                               .feature = feature,
                               .columns = has_expr ? p->expr.inputs : &p->column,
                               .n_inputs = has_expr ? p->expr.n : 1};
    *out = NULL;
    if (p->store != STORE_NUMBER || p->width != 1) return ST_OK;
    ARENA_ARRAY(arena, c.ranges, c.n_inputs + 1);
    TRY(arena_status(arena, "features", err));
    bool fits;
    TRY(try_ranges(&c, s, is_counted, -EXACT, &fits, err));
    /* Tries again with inputs from 0 on, since a ratio such as clicks / (views + 1) is bounded only then. */
    if (!fits) TRY(try_ranges(&c, s, is_counted, 0, &fits, err));
    if (!fits) return ST_OK;
    ARENA_ARRAY(arena, c.inputs, c.n_inputs + 1);
    if (ARENA_ARRAY(arena, *out, 1)) **out = c;
    return arena_status(arena, "features", err);
}

/* ---- rows ---- */

/* Parses a number, or returns false. With data.values: as_written a long text gives false too, because it may need a
 * note about its digits. */
static bool read_text(const struct values_cfg *values, struct text t, struct value *out)
{
    enum { LONGEST_EXACT = 18 };
    out->kind = VALUE_INT;
    if (values_digits(t, &out->i)) return true;
    if (t.n > LONGEST_EXACT && !values_normalized(values)) return false;
    return values_number(values, t, out) == VALUES_OK;
}

bool feature_input_put_text(const struct feature_input *in, size_t row, const struct raw_field *field)
{
    struct value v = {.kind = VALUE_MISSING};
    if (field->n > 1 || (field->n && !read_text(in->values, field->v[0], &v))) return false;
    return feature_input_put_value(in, row, &v);
}

/* Marks whole numbers as integers, as counter_cell_set() does. */
VECTOR_CLONES void feature_column_put_counts(struct feature_column *c, size_t input, const double *values, size_t n)
{
    struct expr_numbers *restrict to = &c->inputs[input];
    for (size_t i = 0; i < n; i++) {
        const double x = fabs(values[i]) <= DBL_MAX ? values[i] + 0.0 : (double)NAN;
        to->x[i] = x;
        to->is_whole[i] = floor(x) == x ? 1 : 0;
    }
}

enum status feature_column_compute(const struct feature_column *c, size_t n, struct expr_block *block, float *out,
                                   struct error *err)
{
    const double *values = c->inputs->x;
    if (c->expr) TRY(expr_eval_block(c->expr, c->inputs, n, block, &values, err));
    for (size_t i = 0; i < n; i++) out[i] = (float)values[i];
    return ST_OK;
}
