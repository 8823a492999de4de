#include "data/feature/expr/expr_stack.h"

#include <assert.h>
#include <string.h>

enum status expr_block_create(struct expr_block **out, struct error *err)
{
    struct expr_block *b = mem_zeroed(1, sizeof *b);
    if (!b) return mem_error(err, "expression", sizeof *b);
    b->has_jumped = true;
    const enum status st = expr_scratch_create(&b->scratch, err);
    if (st == ST_OK)
        *out = b;
    else
        mem_free(b);
    return st;
}

struct expr_scratch *expr_block_scratch(struct expr_block *b)
{
    return b ? b->scratch : NULL;
}

void expr_block_destroy(struct expr_block *b)
{
    if (!b) return;
    expr_scratch_destroy(b->scratch);
    mem_free(b->lanes);
    mem_free(b->cells);
    mem_free(b);
}

enum status expr_stack_open(struct expr_block *b, const struct expr *e, size_t n, struct error *err)
{
    assert(n <= EXPR_BLOCK_ROWS && e->depth > 0);
    if (e->depth > b->max_depth) {
        mem_free(b->lanes);
        mem_free(b->cells);
        b->lanes = mem_zeroed(e->depth, sizeof *b->lanes);
        b->cells = mem_array(1 + EXPR_BLOCK_ROWS * e->depth, sizeof *b->cells);
        b->max_depth = b->lanes && b->cells ? e->depth : 0;
        if (!b->max_depth) return mem_error(err, "expression", e->depth * sizeof *b->lanes);
    }
    if (b->has_jumped) {
        for (uint32_t row = 0; row < EXPR_BLOCK_ROWS; row++) b->active[row] = row;
        memset(b->resumes_at, 0, sizeof b->resumes_at);
    }
    b->has_jumped = false;
    b->n = b->n_active = n;
    b->depth = 0;
    b->stride = e->depth;
    b->next_target = b->done = UINT32_MAX;
    return ST_OK;
}

/* ---- the two forms ---- */

static bool fits_lane(const struct expr_cell *c)
{
    const int64_t exact = INT64_C(1) << 53;
    if (c->kind == VALUE_INT) return c->u.i >= -exact && c->u.i <= exact;
    return c->kind == VALUE_FLOAT || c->kind == VALUE_MISSING;
}

static double number_of(const struct expr_cell *c)
{
    const bool is_number = c->kind != VALUE_MISSING && c->kind != VALUE_STRING;
    return is_number ? expr_cell_number(c) : (double)NAN;
}

static void move_to_cells(struct expr_block *b, size_t level)
{
    const struct expr_lanes *from = &b->lanes[level];
    if (!b->is_in_lanes[level]) return;
    b->is_in_lanes[level] = false;
    for (const uint32_t *row = b->active; row < b->active + b->n_active; row++) {
        const double x = from->v.x[*row];
        const bool is_whole = from->has_whole && from->v.is_whole[*row] && x >= -0x1p63 && x < 0x1p63;
        b->cells[1 + *row * b->stride + level] = is_whole ? expr_cell_int((int64_t)x) : expr_cell_float(x);
    }
}

static bool move_to_lanes(struct expr_block *b, size_t level)
{
    struct expr_lanes *to = &b->lanes[level];
    if (b->is_in_lanes[level]) return true;
    for (const uint32_t *row = b->active; row < b->active + b->n_active; row++) {
        const struct expr_cell *c = &b->cells[1 + *row * b->stride + level];
        if (!fits_lane(c)) return false;
        to->v.x[*row] = number_of(c);
        to->v.is_whole[*row] = c->kind == VALUE_INT;
    }
    to->has_whole = b->is_in_lanes[level] = true;
    return true;
}

/* ---- jumps ---- */

/* Lists the rows that run this instruction, which are those that have not jumped beyond it. */
static void list_active(struct expr_block *b, uint32_t at)
{
    size_t n = 0;
    uint32_t next = UINT32_MAX;
    for (uint32_t row = 0; row < b->n; row++) {
        const uint32_t target = b->resumes_at[row];
        b->active[n] = row;
        n += target <= at;
        next = target > at && target < next ? target : next;
    }
    b->has_jumped = true;
    b->n_active = n;
    b->next_target = next;
}

/* Reactivates the rows that have jumped to instruction `at`. Those that jumped to the last argument of an if() have
 * left no value on the stack. */
static void wake_rows(struct expr_block *b, const struct expr *e, uint32_t at)
{
    if (at != b->next_target) return;
    if (e->code[at - 1].op != OP_JUMP) move_to_cells(b, b->depth - 1);
    list_active(b, at);
}

/* ---- instructions ---- */

/* Runs seconds() without parsing if all n values are Unix times of ten digits, which it leaves unchanged under any
 * setting. Otherwise returns false. */
static bool keep_seconds(struct expr_lanes *times, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (times->v.x[i] < 1e9 || times->v.x[i] >= 1e10) return false;
    times->has_whole = false;
    return true;
}

static bool run_by_vectors(struct expr_block *b, const struct expr *e, const struct expr_instr *now,
                           const struct expr_numbers *columns)
{
    const enum expr_op op = (enum expr_op)now->op;
    const size_t n_args = expr_n_taken(now), first = b->depth - n_args;
    struct expr_lanes *to = &b->lanes[first];
    if (op == OP_COLUMN) {
        assert(!e->columns[now->arg].is_string);
        memcpy(to->v.x, columns[now->arg].x, b->n * sizeof *to->v.x);
        memcpy(to->v.is_whole, columns[now->arg].is_whole, b->n * sizeof *to->v.is_whole);
        to->has_whole = true;
        return true;
    }
    if (op == OP_CONST) {
        const struct expr_cell *c = &e->constants[now->arg];
        if (fits_lane(c)) expr_vector_fill(to, b->n, number_of(c), c->kind == VALUE_INT);
        return fits_lane(c);
    }
    if (op == OP_SECONDS)
        return b->is_in_lanes[first] && expr_watch_knows_times(b->scratch, e, now->arg) && keep_seconds(to, b->n);
    if (op < OP_AND || op > OP_IS_MISSING) return false;
    for (size_t level = first; level < b->depth; level++)
        if (!move_to_lanes(b, level)) return false;
    return expr_vector_operate(op, to, n_args, b->n);
}

/* If the instructions at `at` are coalesce(x, CONSTANT), runs them for all rows with SIMD code; otherwise returns
 * false. coalesce() normally makes some rows jump over its second argument, which this most common form can avoid. */
static bool fill_missing(struct expr_block *b, const struct expr *e, uint32_t at)
{
    const struct expr_instr *now = &e->code[at];
    if (now->op != OP_TEST_COALESCE || now->arg != at + 2 || now[1].op != OP_CONST) return false;
    const struct expr_cell *c = &e->constants[now[1].arg];
    if (!fits_lane(c) || !move_to_lanes(b, b->depth - 1)) return false;
    expr_vector_fill_missing(&b->lanes[b->depth - 1], b->n, number_of(c), c->kind == VALUE_INT);
    b->done = at + 1;
    return true;
}

bool expr_stack_begin(struct expr_block *b, const struct expr *e, uint32_t at, const struct expr_numbers *columns)
{
    const struct expr_instr *now = &e->code[at];
    const size_t n_read = expr_op_is_jump((enum expr_op)now->op) ? 1 : expr_n_taken(now);
    wake_rows(b, e, at);
    if (at == b->done || fill_missing(b, e, at)) return true;
    if (b->n_active && run_by_vectors(b, e, now, columns)) {
        b->depth -= n_read;
        b->is_in_lanes[b->depth++] = true;
        return true;
    }
    for (size_t level = b->depth - n_read; level < b->depth; level++) move_to_cells(b, level);
    return false;
}

void expr_stack_end(struct expr_block *b, const struct expr *e, uint32_t at)
{
    const struct expr_instr *now = &e->code[at];
    b->depth -= expr_n_taken(now);
    if (expr_op_is_jump((enum expr_op)now->op))
        list_active(b, at);
    else
        b->is_in_lanes[b->depth++] = false;
}

const double *expr_stack_results(struct expr_block *b, const struct expr *e)
{
    wake_rows(b, e, (uint32_t)e->n_code);
    assert(b->depth == 1 && b->n_active == b->n);
    for (size_t row = 0; !b->is_in_lanes[0] && row < b->n; row++)
        b->lanes->v.x[row] = number_of(expr_stack_top(b, row));
    return b->lanes->v.x;
}
