/* Runs compiled scores. Each step handles a block of rows in one loop, which the compiler
 * turns into vector instructions. */
#include "data/feature/ranking/ranking_program.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>

#include "common/base/smaller.h"
#include "data/feature/expr/expr_vector.h"

enum { BLOCK = 128 }; /* rows that are computed at once */

struct ranking_work {
    const struct ranking *r;
    double *stack;      /* [the largest depth + 1, BLOCK] */
    struct text *texts; /* [n_columns] the input texts of one subexpression that reads only columns */
    struct expr_scratch *scratch;
    char warning[512];
    struct arena arena;
};

enum status ranking_work_create(const struct ranking *r, struct ranking_work **out, struct error *err)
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

enum status ranking_term(struct ranking_work *w, size_t term, const struct text *columns, double *out,
                         struct error *err)
{
    const struct ranking_term *t = &w->r->terms[term];
    struct value v;
    for (size_t i = 0; i < t->expr->n_columns; i++) w->texts[i] = columns[t->columns[i]];
    enum status st = expr_eval(t->expr, w->texts, w->scratch, &v, err);
    if (st != ST_OK) return error_wrap(err, st, "ranking.scores.%s", w->r->settings->ranking.scores.key[t->score]);
    if (!value_number(&v, out)) *out = NAN;
    return ST_OK;
}

enum status ranking_terms(struct ranking_work *w, const struct text *columns, double *terms, struct error *err)
{
    for (size_t t = 0; t < w->r->n_terms; t++) TRY(ranking_term(w, t, columns, &terms[t], err));
    return ST_OK;
}

enum status ranking_terms_of_file(struct ranking_work *w, const struct text *columns, double *terms, struct error *err)
{
    for (size_t t = 0; t < w->r->n_terms; t++) {
        struct error why;
        enum status st = ranking_term(w, t, columns, &terms[t], &why);
        if (st == ST_OK) continue;
        if (st != ST_DATA) return error_set(err, st, "%s", why.text);
        terms[t] = NAN;
        if (!w->warning[0]) snprintf(w->warning, sizeof w->warning, "%.400s; such values count as missing", why.text);
    }
    return ST_OK;
}

const char *ranking_warning(const struct ranking_work *w)
{
    return w->warning[0] ? w->warning : NULL;
}

/* ---- a block ---- */

static bool is_listed(const struct ranking_step *step, double x)
{
    for (size_t i = 0; i < step->n_list; i++)
        if (step->list[i] == x) return true;
    return false;
}

static void test_list(const struct ranking_step *step, size_t n, double *x)
{
    for (size_t i = 0; i < n; i++)
        if (!isnan(x[i])) x[i] = is_listed(step, x[i]) == (step->op == OP_IN);
}

#define EACH_ROW(result)                                                                                               \
    for (size_t i = 0; i < n; i++) x[i] = expr_finite_or_missing(result);                                              \
    break

/* The inputs for computing named scores: all rows and parameters of one call, and the range [first, first + n) of
 * rows that is being computed. */
struct block {
    const struct ranking_rows *rows;
    bool is_by_columns;
    const double *params;
    size_t first, n;
};

VECTOR_CLONES static void load(const struct ranking *r, const struct ranking_step *step, const struct block *b,
                               double *restrict x)
{
    const struct ranking_rows *rows = b->rows;
    size_t n = b->n, k = step->index, first = b->first;
    assert(step->kind != RANKING_TERM || rows->terms);
    if (step->kind == RANKING_TERM && b->is_by_columns) {
        const double *column = rows->terms + r->terms[k].columns[0] * rows->n + first;
        for (size_t i = 0; i < n; i++) x[i] = expr_finite_or_missing(column[i]);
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

/* Runs a compiled score on a block of rows, and leaves the results at the bottom of the stack. */
static void run(struct ranking_work *w, const struct ranking_program *p, const struct block *b)
{
    size_t depth = 0;
    for (const struct ranking_step *step = p->steps; step < p->steps + p->n_steps; step++) {
        depth -= step->n_args;
        double *x = w->stack + depth++ * BLOCK;
        if (step->kind != RANKING_OPERATION)
            load(w->r, step, b, x);
        else if (step->op == OP_IN || step->op == OP_NOT_IN)
            test_list(step, b->n, x);
        else if (step->n_args == 1)
            expr_vector_unary(step->op, b->n, x);
        else
            expr_vector_apply(step->op, b->n, x, x + BLOCK, x + 2 * (size_t)BLOCK);
    }
}

static void run_blocks(struct ranking_work *w, size_t score, struct block b, double *out, size_t out_stride)
{
    if (!b.params) b.params = w->r->settings->ranking.value;
    for (; b.first < b.rows->n; b.first += BLOCK) {
        b.n = smaller(b.rows->n - b.first, BLOCK);
        run(w, &w->r->programs[score], &b);
        for (size_t i = 0; i < b.n; i++) out[(b.first + i) * out_stride] = w->stack[i];
    }
}

void ranking_compute(struct ranking_work *w, size_t score, const struct ranking_rows *rows, const double *params,
                     double *out, size_t out_stride)
{
    run_blocks(w, score, (struct block){.rows = rows, .params = params}, out, out_stride);
}

void ranking_compute_columns(struct ranking_work *w, size_t score, const struct ranking_rows *rows,
                             const double *params, double *out, size_t out_stride)
{
    const struct block b = {.rows = rows, .is_by_columns = true, .params = params};
    run_blocks(w, score, b, out, out_stride);
}
