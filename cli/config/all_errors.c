#include "cli/config/all_errors.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/cli.h"
#include "common/base/text/nearest.h"
#include "common/base/text/number.h"
#include "common/config/config.h"
#include "common/config/load/open_keys.h"
#include "common/config/problems.h"
#include "common/config/unquoted_date.h"
#include "data/feature/expr/expr.h"
#include "data/feature/ranking/ranking.h"
#include "data/raw/raw.h"
#include "data/raw/schema_check.h"

struct error_search {
    const struct settings *s;
    struct problems problems;
    struct raw_columns columns; /* the columns of data.train; none if they are unknown */
    size_t n_absent;            /* columns that the configuration names and the data lack */
    bool follows[PROBLEMS_MAX]; /* the error is a mere consequence of a misspelt name, and is not shown */
    bool has_bad_filter;        /* data.train.where has an error */
    bool needs_files;
    struct error why;
};

/* The length of "FILE:LINE:COLUMN:" at the start of a message, or 0. */
static size_t place_length(const char *text)
{
    const char *end = strstr(text, ": ");
    return end && end > text && strchr("0123456789", end[-1]) ? (size_t)(end - text) + 1 : 0;
}

/* Whether a listed error has this text, or its FILE:LINE:COLUMN. Two checks may report one mistake in different
 * words. */
static bool is_listed(const struct problems *p, const char *text)
{
    for (const struct error *e = p->errors; e < p->errors + p->n; e++) {
        size_t n = place_length(e->text);
        if (memmem(text, strlen(text), e->text, n ? n : strlen(e->text))) return true;
    }
    return false;
}

static bool is_spoilt(const struct error_search *x, const char *section, const char *name, const char *key)
{
    char path[PROBLEMS_PATH];
    snprintf(path, sizeof path, "%s.%.100s%s%s", section, name, *key ? "." : "", key);
    return problems_touch(&x->problems, path);
}

/* ---- files ---- */

static bool can_read(const struct error_search *x, const char *key, const struct source_cfg *source)
{
    const struct option_group *format = option_data.shared;
    for (size_t i = 0; i < format->n; i++)
        if (is_spoilt(x, "data", format->options[i].key, "")) return false;
    return !is_spoilt(x, "data", key, "") && !is_spoilt(x, "data", "slot", "") &&
           !problems_touch(&x->problems, "check_sources") && !is_spoilt(x, "data", "counters", "") &&
           !is_spoilt(x, "data", "cache", "") && schema_can_read_header(x->s, source);
}

static enum status check_files(struct error_search *x, const char *key, const struct source_cfg *source)
{
    const char **files = NULL;
    size_t n;
    if (!x->needs_files || x->s->follow.enabled || !can_read(x, key, source)) return ST_OK;
    enum status st = raw_expand(source, &files, &n, &x->why);
    mem_free(files);
    return st == ST_NOINPUT ? problems_note(&x->problems, ST_USAGE, NULL, &x->why) : ST_OK;
}

/* ---- columns and expressions ---- */

/* Adds x->why, an error about a column that the data lack, to the list of errors. Only the first such error lists
 * the file's columns. If one cause makes all columns seem absent, such as a wrong delimiter, only the first is
 * added. */
static enum status note_absent(struct error_search *x)
{
    if (x->n_absent++ == 0)
        raw_columns_tell(x->columns.found, x->columns.cause, &x->why);
    else if (*x->columns.cause)
        return ST_OK;
    return problems_note(&x->problems, ST_USAGE, NULL, &x->why);
}

/* Marks errors that are mere consequences of `name`, a misspelt feature or task. If other keys refer to it by the
 * right spelling, loading has refused them with `cause`, and correcting `name` mends them too. */
static void excuse_references(struct error_search *x, enum error_cause cause, const char *name)
{
    const char *meant = nearest_word(name, x->columns.names, x->columns.n);
    if (!meant || !strcmp(meant, name)) return;
    for (size_t i = 0; i < x->problems.n; i++) x->follows[i] |= error_is(&x->problems.errors[i], cause, meant);
}

static enum status check_column(struct error_search *x, const struct feature_cfg *f, const char *name)
{
    const struct raw_columns *c = &x->columns;
    const char *column = f->column ? f->column : name;
    if (!c->n || names_is_pattern(column) || names_is_range(column)) return ST_OK;
    for (size_t i = 0; i < c->n; i++)
        if (!strcmp(c->names[i], column)) return ST_OK;
    config_fail(&x->why, f->at, "feature %s: column \"%s\" is not in the data", name, column);
    error_because(&x->why, ST_USAGE, CAUSE_ABSENT_COLUMN, column);
    const char *near = nearest_word(column, c->names, c->n);
    if (near) error_hint(&x->why, ST_USAGE, "did you mean \"%s\"?", near);
    if (!f->column) excuse_references(x, CAUSE_UNKNOWN_FEATURE, name);
    return note_absent(x);
}

static enum status parse_only(const struct text_cfg *text, const struct raw_columns *columns, struct error *err)
{
    struct expr *e;
    TRY(expr_parse(text, columns->names, columns->n, &e, err));
    expr_destroy(e);
    return ST_OK;
}

/* Whether loading has already refused the expression because it has an unquoted date. */
static bool is_refused(const struct text_cfg *text)
{
    return unquoted_date_refuse(text->text, text->at, NULL) != ST_OK;
}

static enum status check_syntax(struct error_search *x, const struct text_cfg *text)
{
    if (is_refused(text)) return ST_OK;
    return problems_note(&x->problems, schema_check_syntax(text, &x->why), NULL, &x->why);
}

static enum status check_expression(struct error_search *x, const struct text_cfg *text)
{
    if (!text->text || !x->columns.n) return check_syntax(x, text);
    enum status st = parse_only(text, &x->columns, &x->why);
    if (st != ST_USAGE) return st;
    if (is_refused(text)) return ST_OK;
    if (parse_only(text, &(struct raw_columns){0}, NULL) == ST_OK) return note_absent(x);
    return problems_note(&x->problems, st, NULL, &x->why);
}

static enum status check_feature(struct error_search *x, const struct feature_cfg *f)
{
    static const char *const sources[] = {"column", "expr", "cross", "except"};
    if (f->expr.text) return check_expression(x, &f->expr);
    if (!f->names.n || f->cross.n || f->except.n || f->is_item_bias) return ST_OK;
    for (size_t i = 0; i < sizeof sources / sizeof *sources; i++)
        if (is_spoilt(x, "features", f->names.v[0], sources[i])) return ST_OK;
    for (size_t k = 0; k < f->names.n; k++) TRY(check_column(x, f, f->names.v[k]));
    return ST_OK;
}

static enum status check_task(struct error_search *x, const struct task_cfg *t)
{
    /* If `label` or `retrieve` is misspelt, the label wrongly defaults to the task's name. */
    if (!is_spoilt(x, "tasks", t->name, "label") && !is_spoilt(x, "tasks", t->name, "retrieve"))
        TRY(check_expression(x, &t->label));
    if (t->label.text && !strcmp(t->label.text, t->name)) excuse_references(x, CAUSE_UNKNOWN_TASK, t->name);
    TRY(check_expression(x, &t->present));
    TRY(check_expression(x, &t->row_weight));
    return check_expression(x, &t->duration);
}

static enum status check_filters(struct error_search *x)
{
    const struct data_cfg *d = &x->s->data;
    const struct text_cfg *texts[] = {&d->valid.by, &d->group, &d->user, &d->time, NULL};
    size_t before = x->problems.n;
    TRY(check_expression(x, &d->train.where));
    x->has_bad_filter = x->problems.n > before;
    for (size_t i = 0; texts[i]; i++) TRY(check_expression(x, texts[i]));
    double share;
    bool percent;
    if (d->holdout.text && !number_share(d->holdout.text, &share, &percent)) TRY(check_expression(x, &d->holdout));
    /* Checks the test filter against the training files' columns only if it reads those files. Other files may have
     * other columns, so only its syntax is checked then. */
    bool has_own_files = !d->eval.files.n || !d->train.files.n || strcmp(d->eval.files.v[0], d->train.files.v[0]) != 0;
    TRY((has_own_files ? check_syntax : check_expression)(x, &d->eval.where));
    TRY((d->valid.source.files.n ? check_syntax : check_expression)(x, &d->valid.where));
    for (size_t j = 0; j < d->n_joins; j++) TRY(check_syntax(x, &d->joins[j].source.where));
    return ST_OK;
}

static enum status check_counter(struct error_search *x, const struct counter_cfg *c)
{
    const struct text_cfg *texts[] = {&c->where, &c->sum, &c->mean, &c->value, &c->once_per, NULL};
    for (size_t i = 0; i < x->columns.n; i++)
        if (x->columns.owner[i] != COLUMN_OF_COUNTER && !strcmp(x->columns.names[i], c->name))
            return ST_OK; /* the files supply this column, so the counter is not computed */
    for (size_t i = 0; texts[i]; i++) TRY(check_expression(x, texts[i]));
    for (size_t i = 0; i < c->of.n; i++)
        TRY(check_expression(x, &(struct text_cfg){c->of.v[i], c->of.at, c->where.values}));
    return ST_OK;
}

static enum status check_scores(struct error_search *x)
{
    struct ranking *ranking = NULL;
    if (!x->s->ranking.scores.n || problems_touch(&x->problems, "check_ranking") ||
        problems_touch(&x->problems, "check_funnel") || !x->columns.n || *x->columns.cause)
        return ST_OK;
    enum status st = ranking_create(x->s, x->columns.names, x->columns.n, &ranking, &x->why);
    if (st == ST_OK) ranking_destroy(ranking);
    return problems_note(&x->problems, st, NULL, &x->why);
}

static enum status check_against_data(struct error_search *x)
{
    const struct settings *s = x->s;
    const struct data_cfg *d = &s->data;
    TRY(check_files(x, "train", &d->train));
    TRY(check_files(x, "valid", &d->valid.source));
    if (!open_keys_share(s)) TRY(check_files(x, "eval", &d->eval));
    /* Reads the column names of data.train, to check the configuration against them. This is skipped for a sparse
     * format, which has no header that lists all names. It is skipped for a followed job too, whose first file may
     * be a broken one that the job has set aside. */
    if (!s->follow.enabled && can_read(x, "train", &d->train) && !source_is_sparse(d->train.format) &&
        raw_columns_read(d, &d->train, &x->columns, &x->why) != ST_OK)
        x->columns = (struct raw_columns){0};
    for (size_t k = 0; k < s->n_tasks; k++) TRY(check_task(x, &s->tasks[k]));
    for (size_t i = 0; i < s->n_features; i++) TRY(check_feature(x, &s->features[i]));
    for (size_t i = 0; d->counters && i < d->n_counters; i++) TRY(check_counter(x, &d->counters[i]));
    TRY(check_scores(x));
    return check_filters(x);
}

/* ---- telling ---- */

static int by_place(const void *a, const void *b)
{
    return strverscmp(((const struct error *)a)->text, ((const struct error *)b)->text);
}

/* Whether the error may only repeat a mistake in data.train.where. The filters that data.holdout generates begin
 * with that condition in parentheses (holdout_split()), and so fail in the same way. */
static bool may_repeat_filter(const struct error_search *x, const struct error *err)
{
    return x->has_bad_filter && err->cause == CAUSE_BAD_EXPRESSION && err->subject[0] == '(';
}

static void tell(struct error_search *x, struct error *err)
{
    struct problems *p = &x->problems;
    if (may_repeat_filter(x, err)) *err = p->errors[0];
    bool is_known = is_listed(p, err->text);
    /* If checking the whole configuration has found just one error, and that is `err` itself, there is nothing more
     * to print. An `err` without a line number cannot be compared, and is assumed to be that one error. */
    if (p->n == 1 && (is_known || !place_length(err->text))) return;
    for (size_t i = p->n; i-- > 0;)
        if (x->follows[i] && p->n > 1) p->errors[i] = p->errors[--p->n];
    qsort(p->errors, p->n, sizeof *p->errors, by_place);
    if (is_known) *err = p->errors[--p->n];
    for (size_t i = 0; i < p->n; i++) cli_finish(ST_USAGE, &p->errors[i]);
}

void all_errors_tell(const struct common_args *args, bool needs_files, enum status st, struct error *err)
{
    struct stat file;
    struct settings *s = NULL;
    if ((st != ST_USAGE && st != ST_NOINPUT) || !args->config) return;
    /* A configuration from a pipe cannot be read a second time. */
    if (stat(args->config, &file) != 0 || !S_ISREG(file.st_mode)) return;
    struct error_search *x = mem_zeroed(1, sizeof *x);
    if (!x) return;
    st = settings_load_with_problems(args->config, args->sets, args->n_sets, &x->problems, &s, &x->why);
    x->s = s;
    x->needs_files = needs_files;
    if (st == ST_OK && check_against_data(x) == ST_OK) tell(x, err);
    raw_columns_close(&x->columns);
    settings_destroy(s);
    mem_free(x);
}
