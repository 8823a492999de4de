/* Estimates the work of an expression's instruction before it runs, in *steps* of at most about a nanosecond. */
#include <math.h>
#include <stdlib.h>

#include "common/base/smaller.h"
#include "data/feature/expr/expr_code.h"
#include "data/feature/values/values.h"

enum {
    PLAIN = 8,
    COLUMN = 30,
    FUNCTION = 60,
    TIME = 200,
    ITEM = 80,       /* steps for each item of a list */
    COMPARISON = 12, /* steps for each comparison of a binary search */
    COPIED_BYTE = 1, /* steps for a byte that is copied, compared, searched or hashed */
    PARSED_BYTE = 8, /* steps for a byte that is parsed, counted or split */
    PRINTED_WHOLE = 40,
    PRINTED_FRACTION = 1500,
    PRINTED_EXTREME = 30000 /* printing an extreme number: up to 17 tries with hundreds of digits */
};

uint64_t expr_steps_to_print(double x)
{
    if (fabs(x) <= 0x1p53 && x == floor(x)) return PRINTED_WHOLE;
    return fabs(x) > 1e-30 && fabs(x) < 1e15 ? PRINTED_FRACTION : PRINTED_EXTREME;
}

/* Estimates the work of splitting a list, in steps of about a nanosecond. Lists in brackets and vectors have other
 * separators too. */
uint64_t expr_steps_to_split(struct text t, char separator)
{
    size_t n_items = 1;
    for (const char *c = t.s; c < t.s + t.n; c++)
        n_items += *c == separator || *c == ',' || *c == ';' || *c == '|' || *c == '"' || *c == '\'' ||
                   (unsigned char)*c <= ' ';
    return n_items * ITEM + t.n * PARSED_BYTE;
}

/* Estimates the work of a function of n texts. Numbers among the arguments are turned into texts. */
static uint64_t steps_of_texts(const struct expr_cell *args, size_t n, uint64_t per_byte)
{
    uint64_t steps = FUNCTION;
    for (const struct expr_cell *a = args; a < args + n; a++) {
        if (a->kind == VALUE_STRING)
            steps += PLAIN + a->n * per_byte;
        else if (a->kind != VALUE_MISSING)
            steps += expr_steps_to_print(expr_cell_number(a));
    }
    return steps;
}

static uint64_t steps_of_in(const struct expr_list *list, const struct expr_cell *a)
{
    uint64_t search = (32 - (uint64_t)__builtin_clz(list->n)) * COMPARISON;
    bool is_text = a->kind == VALUE_STRING || list->items_of;
    return search + (is_text ? steps_of_texts(a, 1, COPIED_BYTE) : PLAIN);
}

/* Estimates the work of a list function. item() goes through the list twice to count from its end. */
static uint64_t steps_of_items(const struct expr_cell *args)
{
    if (args[0].kind != VALUE_STRING || args[1].kind != VALUE_STRING) return PLAIN;
    const struct text list = {args[0].u.s, args[0].n};
    return FUNCTION + PARSED_BYTE * args[1].n + 2 * expr_steps_to_split(list, args[1].n ? args[1].u.s[0] : ' ');
}

/* Estimates the work of a remainder. fmod() loops once for each bit by which the exponents differ. */
static uint64_t steps_of_modulo(const struct expr_cell *args)
{
    int x = 0, y = 0;
    if (args[0].kind == VALUE_MISSING || args[1].kind == VALUE_MISSING) return PLAIN;
    frexp(expr_cell_number(&args[0]), &x);
    frexp(expr_cell_number(&args[1]), &y);
    return FUNCTION + PLAIN * (uint64_t)abs(x - y);
}

static uint64_t steps_of_function(enum expr_op op, const struct expr_cell *args, size_t n)
{
    if (op >= OP_HOUR) return TIME + steps_of_texts(args, args->kind == VALUE_STRING, PARSED_BYTE);
    if (op == OP_N_ITEMS || op == OP_ITEM) return steps_of_items(args);
    if (op == OP_SUBSTR) return steps_of_texts(args, 1, PARSED_BYTE);
    if (op == OP_LOWER && args->kind == VALUE_STRING) return FUNCTION + args->n * 3 / 2;
    if (op > OP_ITEM) return steps_of_texts(args, n, COPIED_BYTE);
    if (args->kind == VALUE_STRING) return steps_of_texts(args, n, COPIED_BYTE);
    if (op == OP_MOD) return steps_of_modulo(args);
    return op >= OP_FLOOR && op <= OP_POW ? FUNCTION : PLAIN * (1 + n);
}

uint64_t expr_steps_of(const struct expr *e, const struct expr_instr *at, const struct value *columns,
                       const struct expr_cell *top)
{
    enum expr_op op = (enum expr_op)at->op;
    if (op == OP_COLUMN) {
        const struct value *v = &columns[at->arg];
        bool is_string = e->columns[at->arg].is_string;
        if (v->kind == VALUE_STRING) return COLUMN + (is_string ? smaller(v->s.n, VALUES_ID) : v->s.n * PARSED_BYTE);
        return is_string && v->kind == VALUE_FLOAT ? expr_steps_to_print(v->f) : COLUMN;
    }
    if (op == OP_IN || op == OP_NOT_IN) return steps_of_in(&e->lists[at->arg], top);
    if (op <= OP_OR || op == OP_IS_MISSING) return PLAIN;
    return steps_of_function(op, top + 1 - at->n_args, at->n_args);
}
