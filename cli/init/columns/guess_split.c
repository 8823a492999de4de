/* Rows to evaluate on, and rows that judge the trials. With a time both are the
 * newest rows, as they will be in use; otherwise a share that a hash decides. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/impressions/roles.h"
#include "cli/init/times/times.h"
#include "common/base/order.h"
#include "common/base/os/control_group.h"

enum { SAMPLE = 1 << 16, ENOUGH_ROWS = 10 };
static const double part = 0.1, least_part = 0.02, most_part = 0.4;

/* An even sample of the times of all rows, sorted in the end. */
struct times {
    double v[SAMPLE];
    size_t n;
    uint64_t step, seen;
};

static void add_time(struct times *t, double x)
{
    if (t->seen++ % t->step) return;
    if (t->n == SAMPLE) {
        for (size_t i = 0; i < SAMPLE / 2; i++) t->v[i] = t->v[2 * i];
        t->n = SAMPLE / 2;
        t->step *= 2;
        if ((t->seen - 1) % t->step) return;
    }
    t->v[t->n++] = x;
}

/* `function` turns a time that is written as text into a number. */
static const char *time_as_number(struct guess *g, const char *function)
{
    const struct guess_column *c = guess_find(g, g->when);
    const char *name = times_expression(g, c);
    bool text =
        (c->time == TIME_TEXT || c->time == TIME_DATE) && !guess_is_number(c->profile);
    return text ? guess_print(g, "%s(%s)", function, times_text(g, c)) : name;
}

const char *guess_time_expression(struct guess *g)
{
    return time_as_number(g, "date");
}

static enum status put_time(UNUSED void *times, const struct raw_row *row, struct row_block *b, UNUSED struct error *err)
{
    struct value v;
    double x;
    if (!row->fields[0].n || !text_number(row->fields[0].v[0], &v) || !value_number(&v, &x)) return ST_OK;
    row_put(b, 0, &x, sizeof x);
    b->n_rows++;
    return ST_OK;
}

static bool add_times(void *times, UNUSED size_t consumer, const struct row_block *b)
{
    for (size_t row = 0; row < b->n_rows; row++) add_time(times, row_numbers(b, 0)[row]);
    return true;
}

/* Samples the rows' times, as the expression `text` computes them. */
static enum status read_times(struct guess *g, const struct source_cfg *source, const char *text,
                              struct times *t, struct error *err)
{
    struct guess_column *c = guess_find(g, g->when);
    const char *formula = c->formula;
    struct data_cfg data = g->data;
    struct row_sample sample = {.most_rows = ROW_SAMPLE_ALL,
                                .columns = &g->when, .n_columns = 1, .arg = t,
                                .consumers = {1, 1, usable_cores(), put_time, add_times}};
    t->n = t->seen = 0;
    t->step = 1;
    data.train = *source;
    c->formula = text;
    enum status st = times_sample(g, &data, &sample, NULL, err);
    c->formula = formula;
    qsort(t->v, t->n, sizeof *t->v, order_doubles);
    return st;
}

/* The time from which on about the share `wanted` of the first n sampled rows are; NaN when
 * there is none near it. *kept: how many are before. */
static double cut_at(const struct times *t, size_t n, double wanted, size_t *kept)
{
    double best = (double)NAN;
    double nearest = most_part;
    for (size_t i = 1; i < n; i++) {
        if (t->v[i] == t->v[i - 1]) continue;
        double share = (double)(n - i) / (double)n;
        if (share < least_part || share > most_part) continue;
        if (isnan(best) || fabs(share - wanted) < nearest) {
            nearest = fabs(share - wanted);
            best = t->v[i];
            *kept = i;
        }
    }
    return best;
}

/* Would so many rows have enough of either class for some task? A rare label does not
 * keep the others from being evaluated. */
static bool is_enough(const struct guess *g, double rows)
{
    for (size_t k = 0; k < g->n_tasks; k++) {
        const struct guess_task *t = &g->tasks[k];
        uint64_t other = t->labelled - t->positives;
        uint64_t rare =
            t->loss == LOSS_BCE && t->positives < other ? t->positives : other;
        if (t->loss != LOSS_BCE) rare = t->labelled;
        if ((double)rare * rows / (double)g->rows_seen >= ENOUGH_ROWS) return true;
    }
    return false;
}

static void wheres(struct guess *g, const char *train, const char *eval)
{
    g->data.eval = g->data.train;
    g->data.train.where.text = train;
    g->data.eval.where.text = eval;
}

/* ---- by time ---- */

void guess_hold_out_newest(struct guess *g, const struct guess_column *time, double share)
{
    bool is_text = time->formula && (time->time == TIME_TEXT || time->time == TIME_DATE);
    const char *value = is_text ? times_text(g, time) : times_expression(g, time);
    if (time->time == TIME_OTHER) value = times_plain_number(g, time);
    const char *call = guess_print(g, "newest(%s, %.2g", value, share);
    /* If each user's rows stayed together, only new users would be tested. */
    if (has_lists(g) && g->impressions->spans_times &&
        !(g->impressions->user && g->impressions->list == g->impressions->user))
        call = guess_append(g, call, ", ", g->impressions->list_text);
    g->newest = guess_print(g, "%s)", call);
    g->split_note = guess_print(g, "the newest %.2g%% of the rows, by %s", 100 * share, time->name);
}

static enum status split_by_time(struct guess *g, struct error *err)
{
    const char *name = time_as_number(g, "seconds");
    struct times *t = arena_take(g->arena, 1, sizeof *t);
    if (!t) return guess_no_memory(err);
    TRY(read_times(g, &g->data.train, name, t, err));
    size_t kept = 0, left = 0;
    double at = cut_at(t, t->n, part, &kept);
    if (isnan(at) || !is_enough(g, g->rows * (double)(t->n - kept) / (double)t->n)) return ST_OK;
    const char *text = guess_number(g, at);
    /* The few rows without a time are training rows. */
    bool gaps = guess_find(g, g->when)->has_missing;
    wheres(g, guess_print(g, gaps ? "coalesce(%s, 0) < %s" : "%s < %s", name, text),
           guess_print(g, "%s >= %s", name, text));
    g->newest_held_out = (double)(t->n - kept) / (double)t->n;
    guess_hold_out_newest(g, guess_find(g, g->when), part);
    at = cut_at(t, kept, part, &left);
    double rows = g->rows * (double)(kept - left) / (double)t->n;
    if (!isnan(at) && is_enough(g, rows))
        g->valid_where = guess_print(g, "%s >= %s", name, guess_number(g, at));
    return ST_OK;
}

enum status guess_newest_rows(struct guess *g, double share, const char **where, struct error *err)
{
    if (!g->when) return ST_OK;
    struct times *t = arena_take(g->arena, 1, sizeof *t);
    if (!t) return guess_no_memory(err);
    const char *name = time_as_number(g, "seconds");
    size_t kept = 0;
    TRY(read_times(g, &g->data.train, name, t, err));
    size_t n = t->n - (size_t)round(g->newest_held_out * (double)t->n);
    double at = cut_at(t, n, share, &kept);
    if (isnan(at) || !is_enough(g, g->rows * (double)(n - kept) / (double)t->n)) return ST_OK;
    if (g->data.eval.files.n && !g->data.eval.where.text) {
        TRY(read_times(g, &g->data.eval, name, t, err));
        if (t->n && t->v[t->n / 2] < at) return ST_OK;
    }
    *where = guess_print(g, guess_find(g, g->when)->has_missing ? "coalesce(%s, 0) >= %s" : "%s >= %s",
                         name, guess_number(g, at));
    return ST_OK;
}

/* ---- by a hash ---- */

/* How well the column tells rows apart. */
static double spread(const struct guess_column *c)
{
    if (c->kind == GUESS_LABEL || c->read) return 0;
    return (double)(c->profile->tally.n + c->profile->tally.n_more);
}

const char *guess_row_hash(struct guess *g)
{
    enum { MOST = 3 };
    const struct guess_column *best[MOST] = {NULL};
    if (has_lists(g)) return guess_print(g, "hash(%s)", g->impressions->list_text);
    for (size_t i = 0; i < g->n_own; i++) {
        const struct guess_column *c = &g->columns[i];
        for (size_t k = 0; k < MOST; k++)
            if (spread(c) > (best[k] ? spread(best[k]) : 1)) {
                const struct guess_column *lower = best[k];
                best[k] = c;
                c = lower;
                if (!c) break;
            }
    }
    if (!best[0] || spread(best[0]) < 50) return NULL;
    const char *text = "hash(concat(";
    for (size_t k = 0; k < MOST && best[k]; k++) {
        const char *name = guess_quoted(g, best[k]->name);
        bool gaps = best[k]->has_missing;
        text = guess_print(g, "%s%s%s%s%s", text, k ? ", \"/\", " : "",
                           gaps ? "coalesce(" : "", name, gaps ? ", \"\")" : "");
        if (spread(best[k]) >= (double)g->rows_seen) break;
    }
    return guess_print(g, "%s))", text);
}

static enum status split_by_hash(struct guess *g, struct error *err)
{
    const char *hash = source_is_sparse(g->data.train.format) && !has_lists(g) ? NULL : guess_row_hash(g);
    if (!hash || !is_enough(g, g->rows * part)) return ST_OK;
    const char *tenth = guess_print(g, "%s %% 10", hash);
    double chosen = 0, n_lists = has_lists(g) ? g->rows / g->impressions->mean_length : HUGE_VAL;
    if (n_lists < 10) return ST_OK;
    /* Of a few lists, a fixed remainder might choose none, so the first row's is taken. */
    struct row_sample first = {1, .takes_first_rows = true};
    if (n_lists < 100) TRY(times_sample(g, &g->data, &first, &(struct row_expressions){&tenth, &chosen, .n = 1}, err));
    g->split_note =
        has_lists(g) ? "10% of the lists, chosen by a hash" :
        "10% of the rows, chosen by a hash of the columns with the most distinct values";
    wheres(g, guess_print(g, "%s != %g", tenth, chosen), guess_print(g, "%s == %g", tenth, chosen));
    return ST_OK;
}

/* ---- the rest ---- */

static void find_time_features(struct guess *g)
{
    const struct guess_column *c = g->when ? guess_find(g, g->when) : NULL;
    if (!c || c->time == TIME_OTHER) return;
    /* Until its values come again, such a feature only names a period that later rows do not have. */
    g->hours = c->time != TIME_DATE && __builtin_popcountll(c->profile->hours) > 30;
    g->weekdays = __builtin_popcountll(c->profile->days) >= 14;
}

/* What the configuration reads must be in the evaluation files too. */
static enum status check_eval(struct guess *g, struct error *err)
{
    if (source_is_sparse(g->data.train.format)) return ST_OK;
    struct raw_columns known;
    TRY(raw_columns_read(&g->data, &g->data.eval, &known, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < g->n_columns; i++) {
        struct guess_column *c = &g->columns[i];
        bool found = (i < known.n && !strcmp(known.names[i], c->name)) ||
                     guess_contains(known.names, known.n, c->name);
        if (found || (c->kind == GUESS_OUT && !c->read && !c->is_time_part)) continue;
        if (c->kind == GUESS_TIME && !g->hours && !g->weekdays) {
            guess_leave_out(c, "a timestamp that only the training files have");
            g->when = NULL;
            continue;
        }
        if (c->of_path && !c->read)
            guess_leave_out(
                c, "it comes from folder names that only the training files have");
        else
            st = error_set(
                err, ST_DATA,
                "%s: the evaluation data has no column '%s', which the training data has",
                g->data.eval.files.v[0], c->name);
    }
    raw_columns_close(&known);
    return st;
}

enum status guess_split(struct guess *g, struct error *err)
{
    find_time_features(g);
    if (g->data.eval.files.n) {
        TRY(check_eval(g, err));
    } else {
        if (g->when) TRY(split_by_time(g, err));
        if (!g->data.eval.files.n) TRY(split_by_hash(g, err));
    }
    bool held = g->data.eval.files.n > 0;
    if (!g->valid_where && is_enough(g, g->rows * part * (held ? 0.9 : 1)))
        g->valid_fraction = g->rows > 3e6 ? 0.01 : part;
    if (!held)
        g->split_note =
            g->valid_fraction > 0
                ? "no column tells the rows apart well enough to hold out a test set"
                : "too few rows, or too few positives of some label, to hold out a test "
                  "set";
    return ST_OK;
}

void guess_learn_all_rows(struct guess *g)
{
    if (!g->data.eval.where.text) return;
    /* Validation rows are never learnt, so they must not be the newest of each day's file. */
    if (g->valid_where) g->valid_fraction = part;
    g->valid_where = NULL;
    g->data.holdout = g->data.eval.where;
    g->data.train.where.text = NULL;
    g->data.eval = (struct source_cfg){0};
}
