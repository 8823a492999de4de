/* A second look at the head, now that the labels are known: what the labels are,
 * and which columns give one away. A column that knows the answer makes a model
 * that is right on these rows and useless on new ones. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "common/base/hash.h"
#include "common/base/log.h"

enum { VALUES_IN_ALL = 8 << 20 };
/* A column orders a label too well from this AUC on, if there are enough rows of
 * both kinds to say so. */
static const double too_well = 0.999;
enum { ENOUGH_ORDER = 20, ENOUGH_PURE = 10, ROWS_A_VALUE = 5 };

/* Sums per value of a column and task. */
enum { LABELLED, POSITIVES, LABELS, N_SUMS };

struct suspect {
    struct guess_column *c;
    struct value_tally tally; /* width n_tasks * N_SUMS */
    double *filled;     /* [n_tasks][2] rows with a value, or a number but 0, by label */
};

struct leak {
    struct guess *g;
    struct suspect *suspects;
    size_t n_suspects;
};

/* ---- set up ---- */

static bool is_suspect(const struct guess_column *c)
{
    bool input = c->kind == GUESS_ID || c->kind == GUESS_NUMBER ||
                 (c->kind == GUESS_LIST && c->split);
    return input && c->profile->most <= 1;
}

static enum status set_up(struct leak *l, struct error *err)
{
    struct guess *g = l->g;
    l->suspects = arena_take(g->arena, g->n_columns, sizeof *l->suspects);
    if (!l->suspects) return guess_no_memory(err);
    size_t limit =
        tally_limit(VALUES_IN_ALL / (g->n_columns * (1 + g->n_tasks * N_SUMS)));
    for (size_t i = 0; i < g->n_columns; i++) {
        if (!is_suspect(&g->columns[i])) continue;
        struct suspect *s = &l->suspects[l->n_suspects++];
        s->c = &g->columns[i];
        tally_init(&s->tally, limit, g->n_tasks * N_SUMS);
        s->filled = arena_take(g->arena, 2 * g->n_tasks, sizeof *s->filled);
        if (!s->filled) return guess_no_memory(err);
    }
    return ST_OK;
}

/* ---- the pass ---- */

/* What the labels are, over all rows. */
static void add_labels(struct guess *g, const double *labels)
{
    for (size_t k = 0; k < g->n_tasks; k++) {
        struct guess_task *t = &g->tasks[k];
        double y = labels[k];
        if (isnan(y)) continue;
        if (!t->labelled || y < t->low) t->low = y;
        if (!t->labelled || y > t->high) t->high = y;
        t->labelled++;
        t->positives += y > 0.5;
        t->sum += y;
        t->squares += y * y;
    }
}

static enum status add_row(void *arg, const struct raw_row *row, const double *y,
                           struct error *err)
{
    struct leak *l = arg;
    add_labels(l->g, y);
    for (size_t i = 0; i < l->n_suspects; i++) {
        struct suspect *s = &l->suspects[i];
        const struct raw_field *f = &row->fields[s->c - l->g->columns];
        if (!f->n) continue;
        struct value v;
        double x = (double)NAN;
        if (text_number(f->v[0], &v)) x = v.kind == VALUE_INT ? (double)v.i : v.f;
        for (size_t k = 0; k < l->g->n_tasks && x != 0; k++)
            if (!isnan(y[k])) s->filled[2 * k + (y[k] > 0.5)]++;
        size_t place;
        TRY(tally_add(&s->tally, hash_id(f->v[0].s, f->v[0].n), x, &place, err));
        if (place == SIZE_MAX) continue;
        double *sums = s->tally.sums + place * s->tally.width;
        for (size_t k = 0; k < l->g->n_tasks; k++, sums += N_SUMS) {
            if (isnan(y[k])) continue;
            sums[LABELLED]++;
            sums[POSITIVES] += y[k] > 0.5;
            sums[LABELS] += y[k];
        }
    }
    return ST_OK;
}

/* ---- verdicts ---- */

static const double *sums_of(const struct suspect *s, size_t value, size_t task)
{
    return s->tally.sums + value * s->tally.width + task * N_SUMS;
}

/* The number is the label, or (bce) one minus the label, on every row. */
static bool is_equal(const struct suspect *s, size_t k, bool opposite)
{
    size_t n = 0;
    if (s->tally.n_more) return false;
    for (size_t i = 0; i < s->tally.n; i++) {
        const double *sums = sums_of(s, i, k);
        if (sums[LABELLED] == 0) continue;
        double x = s->tally.v[i].number;
        if (opposite) x = 1 - x;
        /* Also false when it is no number. */
        if (!(fabs(sums[LABELS] - x * sums[LABELLED]) <= 1e-9 * fabs(sums[LABELS])))
            return false;
        n++;
    }
    return n > 1;
}

/* Every value goes with one label, and values are met often enough to tell. */
static bool is_pure(const struct suspect *s, size_t k)
{
    double positives = 0, negatives = 0;
    size_t n_positive = 0, n_negative = 0;
    if (s->tally.n_more) return false;
    for (size_t i = 0; i < s->tally.n; i++) {
        const double *sums = sums_of(s, i, k);
        double other = sums[LABELLED] - sums[POSITIVES];
        if (sums[POSITIVES] > 0 && other > 0) return false;
        positives += sums[POSITIVES];
        negatives += other;
        n_positive += sums[POSITIVES] > 0;
        n_negative += other > 0;
    }
    return positives >= ENOUGH_PURE && negatives >= ENOUGH_PURE &&
           positives >= ROWS_A_VALUE * (double)n_positive &&
           negatives >= ROWS_A_VALUE * (double)n_negative;
}

struct point {
    double x, positives, negatives;
};

static int by_x(const void *a, const void *b)
{
    double x = ((const struct point *)a)->x, y = ((const struct point *)b)->x;
    return (x > y) - (x < y);
}

/* AUC of the number as a score, ties as one half; 0.5 when there is too little. */
static enum status auc_of(const struct suspect *s, size_t k, double *auc,
                          struct error *err)
{
    *auc = 0.5;
    struct point *v = mem_array(s->tally.n, sizeof *v);
    if (!v) return mem_error(err, "values", s->tally.n * sizeof *v);
    double positives = 0, negatives = 0, below = 0, sum = 0;
    size_t n = 0;
    for (size_t i = 0; i < s->tally.n; i++) {
        const double *sums = sums_of(s, i, k);
        if (isnan(s->tally.v[i].number)) continue;
        v[n++] = (struct point){s->tally.v[i].number, sums[POSITIVES],
                                sums[LABELLED] - sums[POSITIVES]};
    }
    qsort(v, n, sizeof *v, by_x);
    for (size_t i = 0; i < n; i++) {
        sum += v[i].positives * (below + v[i].negatives / 2);
        below += v[i].negatives;
        positives += v[i].positives;
        negatives += v[i].negatives;
    }
    if (positives >= ENOUGH_ORDER && negatives >= ENOUGH_ORDER)
        *auc = sum / (positives * negatives);
    mem_free(v);
    return ST_OK;
}

/* Filled on most rows of one label and on no other row: what happened after it, such as the
 * reason of a refund. */
static bool is_aftermath(const struct suspect *s, const struct guess_task *t, size_t k)
{
    double positives = (double)t->positives;
    double rows[2] = {(double)t->labelled - positives, positives};
    for (size_t label = 0; label < 2; label++) {
        double with = s->filled[2 * k + label], others = s->filled[2 * k + !label];
        if (with >= ENOUGH_ORDER && 2 * with >= rows[label] && others == 0 &&
            rows[!label] >= ENOUGH_ORDER)
            return true;
    }
    return false;
}

static enum status judge(struct guess *g, const struct suspect *s, size_t k,
                         struct error *err)
{
    const struct guess_task *t = &g->tasks[k];
    if (is_equal(s, k, false))
        return guess_leave_out(
            s->c, guess_print(g, GUESS_LEAK "it equals %s in every row", t->name));
    if (t->loss != LOSS_BCE) return ST_OK;
    if (is_equal(s, k, true))
        return guess_leave_out(
            s->c, guess_print(g, GUESS_LEAK "it equals 1 - %s in every row", t->name));
    if (is_pure(s, k))
        return guess_leave_out(
            s->c, guess_print(g, GUESS_LEAK "each of its %zu values fully determines %s",
                              s->tally.n, t->name));
    if (is_aftermath(s, t, k))
        return guess_leave_out(
            s->c, guess_print(g, GUESS_LEAK "it has a non-zero value only when %s is %d",
                              t->name, s->filled[2 * k + 1] > 0));
    if (s->c->kind != GUESS_NUMBER && !guess_is_number(s->c->profile)) return ST_OK;
    double auc;
    TRY(auc_of(s, k, &auc, err));
    if (auc < too_well && auc > 1 - too_well) return ST_OK;
    return guess_leave_out(
        s->c, guess_print(g, GUESS_LEAK "by itself it predicts %s with AUC %.4f", t->name,
                          auc > 0.5 ? auc : 1 - auc));
}

/* ---- what the labels are ---- */

static enum status decide_loss(struct guess *g, struct guess_task *t, struct error *err)
{
    if (!t->labelled) {
        error_set(err, ST_DATA,
                  "label '%s': none of the %llu inspected rows has a numeric value",
                  t->name, (unsigned long long)g->rows_seen);
        return error_hint(err, ST_DATA,
                          "a label must be numeric or have two values, such as yes and "
                          "no; check --label");
    }
    if (t->low >= 0 && t->high <= 1) {
        t->loss = LOSS_BCE;
        return ST_OK;
    }
    double mean = t->sum / (double)t->labelled;
    t->loss = t->low >= 0 && t->high > 20 && t->high > 5 * mean ? LOSS_LOG_MSE : LOSS_MSE;
    return ST_OK;
}

static enum status look_again(struct leak *l, uint64_t rows, struct error *err)
{
    struct guess *g = l->g;
    TRY(set_up(l, err));
    TRY(guess_label_values(g, guess_rows(g, rows), add_row, l, err));
    for (size_t k = 0; k < g->n_tasks; k++) TRY(decide_loss(g, &g->tasks[k], err));
    for (size_t i = 0; i < l->n_suspects; i++)
        for (size_t k = 0; k < g->n_tasks; k++)
            if (l->suspects[i].c->kind != GUESS_OUT)
                TRY(judge(g, &l->suspects[i], k, err));
    return ST_OK;
}

enum status guess_leaks(struct guess *g, uint64_t rows, struct error *err)
{
    struct leak l = {.g = g};
    enum status st = look_again(&l, rows, err);
    for (size_t i = 0; i < l.n_suspects; i++) tally_close(&l.suspects[i].tally);
    return st;
}

/* A label that is the same on every row teaches nothing, and training refuses it: the
 * others go on without it. */
enum status guess_drop_constant(struct guess *g, bool keep, struct error *err)
{
    struct guess_task *idle = arena_take(g->arena, g->n_tasks, sizeof *idle);
    if (!idle) return guess_no_memory(err);
    size_t n = 0;
    for (size_t k = 0; k < g->n_tasks; k++) {
        const struct guess_task *t = &g->tasks[k];
        if (t->low < t->high || !g->whole)
            g->tasks[n++] = *t;
        else
            idle[g->n_idle++] = *t;
    }
    if (!n && !keep) {
        error_set(err, ST_USAGE,
                  "label '%s' is %g in every row, so there is nothing to learn",
                  idle->name, idle->low);
        return error_hint(err, ST_USAGE, "choose a different label with --label COLUMN");
    }
    for (size_t k = 0; k < g->n_idle; k++)
        log_line(LOG_WARN, "init",
                 "label '%s' is %g in every row, so the draft has no task for it",
                 idle[k].name, idle[k].low);
    if (!n) g->n_idle = 0; /* keep: the file's one label stays */
    if (n) g->n_tasks = n;
    g->idle = idle;
    return ST_OK;
}
