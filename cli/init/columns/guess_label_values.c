/* Evaluates the label expressions on raw rows, so that later stages can relate columns to
 * labels without preparing the data. */
#include <math.h>

#include "cli/init/times/times.h"
#include "common/base/os/control_group.h"

struct label_reader {
    const struct guess *g;
    /* The expressions to evaluate on each row, in this order: each task's label, each task's condition for having a
     * label, and the condition for being a training row. */
    struct row_expressions y;
    row_take_fn *take;
    void *arg;
};

static enum status put_row(void *arg, const struct raw_row *row, struct row_block *b, UNUSED struct error *err)
{
    const struct label_reader *l = arg;
    const size_t n_tasks = l->g->n_tasks;
    double *y = l->y.of_reader[b->reader];
    if (!(fabs(y[2 * n_tasks]) > 0)) return ST_OK;
    for (size_t k = 0; k < n_tasks; k++)
        if (!(fabs(y[n_tasks + k]) > 0)) y[k] = (double)NAN;
    row_put_fields(b, row, l->g->n_columns);
    row_put(b, l->g->n_columns, y, n_tasks * sizeof *y);
    return ST_OK;
}

static bool take_block(void *arg, size_t consumer, const struct row_block *b)
{
    const struct label_reader *l = arg;
    return l->take(l->arg, consumer, b);
}

enum status guess_label_values(struct guess *g, uint64_t most_rows, size_t n, row_take_fn *take, void *arg,
                               struct error *err)
{
    const size_t n_texts = 2 * g->n_tasks + 1;
    const char **texts = arena_take(g->arena, n_texts, sizeof *texts);
    if (!texts) return guess_no_memory(err);
    for (size_t k = 0; k < g->n_tasks; k++) {
        texts[k] = g->tasks[k].label;
        texts[g->n_tasks + k] = g->tasks[k].present;
    }
    texts[n_texts - 1] = g->data.train.where.text;
    struct label_reader l = {g, {texts, .n = n_texts}, take, arg};
    struct row_sample sample = {
        most_rows,           g->names,
        g->n_columns,        .arg = &l,
        .counts = g->counts, .consumers = {n, g->n_columns + 1, usable_cores(), put_row, take_block}};
    return times_sample(g, &g->data, &sample, &l.y, err);
}
