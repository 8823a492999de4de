#include "cli/compare/compare_overview.h"

#include <assert.h>
#include <math.h>
#include <string.h>
#include <unistd.h>

#include "cli/compare/compare_halving.h"
#include "cli/compare/compare_verdict.h"
#include "common/base/os/terminal.h"
#include "common/base/text/text_table.h"
#include "common/base/text/utf8.h"

/* Prints the text in wrapped lines, which break at a space if they have one. */
static void print_wrapped(const char *head, const char *text, FILE *out)
{
    const size_t indent = strlen(head);
    size_t width = out == stdout ? terminal_text_columns(STDOUT_FILENO) : 0;
    if (width < 2 * indent) width = TERMINAL_TEXT_COLUMNS;
    for (; *text; head = "") {
        size_t n = utf8_fit(text, width - indent);
        const char *space = text[n] ? memrchr(text + 1, ' ', n) : NULL;
        if (space) n = (size_t)(space - text);
        assert(n > 0);
        fprintf(out, "%-*s%.*s\n", (int)indent, head, (int)n, text);
        text += n + (text[n] == ' ');
    }
}

static bool has_results(const struct compare *c, size_t cell)
{
    return compare_train_s(c, cell).n > 0;
}

static bool has_starts(const struct compare *c)
{
    return c->args->from.source != NULL;
}

/* Adds x to the printed table, followed by ±*error, if given, and the mark. A blank mark, or an error that is NaN,
 * still takes its width, so that the digits of a column line up. */
static void add_number(struct text_table *table, const struct task_verdict *t, double x, const double *error, char mark)
{
    const double size = fabs(t->cells[t->best].sample.mean);
    const bool is_extreme = size >= 1e9 || fabs(x) >= 1e9 || (size > 0 && size < 1e-3);
    const int digits = size < 100 ? 4 : 1;
    char number[32] = "", tail[32] = "";
    if (error)
        snprintf(number, sizeof number, is_extreme ? "%.*e" : "%.*f", is_extreme ? 1 : digits,
                 isnan(*error) ? 0 : *error);
    if (error && isnan(*error))
        snprintf(tail, sizeof tail, "%*s", (int)strlen(number) + 2, "");
    else if (error)
        snprintf(tail, sizeof tail, " ±%.20s", number);
    if (isnan(x))
        text_table_cell(table, "%s", "");
    else
        text_table_cell(table, is_extreme ? "%.*e%s %c" : "%.*f%s %c", is_extreme ? 3 : digits, x, tail, mark);
}

static void add_heads(struct text_table *table, const struct compare *c, const struct compare_verdict *v,
                      enum compare_on on)
{
    text_table_row(table);
    text_table_cell(table, "on data.%s", compare_on_names[on]);
    if (has_starts(c)) text_table_cell(table, "rows");
    for (size_t t = 0; t < v->n_tasks; t++) text_table_cell(table, "%s  ", v->tasks[t].task);
    text_table_cell(table, has_starts(c) ? "whole" : "dense");
    text_table_row(table);
    text_table_cell(table, "%s", c->n_keys == 1 ? c->keys[0] : "variant");
    if (has_starts(c)) text_table_cell(table, "learnt");
    for (size_t t = 0; t < v->n_tasks; t++) text_table_cell(table, "%s  ", v->tasks[t].metric);
    text_table_cell(table, has_starts(c) ? "run" : "parameters");
}

static bool shows_errors(const struct compare *c)
{
    return has_starts(c) && c->n_seeds > 1;
}

static void add_source(struct text_table *table, const struct compare *c, const struct compare_verdict *v)
{
    const double no_error = NAN;
    text_table_row(table);
    text_table_cell(table, "unchanged source");
    text_table_cell(table, "0");
    for (const struct task_verdict *t = v->tasks; t < v->tasks + v->n_tasks; t++) {
        const json_t *value = json_object_get(json_object_get(c->source, t->task), t->metric);
        add_number(table, t, json_is_number(value) ? json_number_value(value) : NAN, shows_errors(c) ? &no_error : NULL,
                   ' ');
    }
}

static void add_variant(struct text_table *table, const struct compare *c, const struct compare_verdict *v, size_t i)
{
    text_table_row(table);
    text_table_cell(table, "%s", c->cells[i].label);
    if (has_starts(c)) text_table_cell(table, "%.0f", compare_rows(c, i).mean);
    for (const struct task_verdict *t = v->tasks; t < v->tasks + v->n_tasks; t++) {
        const struct seed_stats *sample = &t->cells[i].sample;
        const double error = sample->sd / sqrt((double)sample->n);
        char mark = t->worse[i] ? '-' : ' ';
        if (t->cells[i].best && t->n_rivals) mark = '*';
        add_number(table, t, sample->mean, shows_errors(c) ? &error : NULL, mark);
    }
    if (has_starts(c))
        text_table_cell(table, "%.1f s", compare_whole_s(c, i).mean);
    else
        text_table_cell(table, "%zu", c->cells[i].params);
}

static void add_deviations(struct text_table *table, const struct compare *c, const struct compare_verdict *v)
{
    text_table_row(table);
    text_table_cell(table, "largest sd");
    for (const struct task_verdict *t = v->tasks; t < v->tasks + v->n_tasks; t++) {
        double largest = NAN;
        for (size_t i = 0; i < c->n_cells; i++) largest = fmax(largest, t->cells[i].sample.sd);
        add_number(table, t, largest, NULL, ' ');
    }
}

static void print_table(const struct compare *c, enum compare_on on, const struct compare_verdict *v, FILE *out)
{
    struct text_table table = {0};
    add_heads(&table, c, v, on);
    if (c->source && on == c->on[0]) add_source(&table, c, v);
    for (size_t i = 0; i < c->n_cells; i++)
        if (has_results(c, i)) add_variant(&table, c, v, i);
    if (c->n_seeds > 1 && !has_starts(c)) add_deviations(&table, c, v);
    text_table_print(&table, out);
    text_table_free(&table);
}

static void print_legend(const struct compare *c, const struct compare_verdict *v, FILE *out)
{
    bool has_marks = false;
    for (size_t t = 0; t < v->n_tasks; t++) has_marks |= v->tasks[t].n_rivals > 0;
    if (has_marks && c->n_seeds == 1) fputs("* best\n", out);
    if (has_marks && c->n_seeds > 1)
        fprintf(out,
                "* best mean of %zu seeds   - clearly worse "
                "(p < 0.05, corrected for all pairs and tasks)\n"
                "The test%s the seeds, and not the choice of the rows.\n",
                c->n_seeds, shows_errors(c) ? " and the standard errors (±) cover" : " covers");
    if (c->args->halving)
        fprintf(out, "Halving stopped %zu of %zu runs early, and trained %.0f%% of all steps.\n",
                compare_count(c, RUN_DROPPED), c->n_runs, 100 * halving_trained(c));
}

enum status compare_overview(const struct compare *c, FILE *out, struct error *err)
{
    if (!compare_count(c, RUN_DONE)) return ST_OK;
    fputc('\n', out);
    struct compare_verdict v = {0};
    for (size_t i = c->n_on; i-- > 0;) {
        TRY(compare_judge(c, c->on[i], &v, err));
        print_table(c, c->on[i], &v, out);
        if (i == 0) print_legend(c, &v, out);
        fputc('\n', out);
    }
    const char *verdict = compare_verdict_text(c, &v);
    if (!verdict) return mem_error(err, "verdict", c->n_cells);
    if (c->args->halving) print_wrapped("best on data.valid: ", c->cells[c->baseline].label, out);
    print_wrapped("verdict  ", verdict, out);
    if (c->n_cells == 1 || !v.winner) return ST_OK;
    const char *best = arena_printf(c->arena, "Over all tasks, '%s' has the best means. `mtps export` takes its model:",
                                    c->cells[v.winner->cell].label);
    if (!best) return mem_error(err, "verdict", c->n_cells);
    print_wrapped(*verdict ? "         " : "verdict  ", best, out);
    fprintf(out, "         %s\n", v.winner->dir);
    return ST_OK;
}
