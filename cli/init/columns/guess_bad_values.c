/* Finds the cells that do not fit the kind of their column, in the training and evaluation
 * files. Training skips their rows, so the draft must allow for them and the user is told. */
#include <float.h>
#include <math.h>

#include "cli/init/guess_impl.h"
#include "cli/init/times/times.h"
#include "common/base/log.h"
#include "common/base/text/raw_text.h"
#include "common/base/os/control_group.h"
#include "data/feature/values/currency.h"
#include "data/feature/values/values.h"

enum { MOST_WARNINGS = 10 };

struct checked_column {
    const struct guess_column *c;
    uint64_t n_bad;
    const char *example;
};

struct checker {
    struct guess *g;
    struct checked_column *columns; /* [n] */
    const char **names;             /* [n] */
    size_t n, n_warnings;
    uint64_t n_bad; /* the number of rows with a bad value */
};

static bool is_time(const struct guess_column *c)
{
    return c->kind == GUESS_TIME && c->time != TIME_OTHER;
}

static bool is_checked(const struct guess_column *c)
{
    if (c->read) return guess_is_number(c->profile);
    return c->kind == GUESS_NUMBER || c->kind == GUESS_TIME || (c->kind == GUESS_ID && c->unsure);
}

static bool fits(const struct guess *g, const struct guess_column *c, struct text t)
{
    const struct values_cfg *cfg = &g->data.values;
    struct value number = {.kind = VALUE_INT};
    double seconds;
    if (c->width > 1 && c->profile->most <= 1) {
        struct values_vector v = values_vector(cfg, t, 0, NULL);
        return v.result == VALUES_OK && (v.n == 0 || v.n == c->width);
    }
    enum values_result result = is_time(c) ? values_time(cfg, t, &seconds) : values_number(cfg, t, &number);
    if (result == VALUES_OK) return number.kind == VALUE_INT || fabs(number.f) <= (double)FLT_MAX;
    const bool is_word = result == VALUES_INVALID && !currency_sign_of(t).n;
    if (is_word && !c->read && guess_is_embedded(g, c)) return true; /* a word is an id */
    return result == VALUES_NONE || (c->read && values_truth(t) >= 0);
}

/* Checks the cells of one row. `b` counts the bad rows, and gets the column and the text of each bad cell. */
static enum status check_row(void *arg, const struct raw_row *row, struct row_block *b, UNUSED struct error *err)
{
    const struct checker *k = arg;
    bool bad = false;
    for (size_t i = 0; i < k->n; i++) {
        if (!row->fields[i].n || fits(k->g, k->columns[i].c, row->fields[i].v[0])) continue;
        row_put_size(b, 0, i);
        row_put_text(b, 0, row->fields[i].v[0]);
        bad = true;
    }
    b->n_rows += bad;
    return ST_OK;
}

static bool count_bad(void *arg, UNUSED size_t consumer, const struct row_block *b)
{
    struct checker *k = arg;
    for (const char *at = b->streams->text; at < b->streams->text + b->streams->n;) {
        struct checked_column *column = &k->columns[row_get_size(&at)];
        const struct text t = row_get_text(&at);
        if (!column->n_bad++) column->example = guess_keep(k->g, (struct text){t.s, t.n < 60 ? t.n : 60});
    }
    k->n_bad += b->n_rows;
    return true;
}

static const char *expected(struct guess *g, const struct guess_column *c)
{
    if (c->width > 1) return guess_print(g, "a vector of %zu numbers", c->width);
    return is_time(c) ? "a time" : "a number";
}

static enum status check_source(struct checker *k, const struct source_cfg *source, uint64_t rows, struct error *err)
{
    struct guess *g = k->g;
    struct data_cfg data = g->data;
    data.train = *source;
    struct row_sample sample = {.most_rows = rows,
                                .columns = k->names,
                                .n_columns = k->n,
                                .consumers = {1, 1, usable_cores(), check_row, count_bad},
                                .counts = g->counts,
                                .arg = k};
    k->n_bad = 0;
    TRY(times_sample(g, &data, &sample, NULL, err));
    if (sample.n_rows)
        g->bad_share = fmax(g->bad_share, (double)(k->n_bad + sample.n_bad) / (double)(sample.n_rows + sample.n_bad));
    for (struct checked_column *c = k->columns; c < k->columns + k->n; c++) {
        const struct source_cfg *owner = c->c->join ? &c->c->join->source : source;
        if (c->n_bad && k->n_warnings++ < MOST_WARNINGS)
            log_line(LOG_WARN, "init",
                     "%s: column '%s' is not %s in %llu of %llu inspected rows, for example "
                     "'%s'; %s",
                     owner->files.v[0], c->c->name, expected(g, c->c), (unsigned long long)c->n_bad,
                     (unsigned long long)sample.n_rows, c->example,
                     g->data.values.decimal == DECIMAL_OPEN &&
                             spelling_of_number(raw_text_of(c->example)) == FORM_COMMA_OPEN
                         ? "set data.decimal to point or comma"
                         : "training skips such rows");
        c->n_bad = 0;
    }
    return ST_OK;
}

/* Warns of outliers in labels and numeric columns. They are readable, and the draft limits their effect. */
static void warn_of_outliers(const struct guess *g)
{
    for (size_t k = 0; k < g->n_tasks; k++)
        if (g->tasks[k].present)
            log_line(LOG_WARN, "init",
                     "label '%s' has a few values that do not fit the others, so the task "
                     "uses only rows where %s",
                     g->tasks[k].name, g->tasks[k].present);
    for (size_t i = 0, n = 0; i < g->n_columns && n < MOST_WARNINGS; i++) {
        const struct guess_column *c = &g->columns[i];
        const struct guess_profile *p = c->profile;
        if (c->kind != GUESS_NUMBER || c->width > 1 || !guess_has_outliers(p)) continue;
        log_line(LOG_WARN, "init",
                 "column '%s' has a few extreme values, such as %g, so the draft clips it to "
                 "its usual range, %g to %g",
                 c->name, p->high - p->usual_high > p->usual_low - p->low ? p->high : p->low, p->usual_low,
                 p->usual_high);
        n++;
    }
}

enum status guess_bad_values(struct guess *g, uint64_t rows, struct error *err)
{
    struct checker k = {.g = g};
    k.columns = arena_take(g->arena, g->n_columns, sizeof *k.columns);
    k.names = arena_take(g->arena, g->n_columns, sizeof *k.names);
    if (!k.columns || !k.names) return guess_no_memory(err);
    for (size_t i = 0; i < g->n_columns; i++) {
        if (!is_checked(&g->columns[i])) continue;
        k.names[k.n] = g->columns[i].name;
        k.columns[k.n++].c = &g->columns[i];
    }
    g->bad_share = (double)g->bad_seen / (double)(g->bad_seen + g->rows_seen);
    if (!g->sparse) warn_of_outliers(g);
    if (!k.n) return ST_OK;
    TRY(check_source(&k, &g->data.train, guess_rows(g, rows), err));
    bool own_files = g->data.eval.files.n && !g->data.eval.where.text;
    return own_files ? check_source(&k, &g->data.eval, guess_rows(g, rows), err) : ST_OK;
}
