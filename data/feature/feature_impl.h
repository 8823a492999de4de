/* The steps that feature.c shares with feature_lists.c. */
#ifndef MTPS_DATA_FEATURE_FEATURE_IMPL_H
#define MTPS_DATA_FEATURE_FEATURE_IMPL_H

#include "data/feature/feature.h"
#include "data/feature/values/datum.h"

enum { ID_TEXT = 64 }; /* bytes of each `buf` argument, which receives an id's text */

static inline const struct values_cfg *values_of(const struct schema *s)
{
    return &s->settings->data.values;
}

static inline size_t column_at_fault(const struct feature_plan *p)
{
    if (p->from == FROM_COLUMN) return p->column;
    return p->expr.n == 1 ? p->expr.inputs[0] : SIZE_MAX;
}

enum status feature_evaluate(const struct schema *s, const struct schema_expr *e, const struct raw_field *fields,
                             struct feature_scratch *x, struct value *out, struct error *err) MUST_USE;
/* Converts the text `t` that a feature's expression has computed into the canonical text of an id, which may be
 * written to `buf`. An empty text gives a missing id. */
struct text feature_result_id(const struct values_cfg *values, struct text t, char *buf);
/* Gives the id of a single-valued feature in this row. out->s is NULL if it is missing. */
enum status feature_text(const struct schema *s, size_t feature, const struct raw_field *fields,
                         struct feature_scratch *x, char *buf, struct text *out, struct error *err) MUST_USE;
/* Turns the text of one of the feature's ids into its 64-bit key. */
enum status feature_text_key(const struct schema *s, size_t feature, struct text t, struct feature_scratch *x,
                             uint64_t *key, struct error *err) MUST_USE;

#endif
