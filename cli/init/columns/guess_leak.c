/* A second look at the head, now that the labels are known: what the labels are,
 * and which columns give one away. A column that knows the answer makes a model
 * that is right on these rows and useless on new ones. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/math/fmath.h"

enum { VALUES_IN_ALL = 8 << 20 };
/* A column orders a label too well from this AUC on, if there are enough rows of
 * both kinds to say so. */
static const double too_well = 0.999;
enum { ENOUGH_ORDER = 20, ENOUGH_PURE = 10, ROWS_A_VALUE = 5 };
/* Ids that may explain a doubtful column, and the columns that they may explain. */
enum { MOST_KEYS = 16, MOST_DOUBTS = 8 };

/* Sums per value of a column and task. */
enum { LABELLED, POSITIVES, LABELS, N_SUMS };

struct suspect {
    struct guess_column *c;
    struct value_tally tally; /* width n_tasks * N_SUMS */
    double *filled;     /* [n_tasks][2] rows with a value, or a number but 0, by label */
};

/* Tests whether a doubtful column is an attribute of an id, as the duration is of a video.
 * Each row is compared with the first row of its id. */
struct attribute_test {
    size_t key, column;       /* indexes into g->columns */
    struct value_tally first; /* width 2: hashes of the column's value and of the labels */
    double repeats, changes, label_changes;
};

struct leak {
    struct guess *g;
    struct attribute_test tests[MOST_KEYS * MOST_DOUBTS];
    size_t n_tests;
    struct suspect *suspects;
    size_t n_suspects;
};

/* ---- set up ---- */

static bool is_suspect(const struct guess_column *c)
{
    bool input = c->kind == GUESS_ID || c->kind == GUESS_NUMBER ||
                 (c->kind == GUESS_LIST && c->split);
    return input && c->profile->most <= 1 && c->width <= 1;
}

static void set_up_tests(struct leak *l)
{
    const struct guess *g = l->g;
    size_t n_doubts = 0;
    for (size_t i = 0; i < g->n_columns && n_doubts < MOST_DOUBTS; i++) {
        const struct guess_column *c = &g->columns[i];
        if (!c->doubt || !is_suspect(c) || (!c->read && c->distinct <= 2)) continue;
        n_doubts++;
        for (size_t k = 0, n_keys = 0; k < g->n_columns && n_keys < MOST_KEYS; k++) {
            const struct guess_column *key = &g->columns[k];
            if (key->kind != GUESS_ID || key->doubt || key->distinct < ENOUGH_ORDER) continue;
            n_keys++;
            struct attribute_test *t = &l->tests[l->n_tests++];
            *t = (struct attribute_test){.key = k, .column = i};
            tally_init(&t->first, tally_limit(VALUES_IN_ALL / (4 * MOST_KEYS * MOST_DOUBTS)), 2);
        }
    }
}

static enum status set_up(struct leak *l, struct error *err)
{
    struct guess *g = l->g;
    set_up_tests(l);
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

/* 52 bits of a hash, which a double holds. */
static double digest(const void *bytes, size_t n)
{
    return (double)(hash_id(bytes, n) >> 12);
}

static enum status add_to_test(struct attribute_test *t, const struct raw_row *row,
                               double labels, struct error *err)
{
    const struct raw_field *key = &row->fields[t->key], *f = &row->fields[t->column];
    size_t i;
    if (!key->n || !f->n) return ST_OK;
    TRY(tally_add(&t->first, hash_id(key->v[0].s, key->v[0].n), 0, &i, err));
    if (i == SIZE_MAX) return ST_OK;
    double *first = t->first.sums + 2 * i, value = digest(f->v[0].s, f->v[0].n);
    if (t->first.v[i].n == 1) first[0] = value, first[1] = labels;
    t->repeats += t->first.v[i].n > 1;
    t->changes += first[0] != value;
    t->label_changes += first[1] != labels;
    return ST_OK;
}

static enum status add_row(void *arg, const struct raw_row *row, const double *y,
                           struct error *err)
{
    struct leak *l = arg;
    add_labels(l->g, y);
    for (size_t i = 0; i < l->n_tests; i++)
        TRY(add_to_test(&l->tests[i], row, digest(y, l->g->n_tasks * sizeof *y), err));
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

/* Every value goes with one label, but for a few rows, and values are met often enough to
 * tell. */
static bool is_pure(const struct suspect *s, size_t k)
{
    double rows[2] = {0}, values[2] = {0}, exceptions = 0;
    if (s->tally.n_more) return false;
    for (size_t i = 0; i < s->tally.n; i++) {
        const double *sums = sums_of(s, i, k);
        double by_label[2] = {sums[LABELLED] - sums[POSITIVES], sums[POSITIVES]};
        size_t label = by_label[1] > by_label[0];
        rows[label] += by_label[label];
        values[label] += by_label[label] > 0;
        exceptions += by_label[!label];
    }
    for (size_t label = 0; label < 2; label++)
        if (rows[label] < ENOUGH_PURE || rows[label] < ROWS_A_VALUE * values[label] ||
            !guess_few((uint64_t)exceptions, (uint64_t)rows[label]))
            return false;
    return true;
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

/* Whether rows that were chosen without the label, with[label] of each, have one label only.
 * They must be too many for chance, and most of their class unless that is the rarer one:
 * a feature may well rule out a rare event. Returns that label, or -1. */
static int only_label(const struct guess_task *t, const double with[2], double tries)
{
    double rows[2] = {(double)(t->labelled - t->positives), (double)t->positives};
    int label = with[1] > with[0];
    double share = rows[label] / (double)t->labelled;
    if (with[label] < ENOUGH_ORDER || rows[!label] < ENOUGH_ORDER ||
        !guess_few((uint64_t)with[!label], (uint64_t)with[label]))
        return -1;
    bool unlikely = with[label] * fmath_log(share) < fmath_log(1e-7 / tries);
    bool rarer = share < 0.5 || label == 1;
    return 2 * with[label] >= rows[label] || (rarer && unlikely) ? label : -1;
}

/* A column that leaves its usual value only on rows of one label records what happened
 * afterwards, such as the reason of a refund. Returns that label, or -1. */
static int aftermath(const struct suspect *s, const struct guess_task *t, size_t k,
                     const char **what)
{
    *what = "has a non-zero value";
    int label = only_label(t, s->filled + 2 * k, 1);
    if (label >= 0 || !s->tally.n) return label;
    size_t usual = 0;
    for (size_t i = 0; i < s->tally.n; i++)
        if (s->tally.v[i].n > s->tally.v[usual].n) usual = i;
    const double *sums = sums_of(s, usual, k);
    double with[2] = {(double)(t->labelled - t->positives) - sums[LABELLED] + sums[POSITIVES],
                      (double)t->positives - sums[POSITIVES]};
    *what = "differs from its most frequent value";
    return only_label(t, with, 1);
}

/* One value that settles the label may be a leak or a true rule, so the column stays. */
static void warn_of_pure_value(const struct suspect *s, const struct guess_task *t, size_t k)
{
    for (size_t i = 0; i < s->tally.n; i++) {
        const double *sums = sums_of(s, i, k);
        double with[2] = {sums[LABELLED] - sums[POSITIVES], sums[POSITIVES]};
        if (2 * t->positives > t->labelled || only_label(t, with, (double)s->tally.n) != 1)
            continue;
        log_line(LOG_WARN, "init",
                 "column '%s' may leak the label: one of its values occurs in %.0f rows with "
                 "%s = 1 and in %.0f others; remove the feature if the value is unknown at "
                 "prediction time",
                 s->c->name, with[1], t->name, with[0]);
        return;
    }
}

/* Whether the column hardly changes within an id, although its values vary and the labels
 * change. It is then known before the example. */
static bool is_attribute(const struct guess *g, const struct attribute_test *t)
{
    const struct guess_profile *p = g->columns[t->column].profile;
    double same = 0; /* the chance that two rows have the same value */
    for (size_t i = 0; i < p->tally.n; i++) {
        double share = (double)p->tally.v[i].n / (double)p->values;
        same += share * share;
    }
    double expected = t->repeats * (1 - same);
    return g->columns[t->key].kind == GUESS_ID && expected >= ENOUGH_ORDER &&
           20 * t->changes <= expected && t->label_changes >= ENOUGH_PURE + 5 * t->changes;
}

static void settle_doubts(struct leak *l)
{
    struct guess *g = l->g;
    for (size_t i = 0; i < l->n_tests; i++)
        if (is_attribute(g, &l->tests[i])) g->columns[l->tests[i].column].doubt = NULL;
    for (size_t i = 0; i < g->n_columns; i++) {
        struct guess_column *c = &g->columns[i];
        if (c->doubt && c->kind != GUESS_LABEL) guess_leave_out(c, c->doubt);
    }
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
    const char *what;
    int label = aftermath(s, t, k, &what);
    if (label >= 0)
        return guess_leave_out(
            s->c, guess_print(g, GUESS_LEAK "it %s only when %s is %d", what, t->name, label));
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
    const struct guess_column *c = guess_find(g, t->label);
    double mean = t->sum / (double)t->labelled;
    bool skewed = c ? guess_is_skewed(c->profile) : t->high > 20 && t->high > 5 * mean;
    t->loss = t->low >= 0 && skewed ? LOSS_LOG_MSE : LOSS_MSE;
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
    settle_doubts(l);
    for (size_t i = 0; i < l->n_suspects; i++)
        for (size_t k = 0; k < g->n_tasks; k++)
            if (l->suspects[i].c->kind == GUESS_ID && g->tasks[k].loss == LOSS_BCE)
                warn_of_pure_value(&l->suspects[i], &g->tasks[k], k);
    return ST_OK;
}

enum status guess_leaks(struct guess *g, uint64_t rows, struct error *err)
{
    struct leak l = {.g = g};
    enum status st = look_again(&l, rows, err);
    for (size_t i = 0; i < l.n_suspects; i++) tally_close(&l.suspects[i].tally);
    for (size_t i = 0; i < l.n_tests; i++) tally_close(&l.tests[i].first);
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
