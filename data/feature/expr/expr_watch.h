/* Warns of values that an expression probably reads in another way than its writer means:
 *
 * - times in digits whose form is guessed wrongly (data/feature/values/digit_times.h);
 * - strings that are unequal, although they spell the same number or the same time.
 *
 * A scratch is watched only if its owner asks for that, and no result changes. A warning quotes the
 * expression but no value, so it does not depend on how threads share the rows. */
#ifndef MTPS_DATA_FEATURE_EXPR_EXPR_WATCH_H
#define MTPS_DATA_FEATURE_EXPR_EXPR_WATCH_H

#include "data/feature/expr/expr.h"

typedef void expr_warn_fn(void *arg, const char *line);

/* Makes further evaluations with this scratch look for misread times and strings, and report them to `warn`. The
 * scratch may be NULL. */
void expr_watch(struct expr_scratch *s, expr_warn_fn *warn, void *arg);
/* Notes that the caller has read the expression's result as a time. `seconds` may be NaN. */
void expr_watch_time(struct expr_scratch *s, const struct expr *e, const struct value *result, double seconds);
/* Notes that the caller has read results[n] of neighbouring rows as times. NaN is a missing result. */
void expr_watch_times(struct expr_scratch *s, const struct expr *e, const double *results, size_t n);
/* Gives the warnings about the values so far, and forgets these values. Destroying the scratch does
 * so too. The scratch may be NULL. */
void expr_watch_flush(struct expr_scratch *s);

#endif
