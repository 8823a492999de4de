#include "data/prepared/read/newest.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "common/base/containers/key_sort.h"
#include "common/base/containers/sets.h"
#include "common/base/cpu_account.h"
#include "common/base/log.h"
#include "common/base/order.h"
#include "common/base/text/raw_text.h"
#include "common/config/check/splits.h"
#include "data/feature/expr/expr_call.h"
#include "data/prepared/read/survey.h"
#include "data/prepared/rows/page_labels.h"

enum { SAMPLED_ROWS = 1 << 18 };
/* The rows of one list, such as a request, may lie on both sides of the time limit that newest() finds. The
 * resulting condition then names that list, to keep it on one side. It names at most so many lists. */
enum { MOST_NAMED_LISTS = 200 };
#define LIST_KEY "abs(hash(%.*s) %% 1000000000000)"
#define TEXT(t) (int)(t).n, (t).s

struct sorted {
    struct row_value *v;
    size_t n;
};

struct resolver {
    struct settings *settings;
    struct dataset_spec spec;
    struct dataset *rows; /* the rows of which newest(TIME, SHARE) selects the newest SHARE */
    const struct text_cfg *where;
    /* The expression whose values are in `times`, or NULL before they are collected. They are reused, because the
     * conditions for training and test rows need the same times. */
    const char *time;
    struct sorted times;
    struct arena arena;
};

/* ---- the values of an expression ---- */

struct row_value {
    double value;
    uint64_t labelled; /* bit k: the row has a label for task k; only the first 64 tasks have a bit */
};
enum { MARKED_TASKS = 64 };

struct collection {
    struct text_cfg text;
    /* The sampling rate: the value of one row in so many is collected. With 0, every row's value is, unless it
     * equals that of the previous row. */
    uint64_t one_in;
    struct buffer values; /* an array of struct row_value */
};

struct segment_values {
    uint64_t one_in;
    struct row_expr expr;
    double last;
    struct buffer *out;
};

static uint64_t labelled_tasks(const struct page *p, size_t row)
{
    const struct layout *l = p->layout;
    uint64_t tasks = 0;
    for (size_t k = 0; k < l->weights - l->labels && k < MARKED_TASKS; k++)
        if (!isnan(page_label(p, k, row))) tasks |= UINT64_C(1) << k;
    return tasks;
}

static enum status add_slice(void *arg, const struct page_slice *s, struct error *err)
{
    struct segment_values *v = arg;
    row_expr_begin(&v->expr, s->page);
    for (size_t i = 0; i < s->n; i++) {
        double x;
        if (v->one_in && (s->first_row + s->rows[i]) % v->one_in) continue;
        TRY(row_expr_number(&v->expr, s->rows[i], &x, err));
        if (!isnan(x) && (v->one_in || x != v->last)) {
            const struct row_value row = {x, labelled_tasks(s->page, s->rows[i])};
            buffer_add(v->out, &row, sizeof row);
        }
        v->last = x;
    }
    return ST_OK;
}

static enum status read_segment(void *arg, struct cursor *c, size_t segment, struct buffer *out, struct error *err)
{
    const struct collection *all = arg;
    struct segment_values v = {.one_in = all->one_in, .last = NAN, .out = out};
    enum status st = row_expr_open(&c->d->inputs.layout, &all->text, "newest()", &v.expr, err);
    if (st == ST_OK) st = cursor_walk_segment(c, segment, add_slice, &v, err);
    row_expr_close(&v.expr);
    return st;
}

static enum status add_segment(void *arg, UNUSED size_t segment, struct unpacker *u, UNUSED struct error *err)
{
    struct collection *all = arg;
    const size_t n = u->left;
    if (n) buffer_add(&all->values, unpack(u, n, 1), n);
    return ST_OK;
}

static uint64_t key_of_value(const struct row_value *row)
{
    return order_key_of_double(row->value);
}

KEY_SORT_DEFINE(sort_by_value, struct row_value, key_of_value)

/* Evaluates the expression `text` on one in `one_in` of the rows, or on all for 0, and gives every worker the sorted
 * values of all workers. Collective. `text` is NULL if the caller ran out of memory, which makes all workers fail. */
static enum status collect(struct resolver *r, const char *text, uint64_t one_in, struct sorted *out, struct error *err)
{
    const struct team *team = r->spec.team;
    struct collection c = {{text, r->where->at, r->where->values}, one_in, {0}};
    TRY(team_agree(team, text ? ST_OK : mem_error(err, "newest()", 0), err));
    enum status st = survey_run(r->rows, &(struct survey){NULL, read_segment, add_segment, &c}, err);
    const enum cpu_growth before = cpu_account_mark(one_in ? CPU_CAPPED : CPU_REPEATED);
    if (st == ST_OK) st = team_concatenate(team, &c.values, err);
    out->n = c.values.n / sizeof *out->v;
    out->v = arena_take(&r->arena, out->n + 1, sizeof *out->v);
    if (st == ST_OK && out->v && out->n) {
        memcpy(out->v, c.values.text, c.values.n);
        sort_by_value(out->v, c.values.text, out->n);
    }
    buffer_close(&c.values);
    cpu_account_mark(before);
    TRY(st);
    return team_agree(team, arena_status(&r->arena, "times of rows", err), err);
}

static enum status need_times(struct resolver *r, struct text time, struct error *err)
{
    const char *text = arena_printf(&r->arena, "seconds(%.*s)", TEXT(time));
    TRY(team_agree(r->spec.team, text ? ST_OK : mem_error(err, "newest()", 0), err));
    if (text && r->time && !strcmp(text, r->time)) return ST_OK;
    r->time = text;
    return collect(r, text, 1 + dataset_rows(r->rows) / SAMPLED_ROWS, &r->times, err);
}

/* ---- one call ---- */

/* Finds the time limit that comes nearest to leaving this share of newer rows. Rows with equal times stay together.
 * It is NaN if no limit is near, as in one day's rows that have only a date. */
static double find_limit(struct sorted times, double share)
{
    double limit = NAN, nearest = INFINITY;
    for (size_t i = 1; i < times.n; i++) {
        const double newer = (double)(times.n - i) / (double)times.n;
        bool is_near = newer >= share / 5 && newer <= (1 + share) / 2;
        if (times.v[i].value == times.v[i - 1].value || !is_near || fabs(newer - share) >= nearest) continue;
        nearest = fabs(newer - share);
        limit = times.v[i].value;
    }
    return limit;
}

/* Moves the cutoff of a split by time, *limit, later if nearly all labels of some task are newer than it, as for a
 * label that the log has only had lately. That task would otherwise have hardly any training rows. The new cutoff
 * leaves about half of its labels for training. */
static enum status leave_labels_to_learn(struct resolver *r, struct sorted times, double share, double *limit,
                                         struct error *err)
{
    struct sorted own = {arena_take(&r->arena, times.n, sizeof *own.v), 0};
    TRY(team_agree(r->spec.team, arena_status(&r->arena, "times of rows", err), err));
    for (size_t k = 0; k < r->settings->n_ranking_tasks && k < MARKED_TASKS; k++) {
        size_t n_newer = 0;
        own.n = 0;
        for (size_t i = 0; i < times.n; i++) {
            if (!(times.v[i].labelled >> k & 1)) continue;
            own.v[own.n++] = times.v[i];
            n_newer += times.v[i].value >= *limit;
        }
        if ((double)n_newer <= (1 + share) / 2 * (double)own.n) continue;
        const double middle = find_limit(own, fmax(share, 0.5));
        if (!(middle > *limit)) continue;
        *limit = middle;
        if (r->where != &r->settings->data.train.where && !team_self(r->spec.team))
            log_line(LOG_INFO, "data", "newest() chooses fewer rows, to leave task %s labels to learn from",
                     r->settings->tasks[k].name);
    }
    return ST_OK;
}

/* Finds the lists of rows, such as requests, that the cutoff of a split by time divides, and appends a condition
 * that puts them wholly on the older side. To find them, it sorts one number for each row: twice its list's key,
 * plus 1 if the row is newer than the cutoff. A divided list then shows as an even number followed by the next odd
 * one. */
static enum status keep_lists_whole(struct resolver *r, struct text list, const char *is_newer, struct buffer *out,
                                    struct error *err)
{
    struct sorted sides;
    size_t n = 0, n_newer = 0;
    TRY(collect(r, arena_printf(&r->arena, "2 * " LIST_KEY " + %s", TEXT(list), is_newer), 0, &sides, err));
    for (size_t i = 0; i < sides.n; i++)
        n_newer += fmod(sides.v[i].value, 2) == 1 && (!i || sides.v[i].value != sides.v[i - 1].value);
    for (size_t i = 1; i < sides.n; i++)
        if (sides.v[i].value == sides.v[i - 1].value + 1 && fmod(sides.v[i].value, 2) == 1)
            sides.v[n++].value = sides.v[i - 1].value / 2;
    /* Some lists, such as requests, have rows on both sides of the cutoff, and are normally moved wholly to the
     * older side. They stay split if there are too many to name in the condition, or if the newer side would be left
     * empty. */
    const bool are_torn = n > MOST_NAMED_LISTS || (n && n == n_newer);
    if (are_torn && !team_self(r->spec.team) && r->where == &r->settings->data.eval.where)
        log_line(LOG_WARN, "data",
                 "%zu lists of '%.*s' have both training and test rows, because the split "
                 "goes by time; give the test rows as data.eval to keep them whole",
                 n, TEXT(list));
    if (n == 0 || are_torn) return ST_OK;
    buffer_printf(out, " and coalesce(" LIST_KEY " not in [", TEXT(list));
    for (size_t i = 0; i < n; i++) buffer_printf(out, "%s%.0f", i ? ", " : "", sides.v[i].value);
    buffer_puts(out, "], 1)");
    return ST_OK;
}

static enum status read_share(const struct resolver *r, struct text t, double *out, struct error *err)
{
    struct value v;
    if (t.s && text_number(t, &v) && value_number(&v, out) && *out > 0 && *out < 1) return ST_OK;
    const struct origin at = r->where->at;
    error_set(err, ST_USAGE, "%s:%u: newest(): '%.*s' is not a share between 0 and 1", at.file, (unsigned)at.line,
              TEXT(t));
    return error_hint(err, ST_USAGE, "newest(time, 0.1) chooses the newest tenth");
}

/* Appends a condition that selects a pseudo-random `share` of the rows, as a substitute for newest() when the times
 * cannot split them. It hashes the call's third argument, such as a request's id, or without one the row's first
 * columns. The hash is salted differently for validation and test rows, so that they are independent. */
static void put_by_chance(const struct resolver *r, const struct expr_call *call, double share, struct buffer *out)
{
    enum { MOST_COLUMNS = 8 };
    const struct raw_columns columns = schema_columns(r->spec.schema);
    const struct data_cfg *data = &r->settings->data;
    const struct text list = call->arguments[2];
    buffer_printf(out, "(abs(hash(concat(\"%s\"", r->where == &data->valid.where ? "valid" : "test");
    if (list.s) buffer_printf(out, ", coalesce(hash(%.*s), 0)", TEXT(list));
    for (size_t i = 0; !list.s && i < columns.n && i < MOST_COLUMNS; i++)
        if (columns.owner[i] == -1 && !strchr(columns.names[i], '`'))
            buffer_printf(out, ", coalesce(hash(`%s`), 0)", columns.names[i]);
    buffer_printf(out, ")) %% 1000000) < %.0f)", 1000000 * share);
    if (r->where != &data->train.where && !team_self(r->spec.team))
        log_line(LOG_INFO, "data", "%.*s chooses its rows by a hash, because too many rows have the same time",
                 TEXT(call->whole));
}

static enum status put_resolved(struct resolver *r, const struct expr_call *call, struct buffer *out, struct error *err)
{
    const struct text time = call->arguments[0], list = call->arguments[2];
    double share = 0;
    TRY(read_share(r, call->arguments[1], &share, err));
    TRY(need_times(r, time, err));
    double limit = find_limit(r->times, share);
    if (isnan(limit)) {
        put_by_chance(r, call, share, out);
        return ST_OK;
    }
    TRY(leave_labels_to_learn(r, r->times, share, &limit, err));
    const char *is_newer = arena_printf(&r->arena, "coalesce(seconds(%.*s) >= %.17g, 0)", TEXT(time), limit);
    TRY(team_agree(r->spec.team, is_newer ? ST_OK : mem_error(err, "newest()", 0), err));
    buffer_printf(out, "(%s", is_newer);
    if (list.s) TRY(keep_lists_whole(r, list, is_newer, out, err));
    buffer_puts(out, ")");
    return ST_OK;
}

/* ---- the conditions ---- */

/* Finds the next call of newest() in the expression *rest, appends the text before it to `out`, and advances *rest
 * past the call. If there is none, it appends all of *rest and returns false. */
static bool skip_to_call(const struct settings *s, struct text *rest, struct expr_call *call, struct buffer *out)
{
    bool is_found = expr_call_find(*rest, &s->data.values, "newest", call);
    const size_t before = is_found ? (size_t)(call->whole.s - rest->s) : rest->n;
    buffer_add(out, rest->s, before);
    if (is_found) *rest = (struct text){call->whole.s + call->whole.n, rest->n - before - call->whole.n};
    return is_found;
}

static bool has_call(const struct settings *s, const struct text_cfg *where, bool again)
{
    struct expr_call call;
    return where->text && expr_call_find(again ? splits_written(s, where) : raw_text_of(where->text), &s->data.values,
                                         "newest", &call);
}

static enum status adopt(struct resolver *r, struct text_cfg *where, const struct buffer *text, struct error *err)
{
    return team_agree(
        r->spec.team,
        text->failed ? mem_error(err, "newest()", text->n) : splits_resolve(r->settings, where, text->text, err), err);
}

static enum status resolve(struct resolver *r, struct text_cfg *where, struct error *err)
{
    if (!has_call(r->settings, where, true)) return ST_OK;
    struct text rest = splits_written(r->settings, where);
    struct buffer text = {0};
    struct expr_call call;
    enum status st = ST_OK;
    r->where = where;
    while (st == ST_OK && skip_to_call(r->settings, &rest, &call, &text)) st = put_resolved(r, &call, &text, err);
    if (st == ST_OK) st = adopt(r, where, &text, err);
    buffer_close(&text);
    return st;
}

/* Rewrites data.train.where so that it selects both the older and the newer rows, since the cutoff of newest() must
 * be found among all of them. The calls of newest() stay in the text, in a branch that is never taken, so that the
 * prepared rows still keep the columns that these calls read. */
static enum status widen_training_rows(struct resolver *r, struct error *err)
{
    struct text_cfg *where = &r->settings->data.train.where;
    struct buffer text = {0};
    struct expr_call call;
    if (!has_call(r->settings, where, true)) return ST_OK;
    for (int is_newest = 0; is_newest < 2; is_newest++) {
        struct text rest = splits_written(r->settings, where);
        buffer_puts(&text, is_newest ? " or coalesce(" : "coalesce(");
        while (skip_to_call(r->settings, &rest, &call, &text))
            buffer_printf(&text, "if(1, %d, %.*s)", is_newest, TEXT(call.whole));
        buffer_puts(&text, ", 0)");
    }
    enum status st = adopt(r, where, &text, err);
    buffer_close(&text);
    return st;
}

static enum status open_rows(struct resolver *r, struct error *err)
{
    struct bad_rows bad;
    bad_rows_init(&bad, &r->settings->data);
    dataset_close(r->rows);
    r->rows = NULL;
    r->time = NULL;
    return dataset_open(&r->spec, &bad, &r->rows, err);
}

static enum status resolve_all(struct resolver *r, struct error *err)
{
    struct data_cfg *data = &r->settings->data;
    TRY(widen_training_rows(r, err));
    TRY(open_rows(r, err));
    /* The order matters, because each cutoff is a quantile of the times in r->rows. The test cutoff is found first,
     * while r->rows still includes the newest rows. r->rows is then opened again without the test rows, so that the
     * cutoff in data.valid.where splits only the training rows. */
    TRY(resolve(r, &data->eval.where, err));
    TRY(resolve(r, &data->valid.source.where, err));
    TRY(resolve(r, &data->train.where, err));
    if (has_call(r->settings, &data->train.where, true) && has_call(r->settings, &data->valid.where, true))
        TRY(open_rows(r, err));
    return resolve(r, &data->valid.where, err);
}

enum status newest_resolve(const struct dataset_spec *spec, bool again, struct error *err)
{
    /* The resolved time limits are written into the settings, which all readers of the data share. */
    struct settings *s = (struct settings *)spec->schema->settings;
    const struct data_cfg *data = &s->data;
    if (!has_call(s, &data->train.where, again) && !has_call(s, &data->eval.where, again) &&
        !has_call(s, &data->valid.where, again) && !has_call(s, &data->valid.source.where, again))
        return ST_OK;
    /* Nothing is resolved for a test source whose `where` has no newest(). That would read the training files, and
     * scoring must work when they are gone. */
    if (!again && spec->source != &data->train && !has_call(s, &spec->source->where, false)) return ST_OK;
    struct resolver r = {.settings = s, .spec = *spec};
    r.spec.source = &data->train;
    r.spec.use = USE_EVAL; /* reads as for an evaluation: with validation rows, and all negatives */
    r.spec.keep = (struct keep_request){0};
    r.spec.one_pass = data->one_pass;
    r.spec.force = false;
    enum status st = resolve_all(&r, err);
    dataset_close(r.rows);
    arena_close(&r.arena);
    return st;
}
