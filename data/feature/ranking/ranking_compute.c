/* Runs compiled scores. Each step handles a block of rows in one loop, which the compiler
 * turns into vector instructions. */
#include "data/feature/ranking/ranking_program.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <stdio.h>

#include "common/base/smaller.h"
#include "common/math/fmath.h"

enum { BLOCK = 128 }; /* rows */

struct ranking_work {
    const struct ranking *r;
    double *stack;      /* [the largest depth + 1, BLOCK] */
    struct text *texts; /* [n_columns] of one term */
    struct expr_scratch *scratch;
    char warning[512];
    struct arena arena;
};

enum status ranking_work_create(const struct ranking *r, struct ranking_work **out,
                                struct error *err)
{
    struct ranking_work *w = mem_zeroed(1, sizeof *w);
    if (!w) return mem_error(err, "ranking.scores", sizeof *w);
    size_t depth = 0;
    for (size_t i = 0; i < r->n_scores; i++)
        if (r->programs[i].depth > depth) depth = r->programs[i].depth;
    w->r = r;
    ARENA_ARRAY(&w->arena, w->stack, (depth + 1) * BLOCK);
    ARENA_ARRAY(&w->arena, w->texts, r->n_columns + 1);
    enum status st = arena_status(&w->arena, "ranking.scores", err);
    if (st == ST_OK) st = expr_scratch_create(&w->scratch, err);
    if (st == ST_OK)
        *out = w;
    else
        ranking_work_destroy(w);
    return st;
}

void ranking_work_destroy(struct ranking_work *w)
{
    if (!w) return;
    expr_scratch_destroy(w->scratch);
    arena_close(&w->arena);
    mem_free(w);
}

enum status ranking_term(struct ranking_work *w, size_t term, const struct text *columns,
                         double *out, struct error *err)
{
    const struct ranking_term *t = &w->r->terms[term];
    struct value v;
    for (size_t i = 0; i < t->expr->n_columns; i++) w->texts[i] = columns[t->columns[i]];
    enum status st = expr_eval(t->expr, w->texts, w->scratch, &v, err);
    if (st != ST_OK)
        return error_wrap(err, st, "ranking.scores.%s",
                          w->r->settings->ranking.scores.key[t->score]);
    if (!value_number(&v, out)) *out = NAN;
    return ST_OK;
}

enum status ranking_terms(struct ranking_work *w, const struct text *columns,
                          double *terms, struct error *err)
{
    for (size_t t = 0; t < w->r->n_terms; t++)
        TRY(ranking_term(w, t, columns, &terms[t], err));
    return ST_OK;
}

enum status ranking_terms_of_file(struct ranking_work *w, const struct text *columns,
                                  double *terms, struct error *err)
{
    for (size_t t = 0; t < w->r->n_terms; t++) {
        struct error why;
        enum status st = ranking_term(w, t, columns, &terms[t], &why);
        if (st == ST_OK) continue;
        if (st != ST_DATA) return error_set(err, st, "%s", why.text);
        terms[t] = NAN;
        if (!w->warning[0])
            snprintf(w->warning, sizeof w->warning,
                     "%.400s; such values count as missing", why.text);
    }
    return ST_OK;
}

const char *ranking_warning(const struct ranking_work *w)
{
    return w->warning[0] ? w->warning : NULL;
}

/* ---- one value ---- */

ALWAYS_INLINE double finite_or_missing(double x)
{
    return fabs(x) <= DBL_MAX ? x : (double)NAN;
}

ALWAYS_INLINE double unless_missing(double x, double y, double result)
{
    return isunordered(x, y) ? (double)NAN : result;
}

static double modulo(double x, double y)
{
    double r = fmod(x, y);
    return r != 0 && (r < 0) != (y < 0) ? r + y : r;
}

/* `decisive` is false for `and` and true for `or`; it wins over a missing value. */
ALWAYS_INLINE double logic(double x, double y, bool decisive)
{
    bool decided = decisive ? fabs(x) > 0 || fabs(y) > 0 : x == 0 || y == 0;
    return decided ? decisive : unless_missing(x, y, !decisive);
}

static bool is_listed(const struct ranking_step *step, double x)
{
    for (size_t i = 0; i < step->n_list; i++)
        if (step->list[i] == x) return true;
    return false;
}

/* ---- a block ---- */

/* x[i] becomes the result, with x, y and z as the arguments. */
#define EACH_ROW(result)                                                                 \
    for (size_t i = 0; i < n; i++) x[i] = finite_or_missing(result);                     \
    break

VECTOR_CLONES static void apply_unary(const struct ranking_step *step, size_t n,
                                      double *x)
{
    // clang-format off
    switch (step->op) {
    case OP_IN: EACH_ROW(unless_missing(x[i], 0, is_listed(step, x[i])));
    case OP_NOT_IN: EACH_ROW(unless_missing(x[i], 0, !is_listed(step, x[i])));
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
    default: EACH_ROW(isnan(x[i]) ? 1 : 0);
    }
    // clang-format on
}

VECTOR_CLONES static void apply(enum expr_op op, size_t n, double *restrict x,
                                const double *restrict y, const double *restrict z)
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
    default: EACH_ROW(isnan(x[i]) ? y[i] : x[i]);
    }
    // clang-format on
}

/* The rows of one call, and the block of them that is being computed. */
struct block {
    const struct ranking_rows *rows;
    bool is_by_columns;
    const double *params;
    size_t first, n;
};

VECTOR_CLONES static void load(const struct ranking *r, const struct ranking_step *step,
                               const struct block *b, double *restrict x)
{
    const struct ranking_rows *rows = b->rows;
    size_t n = b->n, k = step->index, first = b->first;
    assert(step->kind != RANKING_TERM || rows->terms);
    if (step->kind == RANKING_TERM && b->is_by_columns) {
        const double *column = rows->terms + r->terms[k].columns[0] * rows->n + first;
        for (size_t i = 0; i < n; i++) x[i] = finite_or_missing(column[i]);
        return;
    }
    // clang-format off
    switch (step->kind) {
    case RANKING_TASK: EACH_ROW((double)rows->tasks[(first + i) * rows->stride + k]);
    case RANKING_TERM: EACH_ROW(rows->terms[(first + i) * r->n_terms + k]);
    case RANKING_PARAM: EACH_ROW(b->params[k]);
    default: EACH_ROW(step->constant);
    }
    // clang-format on
}

/* Leaves the results of the block at the bottom of the stack. */
static void run(struct ranking_work *w, const struct ranking_program *p,
                const struct block *b)
{
    size_t depth = 0;
    for (const struct ranking_step *step = p->steps; step < p->steps + p->n_steps;
         step++) {
        depth -= step->n_args;
        double *x = w->stack + depth++ * BLOCK;
        if (step->kind != RANKING_OPERATION)
            load(w->r, step, b, x);
        else if (step->n_args == 1)
            apply_unary(step, b->n, x);
        else
            apply(step->op, b->n, x, x + BLOCK, x + 2 * (size_t)BLOCK);
    }
}

static void run_blocks(struct ranking_work *w, size_t score, struct block b, double *out,
                       size_t out_stride)
{
    if (!b.params) b.params = w->r->settings->ranking.value;
    for (; b.first < b.rows->n; b.first += BLOCK) {
        b.n = smaller(b.rows->n - b.first, BLOCK);
        run(w, &w->r->programs[score], &b);
        for (size_t i = 0; i < b.n; i++) out[(b.first + i) * out_stride] = w->stack[i];
    }
}

void ranking_compute(struct ranking_work *w, size_t score,
                     const struct ranking_rows *rows, const double *params, double *out,
                     size_t out_stride)
{
    run_blocks(w, score, (struct block){.rows = rows, .params = params}, out, out_stride);
}

void ranking_compute_columns(struct ranking_work *w, size_t score,
                             const struct ranking_rows *rows, const double *params,
                             double *out, size_t out_stride)
{
    const struct block b = {.rows = rows, .is_by_columns = true, .params = params};
    run_blocks(w, score, b, out, out_stride);
}
