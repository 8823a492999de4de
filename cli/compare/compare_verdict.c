#include "cli/compare/compare_verdict.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/containers/buffer.h"

enum {
    MOST_NAMED = 4,  /* the most names that a sentence lists; the table has all */
    ENOUGH_SEEDS = 5 /* with fewer seeds, a t test misses even large differences */
};
static const double significance_level = 0.05;

/* ---- judging ---- */

/* Whether two cells have exactly equal metrics. Training is deterministic, so one model under two names agrees in
 * every digit. */
static bool have_same_results(const struct compare *c, enum compare_on on, size_t a, size_t b)
{
    for (size_t k = 0; k < c->n_seeds; k++)
        if (!json_equal(c->runs[a * c->n_seeds + k].metrics[on], c->runs[b * c->n_seeds + k].metrics[on])) return false;
    return true;
}

/* Sets model[i] to the first cell with the results of cell i, and returns the number of different models. Cells that
 * successive halving has dropped count too, because they could have won. */
static size_t find_models(const struct compare *c, enum compare_on on, size_t *model)
{
    size_t n = 0;
    for (size_t i = 0; i < c->n_cells; i++) {
        model[i] = 0;
        while (model[i] < i && !have_same_results(c, on, model[i], i)) model[i]++;
        n += model[i] == i;
    }
    return n;
}

static enum status judge_task(const struct compare *c, enum compare_on on, const size_t *model, size_t n_tests,
                              struct task_verdict *t, struct error *err)
{
    double *x = arena_take(c->arena, c->n_runs, sizeof *x);
    t->cells = arena_take(c->arena, c->n_cells, sizeof *t->cells);
    t->worse = arena_take(c->arena, c->n_cells, sizeof *t->worse);
    if (!x || !t->cells || !t->worse) return mem_error(err, "verdict", c->n_runs);
    TRY(compare_metric(c, on, t->task, t->metric, t->cells, err));
    compare_values(c, on, t->task, t->metric, x);
    for (size_t i = 0; i < c->n_runs; i++) x[i] = compare_merit(t->metric, x[i]);
    while (t->best + 1 < c->n_cells && !t->cells[t->best].best) t->best++;
    for (size_t i = 0; i < c->n_cells; i++) {
        struct paired test = paired_test(x + i * c->n_seeds, x + t->best * c->n_seeds, c->n_seeds);
        /* The test uses only the seeds that both cells have finished. After failed runs, a cell with a worse overall
         * mean may lead on those seeds, so the sign of the difference is checked too. */
        t->worse[i] = test.diff < 0 && test.p * (double)n_tests < significance_level;
        if (i == t->best || model[i] != i || !t->cells[i].sample.n) continue;
        t->n_rivals++;
        t->n_worse += t->worse[i];
    }
    assert(!t->worse[t->best]);
    return ST_OK;
}

/* Whether some run was measured on another number of rows than the best cell's. A random split has other rows for
 * each seed, so only runs of one seed are compared. */
static bool rows_differ(const struct compare *c, enum compare_on on, const struct task_verdict *t)
{
    for (size_t i = 0; i < c->n_runs; i++) {
        const json_t *own = c->runs[i].metrics[on];
        const json_t *best = c->runs[t->best * c->n_seeds + i % c->n_seeds].metrics[on];
        own = json_object_get(json_object_get(own, t->task), "rows");
        best = json_object_get(json_object_get(best, t->task), "rows");
        if (own && best && !json_equal(own, best)) return true;
    }
    return false;
}

/* Returns the sum over the tasks of the relative gap between the cell's mean and the best mean. A task that the cell
 * lacks adds 1. */
static double shortfall(const struct compare_verdict *v, size_t cell)
{
    double sum = 0;
    for (const struct task_verdict *t = v->tasks; t < v->tasks + v->n_tasks; t++) {
        const double best = t->cells[t->best].sample.mean, own = t->cells[cell].sample.mean;
        const double gap = compare_merit(t->metric, best) - compare_merit(t->metric, own);
        if (isnan(own))
            sum += 1;
        else if (gap > 0)
            sum += gap / fmax(fabs(best), fabs(own));
    }
    return sum;
}

/* Returns a run of the best cell. It takes the first seed, since choosing the best seed would overfit the test rows. */
static const struct compare_run *choose_winner(const struct compare *c, const struct compare_verdict *v)
{
    const struct compare_run *winner = NULL;
    for (const struct compare_run *r = c->runs; r < c->runs + c->n_runs; r++)
        if (r->state == RUN_DONE && (!winner || shortfall(v, r->cell) < shortfall(v, winner->cell))) winner = r;
    return winner;
}

enum status compare_judge(const struct compare *c, enum compare_on on, struct compare_verdict *out, struct error *err)
{
    struct task_metrics *tasks;
    size_t n;
    assert(c->n_cells > 0 && c->n_runs == c->n_cells * c->n_seeds);
    TRY(compare_tasks(c, on, &tasks, &n, err));
    *out = (struct compare_verdict){.tasks = arena_take(c->arena, n + 1, sizeof *out->tasks),
                                    .model = arena_take(c->arena, c->n_cells, sizeof *out->model)};
    if (!out->tasks || !out->model) return mem_error(err, "verdict", c->n_cells);
    for (size_t t = 0; t < n; t++)
        if (tasks[t].n)
            out->tasks[out->n_tasks++] =
                (struct task_verdict){.task = tasks[t].task, .metric = compare_main_metric(c, &tasks[t])};
    size_t n_models = find_models(c, on, out->model);
    size_t n_tests = out->n_tasks * n_models * (n_models - 1) / 2;
    for (size_t t = 0; t < out->n_tasks; t++) {
        TRY(judge_task(c, on, out->model, n_tests, &out->tasks[t], err));
        out->rows_differ |= rows_differ(c, on, &out->tasks[t]);
    }
    out->winner = compare_has_ended(c) ? choose_winner(c, out) : NULL;
    return ST_OK;
}

/* ---- sentences ---- */

struct wording {
    const struct compare *c;
    const struct compare_verdict *v;
    struct buffer text; /* each sentence begins with a space */
};

struct name_list {
    const char *first[MOST_NAMED];
    size_t n;
};

static void add_name(struct name_list *list, const char *name)
{
    if (list->n < MOST_NAMED) list->first[list->n] = name;
    list->n++;
}

/* Appends the names as "a, b and c", or "a, b, c and 5 more". */
static void put_names(struct wording *w, const char *before, const struct name_list *list, const char *after)
{
    size_t named = list->n > MOST_NAMED ? MOST_NAMED - 1 : list->n;
    for (size_t i = 0; i < named; i++) {
        const char *between = i + 1 == list->n ? " and " : ", ";
        buffer_printf(&w->text, "%s%s", i ? between : before, list->first[i]);
    }
    if (named < list->n) buffer_printf(&w->text, " and %zu more", list->n - named);
    if (named) buffer_puts(&w->text, after);
}

/* Returns the cell's name in quotes, because a label such as `all` or `8` would read as a word of the sentence. */
static const char *name_of(struct wording *w, size_t cell)
{
    const char *name = arena_printf(w->c->arena, "'%s'", w->c->cells[cell].label);
    w->text.failed |= !name;
    return name ? name : "";
}

static void say_same_models(struct wording *w)
{
    for (size_t i = 0; i < w->c->n_cells; i++) {
        struct name_list same = {0};
        for (size_t j = i; j < w->c->n_cells; j++)
            if (w->v->model[j] == i) add_name(&same, name_of(w, j));
        if (same.n > 1) put_names(w, " ", &same, " agree in every metric, so they count as the same model.");
    }
}

static void say_winners(struct wording *w)
{
    const struct task_verdict *tasks = w->v->tasks;
    for (size_t i = 0; i < w->c->n_cells; i++) {
        struct name_list won = {0};
        for (const struct task_verdict *t = tasks; t < tasks + w->v->n_tasks; t++)
            if (t->best == i && t->n_rivals && t->n_worse == t->n_rivals) add_name(&won, t->task);
        if (won.n) buffer_printf(&w->text, " %s is clearly best", name_of(w, i));
        put_names(w, " on ", &won, ".");
    }
}

static void say_losers(struct wording *w)
{
    struct name_list losers = {0};
    for (size_t i = 0; i < w->c->n_cells; i++) {
        size_t lost = 0;
        for (size_t t = 0; t < w->v->n_tasks; t++) lost += w->v->tasks[t].worse[i];
        if (lost == w->v->n_tasks) add_name(&losers, name_of(w, i));
    }
    put_names(w, " ", &losers, losers.n > 1 ? " are" : " is");
    if (losers.n) buffer_puts(&w->text, " clearly worse than the best on every task.");
}

static void say_open_tasks(struct wording *w)
{
    struct name_list open = {0};
    for (const struct task_verdict *t = w->v->tasks; t < w->v->tasks + w->v->n_tasks; t++)
        if (t->n_worse < t->n_rivals) add_name(&open, t->task);
    if (!open.n) return;
    if (w->c->n_seeds == 1) {
        buffer_printf(&w->text, " One seed cannot tell a difference from chance; try --seeds %d.", ENOUGH_SEEDS);
        return;
    }
    if (open.n == w->v->n_tasks && open.n > 1)
        buffer_puts(&w->text, " No variant is clearly best on any task.");
    else
        put_names(w, " No variant is clearly best on ", &open, ".");
    say_losers(w);
    if (w->c->n_seeds < ENOUGH_SEEDS)
        buffer_printf(&w->text, " So few seeds miss most differences; try --seeds %d.", ENOUGH_SEEDS);
}

static void say_doubts(struct wording *w)
{
    const struct compare *c = w->c;
    if (w->v->rows_differ)
        buffer_puts(&w->text, " The variants were measured on different rows, "
                              "which may explain their differences.");
    if (c->on[0] == ON_TRAIN && w->text.n)
        buffer_puts(&w->text, " Training rows favour the variant that overfits most.");
    bool some_trained = !compare_count(c, RUN_DONE);
    for (size_t i = 0; i < c->n_runs; i++) some_trained |= c->runs[i].steps > 0;
    if (!some_trained)
        buffer_puts(&w->text,
                    " No variant took a step. A hot start needs new rows for that, or hot_start.relearn: true.");
    size_t missing = c->n_runs - compare_count(c, RUN_DONE) - compare_count(c, RUN_DROPPED);
    if (missing) buffer_printf(&w->text, " The results lack %zu of the %zu runs.", missing, c->n_runs);
}

const char *compare_verdict_text(const struct compare *c, const struct compare_verdict *v)
{
    struct wording w = {c, v, {0}};
    say_same_models(&w);
    if (compare_has_ended(c)) {
        say_winners(&w);
        say_open_tasks(&w);
    } else {
        buffer_puts(&w.text, " The comparison has not finished, so it has no winner.");
    }
    say_doubts(&w);
    const char *text = NULL;
    if (!w.text.failed) text = arena_strdup(c->arena, w.text.n ? w.text.text + 1 : "");
    buffer_close(&w.text);
    return text;
}
