/* Finds a function's calls in the text of an expression, for a caller that rewrites them. */
#ifndef MTPS_DATA_FEATURE_EXPR_EXPR_CALL_H
#define MTPS_DATA_FEATURE_EXPR_EXPR_CALL_H

#include "common/base/text/text.h"
#include "common/config/settings.h"

enum { CALL_ARGUMENTS = 3 };

/* One call of a function. The texts point into the expression. */
struct expr_call {
    struct text whole;
    struct text arguments[CALL_ARGUMENTS]; /* the call's first arguments; s is NULL beyond the last */
};

/* Finds the first complete call of `function` in the expression. */
bool expr_call_find(struct text expression, const struct values_cfg *values, const char *function,
                    struct expr_call *out);

#endif
