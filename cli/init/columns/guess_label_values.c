/* Labels of raw rows, as numbers. */
#include <math.h>

#include "cli/init/guess_impl.h"
#include "data/feature/values/values.h"

struct read_expr {
    struct expr *e;
    size_t *inputs; /* columns of the head */
    struct text *texts;
};

struct guess_labels {
    struct guess *g;
    struct read_expr *labels; /* [n_tasks] */
    struct read_expr where;   /* e = NULL: every row */
    double *y;                /* [n_tasks] of the row, NaN: none */
    struct expr_scratch *scratch;
    const char **names; /* [n_columns] */
};

static enum status parse(struct guess_labels *l, const char *text, struct read_expr *out,
                         struct error *err)
{
    struct guess *g = l->g;
    struct text_cfg cfg = {text, {"--label", 1, 1}, &g->data.values};
    TRY(expr_parse(&cfg, l->names, g->n_columns, &out->e, err));
    size_t n = expr_n_columns(out->e);
    out->inputs = arena_take(g->arena, n + 1, sizeof *out->inputs);
    out->texts = arena_take(g->arena, n + 1, sizeof *out->texts);
    if (!out->inputs || !out->texts) return guess_no_memory(err);
    for (size_t i = 0; i < n; i++)
        out->inputs[i] = (size_t)(guess_find(g, expr_column(out->e, i)) - g->columns);
    return ST_OK;
}

static enum status set_up(struct guess_labels *l, struct error *err)
{
    struct guess *g = l->g;
    l->labels = arena_take(g->arena, g->n_tasks, sizeof *l->labels);
    l->y = arena_take(g->arena, g->n_tasks, sizeof *l->y);
    l->names = arena_take(g->arena, g->n_columns, sizeof *l->names);
    if (!l->labels || !l->y || !l->names) return guess_no_memory(err);
    for (size_t i = 0; i < g->n_columns; i++) l->names[i] = g->columns[i].name;
    for (size_t k = 0; k < g->n_tasks; k++)
        TRY(parse(l, g->tasks[k].label, &l->labels[k], err));
    if (g->data.train.where.text) TRY(parse(l, g->data.train.where.text, &l->where, err));
    return expr_scratch_create(&l->scratch, err);
}

enum status guess_labels_open(struct guess *g, struct guess_labels **out,
                              struct error *err)
{
    struct guess_labels *l = arena_take(g->arena, 1, sizeof *l);
    if (!l) return guess_no_memory(err);
    l->g = g;
    enum status st = set_up(l, err);
    if (st != ST_OK) {
        guess_labels_close(l);
        return st;
    }
    *out = l;
    return ST_OK;
}

void guess_labels_close(struct guess_labels *l)
{
    if (!l) return;
    for (size_t k = 0; l->labels && k < l->g->n_tasks; k++) expr_destroy(l->labels[k].e);
    expr_destroy(l->where.e);
    expr_scratch_destroy(l->scratch);
}

const char *const *guess_labels_columns(const struct guess_labels *l)
{
    return l->names;
}

/* A number, or yes and no, as training reads a label. */
static bool label_number(struct text t, struct value *v)
{
    int truth = values_truth(t);
    if (text_number(t, v)) return true;
    *v = (struct value){.kind = VALUE_INT, .i = truth};
    return truth >= 0;
}

/* NaN when there is none, or none that can be read: a bad row in training. */
static double number_of(struct guess_labels *l, struct read_expr *of,
                        const struct raw_row *row)
{
    for (size_t i = 0; i < expr_n_columns(of->e); i++) {
        const struct raw_field *f = &row->fields[of->inputs[i]];
        of->texts[i] = f->n ? f->v[0] : (struct text){NULL, 0};
    }
    struct value v;
    struct error unheeded;
    bool good = expr_eval(of->e, of->texts, l->scratch, &v, &unheeded) == ST_OK;
    double y = (double)NAN;
    if (good && v.kind == VALUE_STRING) good = label_number(v.s, &v);
    return good && value_number(&v, &y) ? y : (double)NAN;
}

bool guess_labels_read(struct guess_labels *l, const struct raw_row *row,
                       const double **y)
{
    *y = l->y;
    if (l->where.e) {
        double holds = number_of(l, &l->where, row);
        if (isnan(holds) || holds == 0) return false;
    }
    for (size_t k = 0; k < l->g->n_tasks; k++) l->y[k] = number_of(l, &l->labels[k], row);
    return true;
}
