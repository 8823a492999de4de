#include "cli/compare/compare_summary.h"

#include <assert.h>
#include <math.h>
#include <string.h>

enum { MAX_TASKS = 256, MAX_METRICS = 256 };

enum metric_better metric_better(const char *metric)
{
    static const char *const lower[] = {"mse", "loss", "unreachable", "unreachable.seen", "unknown_users"};
    const size_t entry = metric_find(metric);
    if (entry != SIZE_MAX) return metric_entries[entry]->better;
    for (size_t i = 0; i < sizeof lower / sizeof *lower; i++)
        if (!strcmp(metric, lower[i])) return BETTER_LOWER;
    return BETTER_HIGHER;
}

double compare_merit(const char *metric, double value)
{
    const enum metric_better better = metric_better(metric);
    if (better == BETTER_LOWER) return -value;
    return better == BETTER_NEAR_ONE ? -fabs(value - 1) : value;
}

/* ---- names ---- */

/* Counts (rows, violations) are whole numbers and no metrics. */
static bool is_metric(const json_t *value)
{
    return json_is_real(value);
}

static bool add_metric(struct arena *a, struct task_metrics *t, const char *name)
{
    for (size_t i = 0; i < t->n; i++)
        if (!strcmp(t->metrics[i], name)) return true;
    if (t->n == MAX_METRICS) return true;
    return (t->metrics[t->n] = arena_strdup(a, name)) && ++t->n;
}

static struct task_metrics *find_task(struct arena *a, struct task_metrics *tasks,
                                      size_t *n, const char *name)
{
    for (size_t i = 0; i < *n; i++)
        if (!strcmp(tasks[i].task, name)) return &tasks[i];
    if (*n == MAX_TASKS) return NULL;
    struct task_metrics *t = &tasks[*n];
    t->task = arena_strdup(a, name);
    t->metrics = arena_take(a, MAX_METRICS, sizeof *t->metrics);
    if (!t->task || !t->metrics) return NULL;
    ++*n;
    return t;
}

enum status compare_tasks(const struct compare *c, enum compare_on on,
                          struct task_metrics **tasks, size_t *n, struct error *err)
{
    *n = 0;
    *tasks = arena_take(c->arena, MAX_TASKS, sizeof **tasks);
    if (!*tasks) return mem_error(err, "tasks", MAX_TASKS);
    for (size_t i = 0; i < c->n_runs; i++) {
        const char *task, *metric;
        json_t *metrics, *value;
        json_object_foreach(c->runs[i].metrics[on], task, metrics)
        {
            struct task_metrics *t = find_task(c->arena, *tasks, n, task);
            if (!t) return mem_error(err, "tasks", MAX_METRICS);
            json_object_foreach(
                metrics, metric,
                value) if (is_metric(value) &&
                           !add_metric(c->arena, t,
                                       metric)) return mem_error(err, "metrics",
                                                                 MAX_METRICS);
        }
    }
    return ST_OK;
}

/* Only a retrieval task has a recall and no AUC. */
const char *compare_main_metric(const struct compare *c, const struct task_metrics *t)
{
    static const char *const preferred[] = {"auc", "logloss", "rmse", "recall@"};
    assert(t->n > 0);
    for (size_t k = 0; c->args->metric && k < t->n; k++)
        if (!strcmp(t->metrics[k], c->args->metric)) return t->metrics[k];
    for (size_t p = 0; p < sizeof preferred / sizeof *preferred; p++)
        for (size_t k = 0; k < t->n; k++)
            if (!strncmp(t->metrics[k], preferred[p], strlen(preferred[p]))) return t->metrics[k];
    return t->metrics[0];
}

/* ---- values ---- */

void compare_values(const struct compare *c, enum compare_on on, const char *task,
                    const char *metric, double *x)
{
    for (size_t i = 0; i < c->n_runs; i++) {
        const json_t *of_task = json_object_get(c->runs[i].metrics[on], task);
        const json_t *value = json_object_get(of_task, metric);
        x[i] = json_is_number(value) ? json_number_value(value) : NAN;
    }
}

static void mark_best(const struct compare *c, const char *metric,
                      struct cell_metric *out)
{
    double best = -INFINITY;
    for (size_t i = 0; i < c->n_cells; i++)
        best = fmax(best, compare_merit(metric, out[i].sample.mean));
    for (size_t i = 0; i < c->n_cells; i++)
        out[i].best = c->n_cells > 1 && out[i].sample.n &&
                      compare_merit(metric, out[i].sample.mean) == best;
}

enum status compare_metric(const struct compare *c, enum compare_on on, const char *task,
                           const char *metric, struct cell_metric *out, struct error *err)
{
    double *x = mem_array(c->n_runs, sizeof *x);
    if (!x) return mem_error(err, "metrics", c->n_runs * sizeof *x);
    compare_values(c, on, task, metric, x);
    for (size_t i = 0; i < c->n_cells; i++) {
        const double *own = x + i * c->n_seeds;
        out[i] =
            (struct cell_metric){sample_of(own, c->n_seeds), {0, NAN, NAN, NAN}, false};
        if (i != c->baseline)
            out[i].paired = paired_test(own, x + c->baseline * c->n_seeds, c->n_seeds);
    }
    mark_best(c, metric, out);
    mem_free(x);
    return ST_OK;
}

static struct seed_stats of_finished(const struct compare *c, size_t cell, double (*value)(const struct compare_run *))
{
    double x[COMPARE_MAX_SEEDS];
    size_t n = 0;
    for (size_t i = cell * c->n_seeds;
         i < (cell + 1) * c->n_seeds && n < COMPARE_MAX_SEEDS; i++)
        if (c->runs[i].state == RUN_DONE) x[n++] = value(&c->runs[i]);
    return sample_of(x, n);
}

static double train_s(const struct compare_run *r)
{
    return r->train_s;
}

static double whole_s(const struct compare_run *r)
{
    return r->whole_s;
}

static double rows(const struct compare_run *r)
{
    return (double)r->rows;
}

struct seed_stats compare_train_s(const struct compare *c, size_t cell)
{
    return of_finished(c, cell, train_s);
}

struct seed_stats compare_whole_s(const struct compare *c, size_t cell)
{
    return of_finished(c, cell, whole_s);
}

struct seed_stats compare_rows(const struct compare *c, size_t cell)
{
    return of_finished(c, cell, rows);
}

const char *compare_number(double x, char *out, size_t size)
{
    out[0] = '\0';
    if (isnan(x)) return out;
    snprintf(out, size, fabs(x) < 1000 ? "%.5f" : "%.6g", x);
    return out;
}
