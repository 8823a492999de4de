#include "cli/init/tune/constant_loss.h"

#include <math.h>

#include "cli/init/guess_impl.h"
#include "cli/init/times/times.h"
#include "common/math/fmath.h"

double constant_loss(const struct guess_task *t)
{
    double mean = t->sum / (double)t->labelled;
    if (t->loss != LOSS_BCE) return sqrt(t->squares / (double)t->labelled - mean * mean);
    return -mean * fmath_log(mean) - (1 - mean) * fmath_log(1 - mean);
}

struct label_sums {
    struct guess_task *tasks;
    size_t n_tasks;
    /* Of the current row: the condition, then each task's label and whether it is present. */
    double *values;
};

static enum status add_row(void *arg, UNUSED const struct raw_row *row,
                           UNUSED struct error *err)
{
    const struct label_sums *s = arg;
    if (!(fabs(s->values[0]) > 0)) return ST_OK;
    for (size_t k = 0; k < s->n_tasks; k++) {
        const double label = s->values[2 * k + 1];
        if (!isfinite(label) || !(fabs(s->values[2 * k + 2]) > 0)) continue;
        s->tasks[k].labelled++;
        s->tasks[k].sum += label;
        s->tasks[k].squares += label * label;
    }
    return ST_OK;
}

enum status constant_loss_where(struct guess *g, const char *where, double *out,
                                struct error *err)
{
    const size_t n = 2 * g->n_tasks + 1;
    struct label_sums s = {.n_tasks = g->n_tasks};
    const char **texts;
    if (!ARENA_ARRAY(g->arena, texts, n) || !ARENA_ARRAY(g->arena, s.values, n) ||
        !ARENA_ARRAY(g->arena, s.tasks, s.n_tasks))
        return guess_no_memory(err);
    texts[0] = where;
    for (size_t k = 0; k < s.n_tasks; k++) {
        s.tasks[k] = (struct guess_task){.loss = g->tasks[k].loss};
        texts[2 * k + 1] = g->tasks[k].label;
        texts[2 * k + 2] = g->tasks[k].present;
    }
    struct row_sample rows = {ROW_SAMPLE_ALL, .visit = add_row, .arg = &s};
    TRY(times_sample(g, &g->data, &rows,
                     &(struct row_expressions){texts, s.values, .n = n}, err));
    *out = 0;
    for (size_t k = 0; k < s.n_tasks; k++) {
        const double ratio = constant_loss(&s.tasks[k]) / constant_loss(&g->tasks[k]);
        /* No model could beat the constant where a label has only one value. */
        *out += (isfinite(ratio) && ratio > 0 ? ratio : 1) / (double)s.n_tasks;
    }
    return ST_OK;
}

double constant_loss_error(const struct guess *g, double rows)
{
    double variance = 0;
    for (const struct guess_task *t = g->tasks; t < g->tasks + g->n_tasks; t++) {
        const double p = t->sum / (double)t->labelled;
        /* For an RMSE, 1 is the spread of labels with somewhat heavy tails. */
        const double spread =
            t->loss == LOSS_BCE
                ? fmath_log(p / (1 - p)) * sqrt(p * (1 - p)) / constant_loss(t)
                : 1;
        variance += spread * spread * (double)g->rows_seen / (rows * (double)t->labelled);
    }
    return sqrt(variance) / (double)g->n_tasks;
}
