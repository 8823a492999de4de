/* Computes a feature that is one number for a block of rows at once, with vector instructions.
 *
 * A reader can report a row as bad only while it is reading that row. So a row's value is *deferred* to the block
 * only if it cannot turn out bad: its inputs must be numbers within ranges for which the result always fits a float.
 * Other rows go through feature_numbers() at once. Both ways give the same bits. */
#ifndef MTPS_DATA_FEATURE_FEATURE_COLUMN_H
#define MTPS_DATA_FEATURE_FEATURE_COLUMN_H

#include "common/base/mem.h"
#include "data/feature/expr/expr_block.h"
#include "data/feature/feature.h"
#include "data/feature/field.h"

struct feature_column {
    const struct values_cfg *values;
    const struct expr *expr; /* computes the feature; NULL: the feature equals its only input */
    size_t feature;
    const size_t *columns; /* [n_inputs] indices among the schema's columns */
    size_t n_inputs;
    struct expr_range *ranges; /* [n_inputs] a row is left to the vector code only if its inputs lie in these ranges */
    struct expr_numbers *inputs; /* [n_inputs] the values of the block's rows */
};

/* Prepares to compute a numeric feature for many rows at once. *out lives in the arena, or is NULL if that is
 * possible for no row. is_counted[n_columns], which may be NULL, marks the columns that are counters. Their values
 * are not known yet when a row is read, so the result must fit a float for any value that they can have. */
enum status feature_column_open(const struct schema *s, size_t feature, const bool *is_counted, struct arena *arena,
                                struct feature_column **out, struct error *err) MUST_USE;

/* What feature_input_put() needs to store one input of a feature. A reader keeps those of its features side by side. */
struct feature_input {
    size_t feature, column;
    struct expr_range range;
    struct expr_numbers *numbers;
    const struct values_cfg *values;
};

static inline struct feature_input feature_column_input(const struct feature_column *c, size_t i)
{
    return (struct feature_input){c->feature, c->columns[i], c->ranges[i], &c->inputs[i], c->values};
}

/* feature_input_put() for a field that is not typed. */
bool feature_input_put_text(const struct feature_input *in, size_t row, const struct raw_field *field) MUST_USE;

static inline bool feature_input_put_value(const struct feature_input *in, size_t row, const struct value *v)
{
    struct expr_numbers *to = in->numbers;
    return expr_numbers_set(to, row, v) && !(to->x[row] < in->range.low || to->x[row] > in->range.high);
}

/* Stores one input value of a row, taken from the row's `fields`, so that feature_column_compute() can later compute
 * the feature for many rows together. Returns false if the value might make the row a bad row. The caller must then
 * compute the feature for that row right away. */
static inline MUST_USE bool feature_input_put(const struct feature_input *in, size_t row,
                                              const struct raw_field *fields)
{
    const struct raw_field *f = &fields[in->column];
    if (!f->typed) return feature_input_put_text(in, row, f);
    const struct value v = datum_value(f->typed);
    return feature_input_put_value(in, row, &v);
}

/* Stores a counter's values for n rows as the feature's input number `input`. NaN is a missing value. */
void feature_column_put_counts(struct feature_column *c, size_t input, const double *values, size_t n);

/* Computes the feature for a block of rows into out[n], with NaN for a missing value. A row whose inputs
 * feature_input_put() has refused gets any number. */
enum status feature_column_compute(const struct feature_column *c, size_t n, struct expr_block *block, float *out,
                                   struct error *err) MUST_USE;

#endif
