/* Runs the formula of a loss, with forward differentiation. */
#include "model/train/loss_formula.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/kinds/loss.h"
#include "common/math/fmath.h"

/* A dual number for forward differentiation: the value v + rest, and `slope`, its derivative by the logit. `rest`
 * holds the rounding error of v, for extra precision. So a prediction very near 1 stays below 1, and 1 - prediction
 * is accurate in whatever form the user's formula computes it. */
struct dual {
    double v, rest, slope;
};

/* A logit beyond this size is treated as if it had this size, both for the prediction and for its derivative. The
 * squares of a prediction and of its reciprocal then still fit a double, and a badly wrong row still gets a
 * gradient. */
static const double LARGEST_LOGIT = 300;
static const double LN2 = 0.6931471805599453;

static struct dual constant(double v)
{
    return (struct dual){.v = v};
}

/* ---- arithmetic ---- */

/* a + b with its rounding error (Knuth's two-sum). */
static struct dual exact_sum(double a, double b, double slope)
{
    double v = a + b, of_b = v - a;
    return (struct dual){v, isfinite(v) ? (a - (v - of_b)) + (b - of_b) : 0, slope};
}

/* Multiplies so that zero times infinity is zero, as in label * log(label) or in the slope of a constant. */
static double times(double a, double b)
{
    bool vanishes = (a == 0 && isinf(b)) || (b == 0 && isinf(a));
    return vanishes ? 0 : a * b;
}

static struct dual negated(struct dual a)
{
    return (struct dual){-a.v, -a.rest, -a.slope};
}

static struct dual sum(struct dual a, struct dual b)
{
    struct dual s = exact_sum(a.v, b.v, 0);
    return exact_sum(s.v, s.rest + (a.rest + b.rest), a.slope + b.slope);
}

static struct dual product(struct dual a, struct dual b)
{
    double v = times(a.v, b.v);
    return (struct dual){v, isfinite(v) ? times(a.v, b.rest) + times(a.rest, b.v) : 0,
                         times(a.slope, b.v) + times(a.v, b.slope)};
}

static struct dual quotient(struct dual a, struct dual b)
{
    double v = a.v / b.v;
    return (struct dual){v, 0, times(a.slope - times(v, b.slope), 1 / b.v)};
}

/* The chain rule, for a function that has this value and this derivative at a. */
static struct dual chained(struct dual a, double value, double derivative)
{
    return (struct dual){value, 0, a.slope == 0 ? 0 : derivative * a.slope};
}

static struct dual logarithm(struct dual a)
{
    return chained(a, fmath_log(a.v) + (a.rest == 0 ? 0 : a.rest / a.v), 1 / a.v);
}

static struct dual power(struct dual a, struct dual b)
{
    struct dual y = constant(fmath_pow(a.v, b.v));
    if (a.slope != 0) y.slope += times(b.v, fmath_pow(a.v, b.v - 1)) * a.slope;
    if (b.slope != 0) y.slope += times(y.v, fmath_log(a.v)) * b.slope;
    return y;
}

static struct dual modulo(double a, double b)
{
    double r = fmod(a, b);
    return constant(r != 0 && (r < 0) != (b < 0) ? r + b : r);
}

/* Returns the minimum or the maximum of a[n]. At a tie, the first of the values gives the derivative. */
static struct dual extreme(enum expr_op op, const struct dual *a, size_t n)
{
    struct dual best = a[0];
    for (size_t i = 1; i < n; i++)
        if (op == OP_MIN ? a[i].v < best.v : a[i].v > best.v) best = a[i];
    return best;
}

static struct dual clipped(const struct dual *a)
{
    if (a[0].v < a[1].v) return a[1];
    return a[0].v > a[2].v ? a[2] : a[0];
}

static struct dual absolute(struct dual a)
{
    if (a.v == 0) return constant(0);
    return a.v < 0 ? negated(a) : a;
}

/* Computes an operation that is piecewise constant. */
static double stepwise(enum expr_op op, const struct dual *a)
{
    switch (op) {
    case OP_AND:
        return a[0].v != 0 && a[1].v != 0;
    case OP_OR:
        return a[0].v != 0 || a[1].v != 0;
    case OP_NOT:
        return a[0].v == 0;
    case OP_EQUAL:
        return a[0].v == a[1].v;
    case OP_NOT_EQUAL:
        return a[0].v != a[1].v;
    case OP_LESS:
        return a[0].v < a[1].v;
    case OP_LESS_EQUAL:
        return a[0].v <= a[1].v;
    case OP_GREATER:
        return a[0].v > a[1].v;
    case OP_GREATER_EQUAL:
        return a[0].v >= a[1].v;
    case OP_FLOOR:
        return floor(a[0].v);
    case OP_CEIL:
        return ceil(a[0].v);
    default:
        assert(op == OP_ROUND);
        return round(a[0].v);
    }
}

static struct dual apply(enum expr_op op, const struct dual *a, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (isnan(a[i].v)) return a[i];
    switch (op) {
    case OP_ADD:
        return sum(a[0], a[1]);
    case OP_SUB:
        return sum(a[0], negated(a[1]));
    case OP_MUL:
        return product(a[0], a[1]);
    case OP_DIV:
        return quotient(a[0], a[1]);
    case OP_MOD:
        return modulo(a[0].v, a[1].v);
    case OP_NEG:
        return negated(a[0]);
    case OP_ABS:
        return absolute(a[0]);
    case OP_SQRT:
        return chained(a[0], sqrt(a[0].v), 0.5 / sqrt(a[0].v));
    case OP_EXP: {
        double e = fmath_exp(a[0].v);
        return chained(a[0], e, e);
    }
    case OP_LOG:
        return logarithm(a[0]);
    case OP_LOG2:
        return quotient(logarithm(a[0]), constant(LN2));
    case OP_LOG1P:
        return logarithm(sum(constant(1), a[0]));
    case OP_POW:
        return power(a[0], a[1]);
    case OP_MIN:
    case OP_MAX:
        return extreme(op, a, n);
    case OP_CLIP:
        return clipped(a);
    default:
        return constant(stepwise(op, a));
    }
}

/* ---- the machine ---- */

static struct dual prediction_of(enum loss_link link, double z)
{
    if (link == LINK_IDENTITY) return (struct dual){z, 0, 1};
    z = fmin(fmax(z, -LARGEST_LOGIT), LARGEST_LOGIT);
    if (link == LINK_SIGMOID) {
        double small = fmath_sigmoid(-fabs(z)), slope = small * (1 - small);
        return z < 0 ? (struct dual){small, 0, slope} : exact_sum(1, -small, slope);
    }
    double e = fmath_exp(z);
    return exact_sum(e, link == LINK_EXPM1 ? -1 : 0, e);
}

static struct dual listed(const struct loss_formula *f, const struct loss_step *s, struct dual a)
{
    bool found = false;
    for (size_t i = 0; i < s->n_args; i++) found |= f->constants[s->arg + i] == a.v;
    return isnan(a.v) ? a : constant(found == (s->op == OP_IN));
}

/* Tells whether a conditional instruction jumps, and leaves the stack as the expression's code expects it. NaN
 * stands for a missing value. */
static bool jumps(enum expr_op op, struct dual *stack, size_t *n)
{
    struct dual *top = &stack[*n - 1];
    if (op == OP_JUMP) return true;
    if (op == OP_TEST_MISSING) return isnan(top->v);
    if (op == OP_TEST_IF) return stack[--*n].v == 0;
    bool decides = !isnan(top->v) && (top->v != 0) == (op == OP_TEST_OR);
    if (decides) *top = constant(op == OP_TEST_OR);
    return decides;
}

double loss_formula_value(const struct loss_formula *f, enum loss_kind kind, double z, double label, double *dz)
{
    /* A formula that clips must not hide a model that has diverged. */
    if (!isfinite(z)) return *dz = (double)NAN;
    const struct dual variables[N_LOSS_VARIABLES] = {[LOSS_LABEL] = constant(label),
                                                     [LOSS_PREDICTION] = prediction_of(loss_entries[kind]->link, z),
                                                     [LOSS_LOGIT] = {z, 0, 1}};
    struct dual stack[EXPR_STACK];
    size_t n = 0;
    stack[0] = constant(0);
    for (size_t at = 0; at < f->n_steps;) {
        const struct loss_step *s = &f->steps[at++];
        if (s->op == OP_COLUMN || s->op == OP_CONST) {
            assert(n < EXPR_STACK);
            stack[n++] = s->op == OP_COLUMN ? variables[s->arg] : constant(f->constants[s->arg]);
            continue;
        }
        assert(n > 0);
        if (s->op == OP_IN || s->op == OP_NOT_IN) {
            stack[n - 1] = listed(f, s, stack[n - 1]);
        } else if (expr_op_is_jump(s->op)) {
            if (jumps(s->op, stack, &n)) at = s->arg;
        } else {
            assert(s->n_args >= 1 && s->n_args <= n);
            n -= s->n_args - 1;
            stack[n - 1] = apply(s->op, &stack[n - 1], s->n_args);
        }
    }
    assert(n == 1);
    *dz = stack[0].slope;
    return stack[0].v;
}

const struct loss_formula *loss_formula_copy(struct arena *a, const struct loss_formula *f)
{
    if (f == NULL) return NULL;
    struct loss_formula *copy = arena_take(a, 1, sizeof *copy);
    struct loss_step *steps = arena_take(a, f->n_steps, sizeof *steps);
    double *constants = arena_take(a, f->n_constants + 1, sizeof *constants);
    if (copy == NULL || steps == NULL || constants == NULL) return NULL;
    memcpy(steps, f->steps, f->n_steps * sizeof *steps);
    memcpy(constants, f->constants, f->n_constants * sizeof *constants);
    *copy = (struct loss_formula){steps, f->n_steps, constants, f->n_constants};
    return copy;
}
