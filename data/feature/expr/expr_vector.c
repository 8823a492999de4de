/* Each operation is one loop without branches, which the compiler turns into vector instructions. */
#include "data/feature/expr/expr_vector.h"

#include <assert.h>

#include "common/math/fmath.h"

/* ---- doubles ---- */

ALWAYS_INLINE double unless_missing(double x, double y, double result)
{
    return isunordered(x, y) ? (double)NAN : result;
}

static double modulo(double x, double y)
{
    double r = fmod(x, y);
    return r != 0 && (r < 0) != (y < 0) ? r + y : r;
}

/* Computes `and` or `or`. `decisive` is false for `and` and true for `or`; it wins over a missing value. */
ALWAYS_INLINE double logic(double x, double y, bool decisive)
{
    bool decided = decisive ? fabs(x) > 0 || fabs(y) > 0 : x == 0 || y == 0;
    return decided ? decisive : unless_missing(x, y, !decisive);
}

/* Loops over the rows, and sets x[i] to `result`, whose arguments are x, y and z. */
#define EACH_ROW(result)                                                                                               \
    for (size_t i = 0; i < n; i++) x[i] = expr_finite_or_missing(result);                                              \
    break

VECTOR_CLONES void expr_vector_unary(enum expr_op op, size_t n, double *x)
{
    // clang-format off
    switch (op) {
    case OP_NOT: EACH_ROW(unless_missing(x[i], 0, x[i] == 0));
    case OP_NEG: EACH_ROW(-x[i]);
    case OP_ABS: EACH_ROW(fabs(x[i]));
    case OP_FLOOR: EACH_ROW(floor(x[i]));
    case OP_CEIL: EACH_ROW(ceil(x[i]));
    case OP_ROUND: EACH_ROW(round(x[i]));
    case OP_SQRT: EACH_ROW(sqrt(x[i]));
    case OP_EXP: fmath_exps(n, x); EACH_ROW(x[i]);
    case OP_LOG: fmath_logs(n, x); EACH_ROW(x[i]);
    case OP_LOG2: EACH_ROW(fmath_log2(x[i]));
    case OP_LOG1P: fmath_log1ps(n, x); EACH_ROW(x[i]);
    default: assert(op == OP_IS_MISSING); EACH_ROW(isnan(x[i]) ? 1 : 0);
    }
    // clang-format on
}

VECTOR_CLONES void expr_vector_apply(enum expr_op op, size_t n, double *restrict x, const double *restrict y,
                                     const double *restrict z)
{
    // clang-format off
    switch (op) {
    case OP_AND: EACH_ROW(logic(x[i], y[i], false));
    case OP_OR: EACH_ROW(logic(x[i], y[i], true));
    case OP_ADD: EACH_ROW(x[i] + y[i]);
    case OP_SUB: EACH_ROW(x[i] - y[i]);
    case OP_MUL: EACH_ROW(x[i] * y[i]);
    case OP_DIV: EACH_ROW(x[i] / y[i]);
    case OP_MOD: EACH_ROW(modulo(x[i], y[i]));
    case OP_EQUAL: EACH_ROW(unless_missing(x[i], y[i], x[i] == y[i]));
    case OP_NOT_EQUAL: EACH_ROW(unless_missing(x[i], y[i], x[i] != y[i]));
    case OP_LESS: EACH_ROW(unless_missing(x[i], y[i], x[i] < y[i]));
    case OP_LESS_EQUAL: EACH_ROW(unless_missing(x[i], y[i], x[i] <= y[i]));
    case OP_GREATER: EACH_ROW(unless_missing(x[i], y[i], x[i] > y[i]));
    case OP_GREATER_EQUAL: EACH_ROW(unless_missing(x[i], y[i], x[i] >= y[i]));
    case OP_MIN: EACH_ROW(unless_missing(x[i], y[i], y[i] < x[i] ? y[i] : x[i]));
    case OP_MAX: EACH_ROW(unless_missing(x[i], y[i], y[i] > x[i] ? y[i] : x[i]));
    case OP_POW: EACH_ROW(unless_missing(x[i], y[i], fmath_pow(x[i], y[i])));
    case OP_CLIP:
        EACH_ROW(unless_missing(y[i], z[i], x[i] < y[i] ? y[i] : x[i] > z[i] ? z[i] : x[i]));
    case OP_IF: EACH_ROW(unless_missing(x[i], 0, x[i] != 0 ? y[i] : z[i]));
    default: assert(op == OP_COALESCE); EACH_ROW(isnan(x[i]) ? y[i] : x[i]);
    }
    // clang-format on
}

/* ---- integers and floats ---- */

/* Integers below this size are exact as doubles. */
static const double EXACT = 0x1p53;

VECTOR_CLONES void expr_vector_fill(struct expr_lanes *to, size_t n, double x, bool is_whole)
{
    to->has_whole = is_whole;
    for (size_t i = 0; i < n; i++) to->v.x[i] = x;
    for (size_t i = 0; is_whole && i < n; i++) to->v.is_whole[i] = 1;
}

ALWAYS_INLINE void set_kinds(struct expr_lanes *a, size_t n, int64_t is_whole)
{
    for (size_t i = 0; i < n; i++) a->v.is_whole[i] = is_whole;
    a->has_whole = true;
}

VECTOR_CLONES void expr_vector_fill_missing(struct expr_lanes *to, size_t n, double x, bool is_whole)
{
    const int64_t kind = is_whole;
    if (!to->has_whole) set_kinds(to, n, 0);
    for (size_t i = 0; i < n; i++) {
        const bool is_missing = isnan(to->v.x[i]);
        to->v.is_whole[i] = is_missing ? kind : to->v.is_whole[i];
        to->v.x[i] = is_missing ? x : to->v.x[i];
    }
}

/* Applies an arithmetic operation to n rows, into `a`. Two integers give an integer; returns false if a double might
 * not hold it. With one argument, `b` is `a`. */
VECTOR_CLONES static bool arithmetic(enum expr_op op, struct expr_numbers *a, const struct expr_numbers *b, size_t n)
{
    int64_t is_large = 0;
    for (size_t i = 0; i < n; i++) {
        const double x = fabs(a->x[i]), y = fabs(b->x[i]);
        const double size = x + y + (op == OP_MUL ? x * y : 0);
        is_large |= a->is_whole[i] & b->is_whole[i] & (size >= EXACT);
    }
    if (is_large) return false;
    if (a == b)
        expr_vector_unary(op, n, a->x);
    else
        expr_vector_apply(op, n, a->x, b->x, NULL);
    for (size_t i = 0; a != b && i < n; i++) a->is_whole[i] &= b->is_whole[i];
    for (size_t i = 0; i < n; i++) a->x[i] = a->is_whole[i] ? a->x[i] + 0.0 : a->x[i];
    return true;
}

/* Computes min(), max(), clip() or another operation that picks one of its arguments, for n rows, into `a`. A result
 * counts as an integer if the picked argument does. */
VECTOR_CLONES static void choose(enum expr_op op, struct expr_numbers *restrict a,
                                 const struct expr_numbers *restrict b, const struct expr_numbers *restrict c, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const double x = a->x[i], y = b->x[i], z = c->x[i];
        const bool takes_b = op == OP_MIN ? y < x : y > x;
        const bool takes_c = (op == OP_CLIP) & (x > z);
        const int64_t other = takes_c ? c->is_whole[i] : a->is_whole[i];
        a->is_whole[i] = takes_b ? b->is_whole[i] : other;
    }
    expr_vector_apply(op, n, a->x, b->x, c->x);
}

VECTOR_CLONES static void make_whole(enum expr_op op, struct expr_lanes *a, size_t n)
{
    set_kinds(a, n, 1);
    if (op >= OP_FLOOR && op <= OP_ROUND)
        for (size_t i = 0; i < n; i++) a->v.x[i] += 0.0;
}

static bool keeps_integers(enum expr_op op)
{
    return (op >= OP_ADD && op <= OP_NEG && op != OP_DIV) || op == OP_ABS;
}

static bool gives_integers(enum expr_op op)
{
    return expr_op_is_logical(op) || op == OP_IS_MISSING || (op >= OP_FLOOR && op <= OP_ROUND);
}

bool expr_vector_operate(enum expr_op op, struct expr_lanes *args, size_t n_args, size_t n)
{
    struct expr_lanes *last = &args[n_args - 1];
    if (op >= OP_MIN && op <= OP_CLIP) {
        for (struct expr_lanes *a = args; a <= last; a++)
            if (!a->has_whole) set_kinds(a, n, 0);
        for (size_t k = 1; k < (op == OP_CLIP ? 2 : n_args); k++) choose(op, &args->v, &args[k].v, &last->v, n);
        return true;
    }
    if (keeps_integers(op) && args->has_whole && last->has_whole) return arithmetic(op, &args->v, &last->v, n);
    if (n_args == 1)
        expr_vector_unary(op, n, args->v.x);
    else
        expr_vector_apply(op, n, args->v.x, last->v.x, NULL);
    args->has_whole = false;
    if (gives_integers(op)) make_whole(op, args, n);
    return true;
}
