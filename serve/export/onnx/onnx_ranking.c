/* Named scores as nodes of the graph. The arithmetic is that of ranking_compute.c: it is done
 * in doubles, NaN is missing, and every result that is not finite becomes NaN. */
#include "serve/export/onnx/onnx_impl.h"

#include <assert.h>
#include <math.h>

#include "data/feature/ranking/ranking_program.h"

struct arithmetic {
    struct onnx *o;
    const struct ranking *r;
    const char **tasks, **params, **columns; /* the graph's values of the score's inputs, as doubles */
    const char *zero, *one, *missing;
    const char *batch; /* the graph's value with the shape of a task's output */
};

#define NODE(op, ...) onnx_node(a->o, op, NULL, NULL, __VA_ARGS__, NULL)

static const char *constant(struct arithmetic *a, double x)
{
    return onnx_doubles(a->o, 0, &x);
}

static const char *cast(struct arithmetic *a, const char *x, int type)
{
    struct buffer to = {0};
    onnx_attribute_int(&to, "to", type);
    return onnx_node(a->o, "Cast", NULL, &to, x, NULL);
}

/* Tests that x is not NaN, by x == x. Runtimes have Equal for doubles more often than IsNaN. */
static const char *is_present(struct arithmetic *a, const char *x)
{
    return NODE("Equal", x, x);
}

static const char *finite_or_missing(struct arithmetic *a, const char *x)
{
    const char *is_finite = NODE("Less", NODE("Abs", x), constant(a, INFINITY));
    return NODE("Where", is_finite, x, a->missing);
}

static const char *unless_missing(struct arithmetic *a, const char *x, const char *y, const char *result)
{
    return NODE("Where", NODE("And", is_present(a, x), is_present(a, y)), result, a->missing);
}

/* Turns a condition on x and y into 1 or 0, or into NaN if one of them is missing. */
static const char *truth(struct arithmetic *a, const char *x, const char *y, const char *condition)
{
    return unless_missing(a, x, y, cast(a, condition, ONNX_DOUBLE));
}

static const char *logic(struct arithmetic *a, const char *x, const char *y, bool is_or)
{
    const char *test = is_or ? "Greater" : "Equal";
    const char *decided = NODE("Or", NODE(test, NODE("Abs", x), a->zero), NODE(test, NODE("Abs", y), a->zero));
    return NODE("Where", decided, is_or ? a->one : a->zero, unless_missing(a, x, y, is_or ? a->zero : a->one));
}

static const char *modulo(struct arithmetic *a, const char *x, const char *y)
{
    struct buffer as_in_c = {0};
    onnx_attribute_int(&as_in_c, "fmod", 1);
    const char *r = onnx_node(a->o, "Mod", NULL, &as_in_c, x, y, NULL);
    const char *opposite = NODE("Less", NODE("Mul", NODE("Sign", r), y), a->zero);
    return NODE("Where", opposite, NODE("Add", r, y), r);
}

/* Computes floor(x) with Round, which takes halves to the even neighbour. Floor is only sure to exist for floats. */
static const char *floor_of(struct arithmetic *a, const char *x)
{
    const char *nearest = NODE("Round", x);
    return NODE("Sub", nearest, cast(a, NODE("Greater", nearest, x), ONNX_DOUBLE));
}

static const char *round_of(struct arithmetic *a, const char *x)
{
    const char *size = NODE("Abs", x), *below = floor_of(a, size);
    const char *up = NODE("GreaterOrEqual", NODE("Sub", size, below), constant(a, 0.5));
    return NODE("Mul", NODE("Sign", x), NODE("Add", below, cast(a, up, ONNX_DOUBLE)));
}

/* Computes log(1 + x) as fmath_log1p() does: the second part is what rounding 1 + x lost. */
static const char *log1p_of(struct arithmetic *a, const char *x)
{
    const char *u = NODE("Add", x, a->one);
    return NODE("Add", NODE("Log", u), NODE("Div", NODE("Sub", x, NODE("Sub", u, a->one)), u));
}

/* Computes log2(x), exactly for powers of two, so that floor(log2(x)) is right. */
static const char *log2_of(struct arithmetic *a, const char *x)
{
    const char *y = NODE("Div", NODE("Log", x), constant(a, M_LN2)), *k = NODE("Round", y);
    return NODE("Where", NODE("Equal", NODE("Pow", constant(a, 2), k), x), k, y);
}

static const char *is_listed(struct arithmetic *a, const struct ranking_step *step, const char *x)
{
    const char *any = NULL;
    for (size_t i = 0; i < step->n_list; i++) {
        const char *same = NODE("Equal", x, constant(a, step->list[i]));
        any = any ? NODE("Or", any, same) : same;
    }
    return any;
}

static const char *unary(struct arithmetic *a, const struct ranking_step *step, const char *x)
{
    // clang-format off
    switch (step->op) {
    case OP_IN: return truth(a, x, x, is_listed(a, step, x));
    case OP_NOT_IN: return truth(a, x, x, NODE("Not", is_listed(a, step, x)));
    case OP_NOT: return truth(a, x, x, NODE("Equal", x, a->zero));
    case OP_NEG: return NODE("Neg", x);
    case OP_ABS: return NODE("Abs", x);
    case OP_FLOOR: return floor_of(a, x);
    case OP_CEIL: return NODE("Neg", floor_of(a, NODE("Neg", x)));
    case OP_ROUND: return round_of(a, x);
    case OP_SQRT: return NODE("Sqrt", x);
    case OP_EXP: return finite_or_missing(a, NODE("Exp", x));
    case OP_LOG: return finite_or_missing(a, NODE("Log", x));
    case OP_LOG2: return finite_or_missing(a, log2_of(a, x));
    case OP_LOG1P: return finite_or_missing(a, log1p_of(a, x));
    default: assert(step->op == OP_IS_MISSING); return cast(a, NODE("Not", is_present(a, x)), ONNX_DOUBLE);
    }
    // clang-format on
}

static const char *binary(struct arithmetic *a, enum expr_op op, const char *x, const char *y)
{
    // clang-format off
    switch (op) {
    case OP_AND: return logic(a, x, y, false);
    case OP_OR: return logic(a, x, y, true);
    case OP_ADD: return finite_or_missing(a, NODE("Add", x, y));
    case OP_SUB: return finite_or_missing(a, NODE("Sub", x, y));
    case OP_MUL: return finite_or_missing(a, NODE("Mul", x, y));
    case OP_DIV: return finite_or_missing(a, NODE("Div", x, y));
    case OP_MOD: return modulo(a, x, y);
    case OP_EQUAL: return truth(a, x, y, NODE("Equal", x, y));
    case OP_NOT_EQUAL: return truth(a, x, y, NODE("Not", NODE("Equal", x, y)));
    case OP_LESS: return truth(a, x, y, NODE("Less", x, y));
    case OP_LESS_EQUAL: return truth(a, x, y, NODE("LessOrEqual", x, y));
    case OP_GREATER: return truth(a, x, y, NODE("Greater", x, y));
    case OP_GREATER_EQUAL: return truth(a, x, y, NODE("GreaterOrEqual", x, y));
    case OP_MIN: return unless_missing(a, x, y, NODE("Where", NODE("Less", y, x), y, x));
    case OP_MAX: return unless_missing(a, x, y, NODE("Where", NODE("Greater", y, x), y, x));
    case OP_POW: return unless_missing(a, x, y, finite_or_missing(a, NODE("Pow", x, y)));
    default: assert(op == OP_COALESCE); return NODE("Where", is_present(a, x), x, y);
    }
    // clang-format on
}

static const char *ternary(struct arithmetic *a, enum expr_op op, const char *const *args)
{
    const char *x = args[0], *y = args[1], *z = args[2];
    if (op == OP_IF) return unless_missing(a, x, x, NODE("Where", NODE("Equal", x, a->zero), z, y));
    assert(op == OP_CLIP);
    const char *capped = NODE("Where", NODE("Greater", x, z), z, x);
    return unless_missing(a, y, z, NODE("Where", NODE("Less", x, y), y, capped));
}

static const char *put_step(struct arithmetic *a, const struct ranking_step *step, const char *const *args)
{
    if (step->kind == RANKING_CONSTANT) return constant(a, step->constant);
    if (step->kind == RANKING_TASK) return a->tasks[step->index];
    if (step->kind == RANKING_PARAM) return a->params[step->index];
    if (step->kind == RANKING_TERM) return a->columns[a->r->terms[step->index].columns[0]];
    if (step->n_args == 1) return unary(a, step, args[0]);
    if (step->n_args == 2) return binary(a, step->op, args[0], args[1]);
    return ternary(a, step->op, args);
}

static const char **take_names(struct onnx *o, size_t n)
{
    const char **names = arena_take(o->arena, n + 1, sizeof *names);
    o->failed |= !names;
    return names;
}

static void put_score(struct arithmetic *a, size_t score)
{
    const struct ranking_program *p = &a->r->programs[score];
    const char *name = a->r->settings->ranking.scores.key[score];
    const char **stack = take_names(a->o, p->depth);
    if (!stack) return;
    for (size_t i = 0, depth = 0; i < p->n_steps; i++, depth++) {
        depth -= p->steps[i].n_args;
        stack[depth] = put_step(a, &p->steps[i], stack + depth);
    }
    /* Limit the score to the range of float, as ranking_float() does. Comparisons with NaN are false, so it stays. */
    const char *most = constant(a, (double)FLT_MAX), *least = constant(a, -(double)FLT_MAX);
    const char *value = NODE("Where", NODE("Less", most, stack[0]), most, stack[0]);
    value = cast(a, NODE("Where", NODE("Less", value, least), least, value), ONNX_FLOAT);
    /* Broadcast the score to the whole batch, since one that reads only parameters is a single number. */
    onnx_node(a->o, "Expand", name, NULL, value, a->batch, NULL);
    onnx_output(a->o, name, "the named score", name, "batch", 0);
}

static const char *prefixed(struct onnx *o, const char *prefix, const char *name)
{
    const char *whole = arena_printf(o->arena, "%s/%s", prefix, name);
    o->failed |= !whole;
    return whole ? whole : "";
}

static bool is_used(const struct ranking *r, size_t task)
{
    for (size_t i = 0; i < r->n_scores; i++)
        if (ranking_uses_task(r, i, task)) return true;
    return false;
}

static void put_inputs(struct arithmetic *a)
{
    const struct settings *s = a->r->settings;
    for (size_t k = 0; k < s->n_tasks; k++)
        if (is_used(a->r, k)) a->tasks[k] = finite_or_missing(a, cast(a, s->tasks[k].name, ONNX_DOUBLE));
    for (size_t i = 0; i < a->r->n_columns; i++) {
        const char *column = a->r->columns[i], *name = prefixed(a->o, "columns", column);
        onnx_input(a->o, name, "column", column, ONNX_DOUBLE, "batch", 0);
        a->columns[i] = finite_or_missing(a, name);
    }
    for (size_t i = 0; i < a->r->n_params; i++) {
        const char *param = s->ranking.params.key[i], *name = prefixed(a->o, "params", param);
        onnx_optional_input(a->o, name, "parameter", param, s->ranking.value[i]);
        a->params[i] = finite_or_missing(a, name);
    }
}

void onnx_ranking(struct onnx *o, const struct ranking *r)
{
    if (!r->n_scores) return;
    struct arithmetic arithmetic = {.o = o,
                                    .r = r,
                                    .tasks = take_names(o, r->settings->n_tasks),
                                    .params = take_names(o, r->n_params),
                                    .columns = take_names(o, r->n_columns)};
    struct arithmetic *a = &arithmetic;
    if (o->failed) return;
    a->zero = constant(a, 0);
    a->one = constant(a, 1);
    a->missing = constant(a, NAN);
    a->batch = NODE("Shape", r->settings->tasks[0].name);
    put_inputs(a);
    for (size_t i = 0; i < r->n_scores; i++) put_score(a, i);
}
