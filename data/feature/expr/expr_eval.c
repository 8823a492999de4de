/* The machine that runs parsed expressions on a block of rows, an instruction at a time. An instruction
 * goes through vector code (expr_vector.h) if doubles hold all its values. Texts, lists and long integers
 * are handled cell by cell, and so is a block of one row. */
#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/math/fmath.h"
#include "data/feature/expr/expr_stack.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* Where the values of columns come from: the texts or typed values of one row, or numbers. */
struct eval_inputs {
    const struct text *texts;
    const struct value *values; /* when texts is NULL */
    struct expr_steps *steps;   /* of expr_eval_within(), else NULL */
    const struct expr_numbers *numbers; /* of expr_eval_block() */
};

/* A result is written member by member. Copying it as a whole right afterwards would stall the
 * processor, which cannot forward several stores to one load. */
static inline void put(struct expr_cell *to, struct expr_cell result)
{
    to->kind = result.kind;
    to->u.i = result.u.i;
    to->n = result.n;
}

static enum status misfit(const struct expr *e, size_t column, struct text t, enum values_result fit,
                          struct error *err)
{
    char shown[160];
    raw_text_print(t, 40, shown, sizeof shown);
    if (fit == VALUES_AMBIGUOUS)
        return error_set(err, ST_DATA, "column %s: '%s': %s", e->columns[column].name, shown,
                         values_why(fit, false));
    return error_set(err, ST_DATA, "column %s: '%s' is %s", e->columns[column].name, shown,
                     values_why(fit, false));
}

/* A bad time can be blamed on a column if the expression reads no other. */
static enum status name_column(const struct expr *e, enum status st, struct error *err)
{
    return st == ST_DATA && e->n_columns == 1 ? error_wrap(err, st, "column %s", e->columns[0].name) : st;
}

/* A text in the form in which it is an id. */
static bool same_id(const struct expr *e, struct text t, struct expr_scratch *scratch, struct expr_cell *out)
{
    char buf[VALUES_ID];
    struct text id = values_operand(e->values, t, buf);
    if (id.s == buf && memchr(t.s, ',', t.n) && expr_may_read_lists(e)) id = t;
    if (id.s == buf) {
        char *kept = expr_text_take(scratch, id.n);
        if (!kept) return false;
        id.s = memcpy(kept, buf, id.n);
    }
    *out = expr_cell_string(id.s, id.n);
    return true;
}

static enum status column_of_text(const struct expr *e, const struct expr_instr *at, struct text t,
                                  struct expr_scratch *scratch, struct expr_cell *out, struct error *err)
{
    if (!t.s) {
        *out = expr_cell_missing();
        return ST_OK;
    }
    if (e->columns[at->arg].is_string)
        return same_id(e, t, scratch, out) ? ST_OK : mem_error(err, "expression", t.n);
    if (at->n_args == ASK_TIME && values_normalized(e->values)) {
        *out = expr_cell_string(t.s, t.n);
        return ST_OK;
    }
    struct value v;
    enum values_result fit = values_number(e->values, t, &v);
    if (LIKELY(fit == VALUES_OK)) {
        *out = expr_cell_of(&v);
        return ST_OK;
    }
    int truth = at->n_args == ASK_TRUTH ? values_truth(t) : -1;
    *out = truth >= 0 ? expr_cell_int(truth) : expr_cell_missing();
    if (truth >= 0 || fit == VALUES_NONE) return ST_OK;
    if (at->n_args != ASK_TIME) return misfit(e, at->arg, t, fit, err);
    *out = expr_cell_string(t.s, t.n);
    return ST_OK;
}

/* A typed value of the other type is converted. */
static enum status column_of_value(const struct expr *e, const struct expr_instr *at,
                                   const struct value *v, struct expr_scratch *scratch,
                                   struct expr_cell *out, struct error *err)
{
    if (v->kind == VALUE_STRING) return column_of_text(e, at, v->s, scratch, out, err);
    put(out, expr_cell_of(v));
    if (!e->columns[at->arg].is_string || v->kind == VALUE_MISSING) return ST_OK;
    char *buf = expr_text_take(scratch, VALUES_ID);
    if (!buf) return mem_error(err, "expression", VALUES_ID);
    struct text t = value_id_text(v, buf);
    *out = expr_cell_string(t.s, t.n);
    return ST_OK;
}

/* ---- arithmetic ---- */

/* Exactly; a result beyond 128 bits becomes a float. */
static bool wide_arithmetic(enum expr_op op, const struct expr_cell *a, const struct expr_cell *b,
                            struct expr_cell *out)
{
    __int128 x = expr_cell_whole_value(a), y = expr_cell_whole_value(b), r;
    if (op == OP_DIV || (op == OP_MOD && y == 0)) return false;
    if (op == OP_ADD && __builtin_add_overflow(x, y, &r)) return false;
    if (op == OP_SUB && __builtin_sub_overflow(x, y, &r)) return false;
    if (op == OP_MUL && __builtin_mul_overflow(x, y, &r)) return false;
    if (op == OP_MOD) r = y == -1 ? 0 : x % y;
    if (op == OP_MOD && r != 0 && (r < 0) != (y < 0)) r += y;
    *out = expr_cell_wide(r);
    return true;
}

static bool is_whole(const struct expr_cell *a)
{
    return a->kind == VALUE_INT || a->kind == VALUE_WIDE;
}

static struct expr_cell modulo(const struct expr_cell *a, const struct expr_cell *b)
{
    if (a->kind == VALUE_INT && b->kind == VALUE_INT) {
        if (b->u.i == 0) return expr_cell_missing();
        if (b->u.i == -1) return expr_cell_int(0);
        int64_t r = a->u.i % b->u.i;
        return expr_cell_int(r != 0 && (r < 0) != (b->u.i < 0) ? r + b->u.i : r);
    }
    double x = expr_cell_number(a), y = expr_cell_number(b);
    if (y == 0) return expr_cell_missing();
    double r = fmod(x, y);
    return expr_cell_float(r != 0 && (r < 0) != (y < 0) ? r + y : r);
}

/* Integers stay integers while they fit 64 bits; all the way where values are normalized. */
static struct expr_cell arithmetic(enum expr_op op, const struct expr_cell *a,
                                   const struct expr_cell *b, bool exact)
{
    struct expr_cell wide;
    int64_t i;
    if (a->kind == VALUE_INT && b->kind == VALUE_INT) {
        if (op == OP_ADD && !__builtin_add_overflow(a->u.i, b->u.i, &i))
            return expr_cell_int(i);
        if (op == OP_SUB && !__builtin_sub_overflow(a->u.i, b->u.i, &i))
            return expr_cell_int(i);
        if (op == OP_MUL && !__builtin_mul_overflow(a->u.i, b->u.i, &i))
            return expr_cell_int(i);
    }
    if (exact && is_whole(a) && is_whole(b) && wide_arithmetic(op, a, b, &wide)) return wide;
    double x = expr_cell_number(a), y = expr_cell_number(b);
    switch (op) {
    case OP_ADD:
        return expr_cell_float(x + y);
    case OP_SUB:
        return expr_cell_float(x - y);
    case OP_MUL:
        return expr_cell_float(x * y);
    case OP_DIV:
        return y == 0 ? expr_cell_missing() : expr_cell_float(x / y);
    default:
        return modulo(a, b);
    }
}

static struct expr_cell absolute(const struct expr_cell *a, bool negate)
{
    if (a->kind == VALUE_FLOAT) return expr_cell_float(negate ? -a->u.f : fabs(a->u.f));
    if (a->kind == VALUE_WIDE) {
        __int128 i = expr_cell_whole_value(a);
        return expr_cell_wide(negate || i < 0 ? -i : i);
    }
    if (a->u.i == INT64_MIN) return expr_cell_float(-(double)a->u.i);
    return expr_cell_int(negate || a->u.i < 0 ? -a->u.i : a->u.i);
}

/* c is the order of the operands. */
static struct expr_cell compare(enum expr_op op, int c)
{
    switch (op) {
    case OP_EQUAL:
        return expr_cell_int(c == 0);
    case OP_NOT_EQUAL:
        return expr_cell_int(c != 0);
    case OP_LESS:
        return expr_cell_int(c < 0);
    case OP_LESS_EQUAL:
        return expr_cell_int(c <= 0);
    case OP_GREATER:
        return expr_cell_int(c > 0);
    default:
        return expr_cell_int(c >= 0);
    }
}

static struct expr_cell rounded(enum expr_op op, const struct expr_cell *a)
{
    if (is_whole(a)) return *a;
    if (op == OP_FLOOR) return expr_cell_whole(floor(a->u.f));
    if (op == OP_CEIL) return expr_cell_whole(ceil(a->u.f));
    assert(op == OP_ROUND);
    return expr_cell_whole(round(a->u.f));
}

/* Outside its domain a function is missing: expr_cell_float() sees inf and nan. */
static struct expr_cell real_function(enum expr_op op, const struct expr_cell *a)
{
    double x = expr_cell_number(a);
    switch (op) {
    case OP_SQRT:
        return x < 0 ? expr_cell_missing() : expr_cell_float(sqrt(x));
    case OP_EXP:
        return expr_cell_float(fmath_exp(x));
    case OP_LOG:
        return x <= 0 ? expr_cell_missing() : expr_cell_float(fmath_log(x));
    case OP_LOG2:
        return x <= 0 ? expr_cell_missing() : expr_cell_float(fmath_log2(x));
    default:
        assert(op == OP_LOG1P);
        return x <= -1 ? expr_cell_missing() : expr_cell_float(fmath_log1p(x));
    }
}

static struct expr_cell extreme(enum expr_op op, const struct expr_cell *a, size_t n)
{
    size_t best = 0;
    for (size_t i = 1; i < n; i++) {
        int c = expr_cell_compare(&a[i], &a[best]);
        if (op == OP_MIN ? c < 0 : c > 0) best = i;
    }
    return a[best];
}

static struct expr_cell clip(const struct expr_cell *a)
{
    if (expr_cell_compare(&a[0], &a[1]) < 0) return a[1];
    return expr_cell_compare(&a[0], &a[2]) > 0 ? a[2] : a[0];
}

/* ---- logic: true, false, missing ---- */

static bool is_zero(const struct expr_cell *a)
{
    return a->kind == VALUE_FLOAT ? a->u.f == 0 : a->kind == VALUE_INT && a->u.i == 0;
}

/* 0, 1 or -1 for missing. */
static int truth(const struct expr_cell *a)
{
    return a->kind == VALUE_MISSING ? -1 : !is_zero(a);
}

/* decisive: 0 for `and`, 1 for `or`; it wins over missing. */
static struct expr_cell both(const struct expr_cell *a, const struct expr_cell *b,
                             int decisive)
{
    int x = truth(a), y = truth(b);
    if (x == decisive || y == decisive) return expr_cell_int(decisive);
    return x < 0 || y < 0 ? expr_cell_missing() : expr_cell_int(!decisive);
}

/* Texts are the same when they are the same id: "True" and "1". */
static bool is_same(const struct expr *e, const struct expr_cell *a, const struct expr_cell *b)
{
    if (!values_normalized(e->values)) return expr_cell_compare(a, b) == 0;
    char x[VALUES_ID], y[VALUES_ID];
    return raw_text_equal(values_id_by(e->values, (struct text){a->u.s, a->n}, x),
                          values_id_by(e->values, (struct text){b->u.s, b->n}, y));
}

/* ---- the machine ---- */

static struct expr_cell on_numbers(const struct expr *e, enum expr_op op, const struct expr_cell *a, size_t n)
{
    if (op >= OP_ADD && op <= OP_MOD) return arithmetic(op, &a[0], &a[1], values_normalized(e->values));
    if (op >= OP_EQUAL && op <= OP_GREATER_EQUAL) return compare(op, expr_cell_compare(&a[0], &a[1]));
    if (op >= OP_FLOOR && op <= OP_ROUND) return rounded(op, a);
    if (op >= OP_SQRT && op <= OP_LOG1P) return real_function(op, a);
    if (op == OP_POW) return expr_cell_float(fmath_pow(expr_cell_number(&a[0]), expr_cell_number(&a[1])));
    if (op == OP_MIN || op == OP_MAX) return extreme(op, a, n);
    if (op == OP_CLIP) return clip(a);
    assert(op == OP_NOT || op == OP_NEG || op == OP_ABS);
    return op == OP_NOT ? expr_cell_int(is_zero(a)) : absolute(a, op == OP_NEG);
}

static bool on_texts(const struct expr *e, enum expr_op op, struct expr_scratch *scratch, struct expr_cell *a,
                     size_t n)
{
    if ((op == OP_N_ITEMS || op == OP_ITEM) && values_normalized(e->values))
        return expr_text_list(scratch, a, op == OP_ITEM ? &a[2] : NULL, a);
    if (op == OP_CONCAT) return expr_text_concat(scratch, a, n, a);
    if (op == OP_STRIP_CURRENCY) return expr_text_strip_currency(scratch, a, a);
    if (op == OP_LOWER) return expr_text_lower(scratch, a, a);
    assert(expr_op_looks_inside(op) || op == OP_HASH);
    if (op == OP_N_ITEMS) *a = expr_text_n_items(a);
    if (op == OP_ITEM) *a = expr_text_item(a);
    if (op == OP_CONTAINS) *a = expr_text_contains(a);
    if (op == OP_SUBSTR) *a = expr_text_substr(a, n);
    if (op == OP_HASH) *a = expr_text_hash(a);
    return true;
}

static enum status compare_texts(const struct expr *e, const struct expr_instr *at, struct expr_scratch *scratch,
                                 struct expr_cell *a, struct error *err)
{
    const enum expr_op op = (enum expr_op)at->op;
    int order;
    const struct text left = {a[0].u.s, a[0].n}, right = {a[1].u.s, a[1].n};
    if (op == OP_EQUAL || op == OP_NOT_EQUAL) {
        const bool differ = !is_same(e, &a[0], &a[1]);
        if (differ) expr_watch_unequal(scratch, e, at->arg, left, &a[1], 1);
        put(a, compare(op, differ));
        return ST_OK;
    }
    enum status st = expr_order_texts(e->values, left, right, &order, err);
    *a = compare(op, order);
    return name_column(e, st, err);
}

static bool any_missing(const struct expr_cell *a, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (a[i].kind == VALUE_MISSING) return true;
    return false;
}

/* An operation on the topmost values, of which none may be missing, with one
 * exception: an empty list is written as nothing and has 0 items. */
static enum status apply(const struct expr *e, const struct expr_instr *at, struct expr_scratch *scratch,
                         struct expr_cell *a, struct error *err)
{
    enum expr_op op = (enum expr_op)at->op;
    if (op == OP_NEWEST)
        return error_set(err, ST_USAGE, "newest() only splits the files of a training without --follow, "
                                        "in data.holdout or the `where` of data.train, data.eval or data.valid");
    if (op == OP_N_ITEMS && a->kind == VALUE_MISSING)
        *a = expr_cell_int(0);
    else if (any_missing(a, at->n_args))
        *a = expr_cell_missing();
    else if (a->kind == VALUE_STRING && op >= OP_EQUAL && op <= OP_GREATER_EQUAL)
        return compare_texts(e, at, scratch, a, err);
    else if (op <= OP_CLIP)
        put(a, on_numbers(e, op, a, at->n_args));
    else if (op >= OP_HOUR)
        return name_column(e, expr_time(e, at, scratch, a, a, err), err);
    else if (!on_texts(e, op, scratch, a, at->n_args))
        return mem_error(err, "text of an expression", a->n);
    return ST_OK;
}

/* Whether a row with this topmost value takes the jump. `and` and `or` then have their result. */
static inline bool jumps(enum expr_op op, struct expr_cell *a)
{
    switch (op) {
    case OP_TEST_AND:
    case OP_TEST_OR:
        if (truth(a) != (op == OP_TEST_OR)) return false;
        *a = expr_cell_int(op == OP_TEST_OR);
        return true;
    case OP_TEST_COALESCE:
        return a->kind != VALUE_MISSING;
    case OP_TEST_MISSING:
        return a->kind == VALUE_MISSING;
    case OP_TEST_IF:
        return truth(a) == 0;
    default:
        return true; /* OP_JUMP */
    }
}

static enum status load_column(const struct expr *e, const struct expr_instr *at,
                               const struct eval_inputs *in, struct expr_scratch *scratch,
                               struct expr_cell *out, struct error *err)
{
    if (in->texts) return column_of_text(e, at, in->texts[at->arg], scratch, out, err);
    if (UNLIKELY(!in->values)) return ST_DATA; /* see expr_find_constant() */
    return column_of_value(e, at, &in->values[at->arg], scratch, out, err);
}

static enum status take_steps(struct expr_steps *steps, uint64_t n, struct error *err)
{
    steps->taken += n;
    return steps->taken <= steps->most ? ST_OK : error_set(err, ST_DATA, "the expression needs too much work");
}

/* Most features are a few such steps on a float, so these bypass apply(). False leaves the stack as it is. */
static inline bool try_float_arithmetic(enum expr_op op, struct expr_cell *a)
{
    const bool is_x = a[0].kind == VALUE_FLOAT, is_y = a[1].kind == VALUE_FLOAT;
    if ((!is_x && a[0].kind != VALUE_INT) || (!is_y && a[1].kind != VALUE_INT)) return false;
    if (!is_x && !is_y && op != OP_DIV) return false;
    const double x = is_x ? a[0].u.f : (double)a[0].u.i, y = is_y ? a[1].u.f : (double)a[1].u.i;
    if (op == OP_DIV && y == 0) return false;
    put(a, expr_cell_float(op == OP_DIV ? x / y : op == OP_MUL ? x * y : op == OP_ADD ? x + y : x - y));
    return true;
}

/* A column is often tested and then used, as in if(x > 0, log(x), 0). It is parsed once. */
struct last_load {
    const struct expr_instr *at;
    struct expr_cell value;
};

/* Runs an instruction that is no jump for one row, whose topmost value is *top. */
ALWAYS_INLINE enum status operate(const struct expr *e, const struct expr_instr *now, const struct eval_inputs *in,
                                  struct expr_scratch *scratch, struct last_load *last, struct expr_cell **top,
                                  struct error *err)
{
    const enum expr_op op = (enum expr_op)now->op;
    struct expr_cell *a = *top;
    switch (op) {
    case OP_COLUMN:
        if (!last->at || last->at->arg != now->arg || last->at->n_args != now->n_args)
            TRY(load_column(e, now, in, scratch, &last->value, err));
        last->at = now;
        put(++*top, last->value);
        return ST_OK;
    case OP_CONST:
        *++*top = e->constants[now->arg];
        return ST_OK;
    case OP_IN:
    case OP_NOT_IN:
    case OP_HAS_ITEM:
    case OP_ITEM_EQUALS:
    case OP_EQUALS_ITEM:
        *top -= now->n_args - 1;
        return expr_list_test(e, now, scratch, in->steps, *top) ? ST_OK : mem_error(err, "a list", 0);
    case OP_AND:
    case OP_OR:
        a[-1] = both(a - 1, a, op == OP_OR);
        --*top;
        return ST_OK;
    case OP_IS_MISSING:
        *a = expr_cell_int(a->kind == VALUE_MISSING);
        return ST_OK;
    case OP_ADD:
    case OP_SUB:
    case OP_MUL:
    case OP_DIV:
        return try_float_arithmetic(op, --*top) ? ST_OK : apply(e, now, scratch, *top, err);
    case OP_LOG:
    case OP_LOG1P:
        if (a->kind != VALUE_MISSING) put(a, real_function(op, a));
        return ST_OK;
    default:
        *top -= now->n_args - 1;
        return apply(e, now, scratch, *top, err);
    }
}

/* Leaves the results at the bottom of the stack. A block of one row has no `b`, so the compiler gives
 * it a copy of this function without the loops over rows. */
ALWAYS_INLINE enum status run(const struct expr *e, const struct eval_inputs *in, struct expr_scratch *scratch,
                              struct expr_cell *bottom, struct expr_block *b, struct error *err)
{
    struct expr_cell *top = bottom - 1;
    struct last_load last = {NULL, expr_cell_missing()};
    expr_text_reset(scratch);
    for (uint32_t at = 0; at < e->n_code; at++) {
        const struct expr_instr *now = &e->code[at];
        const enum expr_op op = (enum expr_op)now->op;
        if (UNLIKELY(in->steps != NULL)) TRY(take_steps(in->steps, expr_steps_of(e, now, in->values, top), err));
        if (b && expr_stack_begin(b, e, at, in->numbers)) continue;
        for (size_t i = 0; i < (b ? b->n_active : 1); i++) {
            if (b) top = expr_stack_top(b, b->active[i]);
            if (!expr_op_is_jump(op)) {
                TRY(operate(e, now, in, scratch, &last, &top, err));
            } else if (b) {
                b->resumes_at[b->active[i]] = jumps(op, top) ? now->arg : 0;
            } else {
                const bool leaves = jumps(op, top);
                top -= op == OP_TEST_IF || (op == OP_TEST_COALESCE && !leaves);
                if (leaves) at = now->arg - 1;
            }
        }
        if (b) expr_stack_end(b, e, at);
    }
    return ST_OK;
}

enum status expr_eval_block(const struct expr *e, const struct expr_numbers *columns, size_t n,
                            struct expr_block *b, const double **out, struct error *err)
{
    TRY(expr_stack_open(b, e, n, err));
    TRY(run(e, &(struct eval_inputs){.numbers = columns}, b->scratch, b->cells + 1, b, err));
    *out = expr_stack_results(b, e);
    return ST_OK;
}

static enum status run_row(const struct expr *e, const struct eval_inputs *in, struct expr_scratch *scratch,
                           struct value *out, struct error *err)
{
    struct expr_cell *result = expr_text_stack(scratch);
    TRY(run(e, in, scratch, result, NULL, err));
    if (result->kind == VALUE_FLOAT)
        *out = (struct value){.kind = VALUE_FLOAT, .f = result->u.f};
    else
        *out = expr_cell_value(result);
    return ST_OK;
}

enum status expr_eval(const struct expr *e, const struct text *columns,
                      struct expr_scratch *scratch, struct value *out, struct error *err)
{
    return run_row(e, &(struct eval_inputs){.texts = columns}, scratch, out, err);
}

enum status expr_eval_values(const struct expr *e, const struct value *columns,
                             struct expr_scratch *scratch, struct value *out,
                             struct error *err)
{
    return run_row(e, &(struct eval_inputs){.values = columns}, scratch, out, err);
}

bool expr_find_constant(const struct expr *e, struct expr_scratch *scratch, struct value *out)
{
    struct error ignored;
    return run_row(e, &(struct eval_inputs){0}, scratch, out, &ignored) == ST_OK && !expr_unread_time(scratch);
}

enum status expr_eval_within(const struct expr *e, const struct value *columns,
                             struct expr_scratch *scratch, struct expr_steps *steps,
                             struct value *out, struct error *err)
{
    TRY(run_row(e, &(struct eval_inputs){.values = columns, .steps = steps}, scratch, out, err));
    return take_steps(steps, 0, err); /* the last instruction may have stopped inside a list */
}
