/* Tells what a parsed expression reads and gives. */
#include "data/feature/expr/expr_code.h"

size_t expr_n_columns(const struct expr *e)
{
    return e->n_columns;
}

const char *expr_column(const struct expr *e, size_t i)
{
    return e->columns[i].name;
}

bool expr_column_is_string(const struct expr *e, size_t i)
{
    return e->columns[i].is_string;
}

bool expr_column_asks(const struct expr *e, size_t i)
{
    for (size_t k = 0; k < e->n_code; k++)
        if (e->code[k].op == OP_COLUMN && e->code[k].arg == i && e->code[k].n_args == ASK_NUMBER) return false;
    return !e->columns[i].is_string;
}

bool expr_column_is_number(const struct expr *e, size_t i)
{
    for (size_t k = 0; k < e->n_code; k++)
        if (e->code[k].op == OP_COLUMN && e->code[k].arg == i && e->code[k].n_args == ASK_TIME) return false;
    return !e->columns[i].is_string;
}

/* Whether the instructions from k on complete a call of n_items(), item() or has_item(), whose list and separator
 * come just before k. The last argument of item() and has_item() must be a constant or a column, possibly negated. */
static bool ends_list_function(const struct expr *e, size_t k)
{
    if (e->code[k].op == OP_N_ITEMS) return true;
    if (e->code[k].op != OP_CONST && e->code[k].op != OP_COLUMN) return false;
    if (++k < e->n_code && e->code[k].op == OP_NEG) k++;
    return k < e->n_code && (e->code[k].op == OP_ITEM || e->code[k].op == OP_HAS_ITEM);
}

struct text expr_column_split(const struct expr *e, size_t i)
{
    for (size_t k = 0; k + 2 < e->n_code; k++) {
        const struct expr_instr *c = &e->code[k];
        if (c[0].op != OP_COLUMN || c[0].arg != i || c[1].op != OP_CONST) continue;
        const struct expr_cell *split = &e->constants[c[1].arg];
        if (split->kind == VALUE_STRING && split->n && ends_list_function(e, k + 2))
            return (struct text){split->u.s, split->n};
    }
    return (struct text){NULL, 0};
}

bool expr_may_read_lists(const struct expr *e)
{
    bool joins_ids = false;
    for (const struct expr_instr *at = e->code; at < e->code + e->n_code; at++) {
        if (expr_op_looks_inside(at->op)) return true;
        joins_ids |= at->op == OP_CONCAT;
    }
    return e->gives_string && !joins_ids;
}

bool expr_is_column(const struct expr *e)
{
    return e->is_column;
}

bool expr_gives_string(const struct expr *e)
{
    return e->gives_string;
}

/* Tells whether the result is true or false from the last instruction alone. So it returns false for code with
 * jumps: if() and coalesce() may jump past that instruction with any value. */
bool expr_gives_truth(const struct expr *e)
{
    for (size_t k = 0; k < e->n_code; k++)
        if (e->code[k].op == OP_JUMP || e->code[k].op == OP_TEST_COALESCE) return false;
    const enum expr_op last = (enum expr_op)e->code[e->n_code - 1].op;
    return expr_op_is_logical(last) || last == OP_IN || last == OP_NOT_IN;
}
