/* Evaluates the label expressions on raw rows, so that later stages can relate columns to
 * labels without preparing the data. */
#include <assert.h>
#include <math.h>

#include "cli/init/guess_impl.h"
#include "data/feature/values/values.h"

/* An expression with the row fields that it reads. */
struct bound_expr {
    struct expr *e;
    size_t *inputs;     /* indexes into g->columns */
    struct text *texts; /* their values in the current row */
};

struct label_reader {
    struct guess *g;
    struct bound_expr *labels;  /* [n_tasks] */
    struct bound_expr *present; /* [n_tasks]; e is NULL when all labels count */
    struct bound_expr where;    /* e is NULL when all rows are training rows */
    double *y;                  /* [n_tasks] labels of the current row */
    struct expr_scratch *scratch;
    guess_labeled_fn *visit;
    void *arg;
};

static enum status bind_expr(struct guess *g, const char *text, struct bound_expr *out,
                             struct error *err)
{
    struct text_cfg cfg = {text, {"--label", 1, 1}, &g->data.values};
    TRY(expr_parse(&cfg, g->names, g->n_columns, &out->e, err));
    size_t n = expr_n_columns(out->e);
    out->inputs = arena_take(g->arena, n + 1, sizeof *out->inputs);
    out->texts = arena_take(g->arena, n + 1, sizeof *out->texts);
    if (!out->inputs || !out->texts) return guess_no_memory(err);
    for (size_t i = 0; i < n; i++)
        out->inputs[i] = (size_t)(guess_find(g, expr_column(out->e, i)) - g->columns);
    return ST_OK;
}

/* Accepts what training accepts as a label: a number, or a word such as yes or false. */
static bool parse_label(struct text t, struct value *v)
{
    int truth = values_truth(t);
    if (text_number(t, v)) return true;
    *v = (struct value){.kind = VALUE_INT, .i = truth};
    return truth >= 0;
}

/* Gives NaN for a missing value, and for one that would make a bad row in training. */
static double evaluate(struct label_reader *l, struct bound_expr *of,
                       const struct raw_row *row)
{
    for (size_t i = 0; i < expr_n_columns(of->e); i++) {
        const struct raw_field *f = &row->fields[of->inputs[i]];
        of->texts[i] = f->n ? f->v[0] : (struct text){NULL, 0};
    }
    struct value v;
    struct error ignored;
    bool good = expr_eval(of->e, of->texts, l->scratch, &v, &ignored) == ST_OK;
    double y = (double)NAN;
    if (good && v.kind == VALUE_STRING) good = parse_label(v.s, &v);
    return good && value_number(&v, &y) ? y : (double)NAN;
}

static bool holds(struct label_reader *l, struct bound_expr *condition,
                  const struct raw_row *row)
{
    return !condition->e || fabs(evaluate(l, condition, row)) > 0;
}

static enum status visit_row(void *arg, const struct raw_row *row, struct error *err)
{
    struct label_reader *l = arg;
    if (!holds(l, &l->where, row)) return ST_OK;
    for (size_t k = 0; k < l->g->n_tasks; k++)
        l->y[k] =
            holds(l, &l->present[k], row) ? evaluate(l, &l->labels[k], row) : (double)NAN;
    return l->visit(l->arg, row, l->y, err);
}

static enum status read_rows(struct label_reader *l, uint64_t most_rows,
                             struct error *err)
{
    struct guess *g = l->g;
    const char *where = g->data.train.where.text;
    for (size_t k = 0; k < g->n_tasks; k++) {
        const struct guess_task *t = &g->tasks[k];
        TRY(bind_expr(g, t->label, &l->labels[k], err));
        if (t->present) TRY(bind_expr(g, t->present, &l->present[k], err));
    }
    if (where) TRY(bind_expr(g, where, &l->where, err));
    TRY(expr_scratch_create(&l->scratch, err));
    struct guess_head head = {.most_rows = most_rows,
                              .columns = g->names,
                              .n_columns = g->n_columns,
                              .visit = visit_row,
                              .arg = l};
    return guess_head(&g->data, &head, err);
}

enum status guess_label_values(struct guess *g, uint64_t most_rows,
                               guess_labeled_fn *visit, void *arg, struct error *err)
{
    assert(g->names);
    struct label_reader l = {.g = g, .visit = visit, .arg = arg};
    l.labels = arena_take(g->arena, g->n_tasks, sizeof *l.labels);
    l.y = arena_take(g->arena, g->n_tasks, sizeof *l.y);
    l.present = arena_take(g->arena, g->n_tasks, sizeof *l.present);
    if (!l.labels || !l.y || !l.present) return guess_no_memory(err);
    enum status st = read_rows(&l, most_rows, err);
    for (size_t k = 0; k < g->n_tasks; k++) {
        expr_destroy(l.labels[k].e);
        expr_destroy(l.present[k].e);
    }
    expr_destroy(l.where.e);
    expr_scratch_destroy(l.scratch);
    return st;
}
