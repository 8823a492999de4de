/* Bounds an expression's result by interval arithmetic: it runs the expression's code on ranges instead of numbers.
 * Every range is finite, because expressions turn an infinite result into a missing value. */
#include <assert.h>
#include <float.h>

#include "common/math/fmath.h"
#include "data/feature/expr/expr_block.h"
#include "data/feature/expr/expr_code.h"

static const struct expr_range any = {-DBL_MAX, DBL_MAX};

static struct expr_range united(struct expr_range a, struct expr_range b)
{
    return (struct expr_range){fmin(a.low, b.low), fmax(a.high, b.high)};
}

static double size_of(struct expr_range a)
{
    return fmax(fabs(a.low), fabs(a.high));
}

static struct expr_range around(double a, double b, double c, double d)
{
    return (struct expr_range){fmin(fmin(a, b), fmin(c, d)), fmax(fmax(a, b), fmax(c, d))};
}

static struct expr_range of_two(enum expr_op op, struct expr_range a, struct expr_range b)
{
    switch (op) {
    case OP_ADD:
        return (struct expr_range){a.low + b.low, a.high + b.high};
    case OP_SUB:
        return (struct expr_range){a.low - b.high, a.high - b.low};
    case OP_MUL:
        return around(a.low * b.low, a.low * b.high, a.high * b.low, a.high * b.high);
    case OP_DIV:
        if (b.low <= 0 && b.high >= 0) return any;
        return around(a.low / b.low, a.low / b.high, a.high / b.low, a.high / b.high);
    case OP_MOD:
        return united(b, (struct expr_range){0, 0});
    case OP_MIN:
        return (struct expr_range){fmin(a.low, b.low), fmin(a.high, b.high)};
    case OP_MAX:
        return (struct expr_range){fmax(a.low, b.low), fmax(a.high, b.high)};
    default: { /* Bounds a power. The bound is doubled to allow for rounding errors. */
        assert(op == OP_POW);
        const double most = 2 * fmath_pow(fmax(size_of(a), 1), b.high);
        return b.low < 0 ? any : (struct expr_range){a.low < 0 ? -most : 0, most};
    }
    }
}

static struct expr_range of_one(enum expr_op op, struct expr_range a)
{
    const double largest_log = 1075; /* bounds the logarithm of a double to any base from 2 on */
    switch (op) {
    case OP_NEG:
        return (struct expr_range){-a.high, -a.low};
    case OP_ABS:
        return (struct expr_range){0, size_of(a)};
    case OP_SQRT:
        return (struct expr_range){sqrt(fmax(a.low, 0)), sqrt(fmax(a.high, 0))};
    case OP_EXP:
        return (struct expr_range){0, 2 * fmath_exp(a.high)};
    case OP_FLOOR:
    case OP_CEIL:
    case OP_ROUND:
        return (struct expr_range){floor(a.low), ceil(a.high)};
    default:
        assert(op == OP_LOG || op == OP_LOG2 || op == OP_LOG1P);
        return (struct expr_range){-largest_log, largest_log};
    }
}

static struct expr_range of_operation(enum expr_op op, const struct expr_range *args, size_t n)
{
    const double latest_time = 1e13;
    if (expr_op_is_logical(op) || op <= OP_NOT_IN || op == OP_IS_MISSING) return (struct expr_range){0, 1};
    if (op >= OP_HOUR) return (struct expr_range){-latest_time, latest_time};
    if (op == OP_CLIP) return united(args[1], args[2]);
    struct expr_range r = n == 1 ? of_one(op, *args) : *args;
    for (size_t k = 1; k < n; k++) r = of_two(op, r, args[k]);
    return (struct expr_range){fmin(fmax(r.low, -DBL_MAX), DBL_MAX), fmax(fmin(r.high, DBL_MAX), -DBL_MAX)};
}

static bool is_of_numbers(const struct expr *e, const struct expr_instr *now)
{
    if (now->op == OP_COLUMN) return expr_column_is_number(e, now->arg);
    if (now->op == OP_CONST) return e->constants[now->arg].kind != VALUE_STRING;
    return now->op <= OP_IS_MISSING || expr_op_reads_time(now->op);
}

bool expr_uses_texts(const struct expr *e)
{
    for (const struct expr_instr *now = e->code; now < e->code + e->n_code; now++)
        if (now->op == OP_COLUMN ? e->columns[now->arg].is_string : !is_of_numbers(e, now)) return true;
    return false;
}

static struct expr_range of_constant(const struct expr_cell *c)
{
    const double x = c->kind == VALUE_MISSING ? 0 : expr_cell_number(c);
    return (struct expr_range){x, x};
}

/* Runs the expression's instructions on ranges instead of numbers. brought[i] covers the values that a jump to
 * instruction i can leave on the stack. */
static void follow(const struct expr *e, const struct expr_range *columns, struct expr_range *brought,
                   struct expr_range *stack)
{
    size_t depth = 0;
    for (size_t at = 0; at < e->n_code; at++) {
        const struct expr_instr *now = &e->code[at];
        const enum expr_op op = (enum expr_op)now->op;
        if (op == OP_TEST_COALESCE || op == OP_JUMP) brought[now->arg] = united(brought[now->arg], stack[depth - 1]);
        depth -= expr_n_taken(now);
        if (expr_op_is_jump(op)) continue;
        const struct expr_range r = op == OP_COLUMN  ? columns[now->arg]
                                    : op == OP_CONST ? of_constant(&e->constants[now->arg])
                                                     : of_operation(op, stack + depth, expr_n_taken(now));
        stack[depth++] = united(r, brought[at + 1]);
    }
}

enum status expr_find_range(const struct expr *e, const struct expr_range *columns, struct expr_range *out,
                            struct error *err)
{
    struct expr_range stack[EXPR_STACK] = {{0}};
    *out = (struct expr_range){-(double)INFINITY, INFINITY};
    for (size_t at = 0; at < e->n_code; at++)
        if (!is_of_numbers(e, &e->code[at])) return ST_OK;
    struct expr_range *brought = mem_array(e->n_code + 1, sizeof *brought);
    if (!brought) return mem_error(err, "expression", e->n_code * sizeof *brought);
    for (size_t at = 0; at <= e->n_code; at++) brought[at] = (struct expr_range){DBL_MAX, -DBL_MAX};
    follow(e, columns, brought, stack);
    mem_free(brought);
    *out = stack[0];
    return ST_OK;
}
