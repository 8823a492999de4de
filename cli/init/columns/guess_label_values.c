/* Evaluates the label expressions on raw rows, so that later stages can relate columns to
 * labels without preparing the data. */
#include <math.h>

#include "cli/init/times/times.h"

struct label_reader {
    size_t n_tasks;
    double *
        y; /* the labels, then whether each is present, then whether the row is a training row */
    guess_labeled_fn *visit;
    void *arg;
};

static enum status visit_row(void *arg, const struct raw_row *row, struct error *err)
{
    struct label_reader *l = arg;
    for (size_t k = 0; k < l->n_tasks; k++)
        if (!(fabs(l->y[l->n_tasks + k]) > 0)) l->y[k] = (double)NAN;
    return fabs(l->y[2 * l->n_tasks]) > 0 ? l->visit(l->arg, row, l->y, err) : ST_OK;
}

enum status guess_label_values(struct guess *g, uint64_t most_rows,
                               guess_labeled_fn *visit, void *arg, struct error *err)
{
    const size_t n = 2 * g->n_tasks + 1;
    struct label_reader l = {g->n_tasks, arena_take(g->arena, n, sizeof *l.y), visit,
                             arg};
    const char **texts = arena_take(g->arena, n, sizeof *texts);
    if (!l.y || !texts) return guess_no_memory(err);
    for (size_t k = 0; k < g->n_tasks; k++) {
        texts[k] = g->tasks[k].label;
        texts[g->n_tasks + k] = g->tasks[k].present;
    }
    texts[n - 1] = g->data.train.where.text;
    struct row_sample sample = {most_rows, g->names, g->n_columns, visit_row, .arg = &l};
    return times_sample(g, &g->data, &sample,
                        &(struct row_expressions){texts, l.y, .n = n}, err);
}
