/* A second look at the sample, now that the labels are known: what the labels are,
 * and which columns give one away. A column that knows the answer makes a model
 * that is right on these rows and useless on new ones. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/parallel.h"
#include "common/base/text/raw_text.h"
#include "common/math/fmath.h"
#include "data/feature/values/values.h"

enum { VALUES_IN_ALL = 8 << 20 };
/* A column orders a label too well from this AUC on, if there are enough rows of
 * both kinds to say so. */
static const double too_well = 0.999, very_well = 0.95;
enum { ENOUGH_ORDER = 20, ENOUGH_PURE = 10, ROWS_A_VALUE = 5 };

/* Sums per value of a column and task. */
enum { LABELLED, POSITIVES, LABELS, N_SUMS };

struct suspect {
    struct guess_column *c;
    struct value_tally tally; /* width n_tasks * N_SUMS */
    double *filled;     /* [n_tasks][2] rows with a value, or a number but 0, by label */
    double *auc;        /* [n_tasks] of a column of numbers */
};

struct leak {
    struct guess *g;
    struct log_reading *log;
    bool is_log, of_labels; /* the rows are events; the tasks are those of the draft */
    bool *may_be_outcome;   /* [g->n_columns] */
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
        s->auc = arena_take(g->arena, g->n_tasks, sizeof *s->auc);
        if (!ARENA_ARRAY(g->arena, s->filled, 2 * g->n_tasks) || !s->auc) return guess_no_memory(err);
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

static bool add_cell(struct suspect *s, struct text t, const double *y, size_t n_tasks)
{
    struct value v;
    double x = (double)NAN;
    if (text_number(t, &v)) x = v.kind == VALUE_INT ? (double)v.i : v.f;
    for (size_t k = 0; k < n_tasks && x != 0; k++)
        if (!isnan(y[k])) s->filled[2 * k + (y[k] > 0.5)]++;
    size_t place;
    if (tally_add(&s->tally, hash_id(t.s, t.n), x, &place, NULL) != ST_OK) return false;
    if (place == SIZE_MAX) return true;
    double *sums = s->tally.sums + place * s->tally.width;
    for (size_t k = 0; k < n_tasks; k++, sums += N_SUMS) {
        if (isnan(y[k])) continue;
        sums[LABELLED]++;
        sums[POSITIVES] += y[k] > 0.5;
        sums[LABELS] += y[k];
    }
    return true;
}

/* Each suspect has a consumer, and the last consumer takes the labels. */
static bool add_block(void *arg, size_t i, const struct row_block *b)
{
    const struct leak *l = arg;
    const size_t n_tasks = l->g->n_tasks;
    const double *y = row_numbers(b, l->g->n_columns);
    if (i == l->n_suspects) {
        for (size_t row = 0; row < b->n_rows; row++) add_labels(l->g, y + row * n_tasks);
        return true;
    }
    struct suspect *s = &l->suspects[i];
    const char *at = b->streams[s->c - l->g->columns].text;
    struct text t;
    for (size_t row = 0; row < b->n_rows; row++)
        if (row_get_first(&at, &t) && !add_cell(s, t, y + row * n_tasks, n_tasks)) return false;
    return true;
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

/* AUC of the number as a score, ties as one half; 0.5 when there is too little. sorted[i].n is the
 * place of a value in the tally. */
static double auc_of(const struct suspect *s, size_t k, const struct tally_value *sorted, size_t n)
{
    double positives = 0, negatives = 0, sum = 0;
    for (size_t i = 0; i < n; i++) {
        const double *sums = sums_of(s, sorted[i].n, k), others = sums[LABELLED] - sums[POSITIVES];
        sum += sums[POSITIVES] * (negatives + others / 2);
        positives += sums[POSITIVES];
        negatives += others;
    }
    return positives >= ENOUGH_ORDER && negatives >= ENOUGH_ORDER ? sum / (positives * negatives) : 0.5;
}

static enum status measure_aucs(void *arg, UNUSED size_t thread, size_t suspect, struct error *err)
{
    const struct leak *l = arg;
    const struct suspect *s = &l->suspects[suspect];
    if (!guess_is_number(s->c->profile)) return ST_OK;
    struct tally_value *v = mem_array(s->tally.n, sizeof *v);
    if (!v) return mem_error(err, "values", s->tally.n * sizeof *v);
    size_t n = 0;
    for (size_t i = 0; i < s->tally.n; i++)
        if (!isnan(s->tally.v[i].number)) v[n++] = (struct tally_value){s->tally.v[i].number, i};
    const enum status st = guess_sort(v, n, err);
    for (size_t k = 0; k < l->g->n_tasks; k++) s->auc[k] = auc_of(s, k, v, n);
    mem_free(v);
    return st;
}

/* ---- some rows against the others ---- */

/* The rows of each class in a part of the data, and in all of it. */
struct part {
    double with[2], all[2];
};

static struct part part_of(const struct guess_task *t, double labelled, double positives)
{
    return (struct part){{labelled - positives, positives},
                         {(double)(t->labelled - t->positives), (double)t->positives}};
}

static struct part others_than(struct part p)
{
    for (int y = 0; y < 2; y++) p.with[y] = p.all[y] - p.with[y];
    return p;
}

/* The log-likelihood ratio for the part having another rate than the other rows. */
static double evidence_of(struct part p)
{
    double evidence = 0, rows = p.all[0] + p.all[1];
    for (int side = 0; side < 2; side++, p = others_than(p))
        for (int y = 0; y < 2; y++)
            if (p.with[y] > 0)
                evidence += p.with[y] * fmath_log(p.with[y] * rows / (p.all[y] * (p.with[0] + p.with[1])));
    return evidence;
}

/* The level is far below the usual one, because many parts are tried, and rows of one user are not independent. */
static bool is_beyond_chance(struct part p)
{
    return evidence_of(p) > fmath_log(1e8);
}

/* Whether the part has only rows of class y. The others must also be few beside those that their rate
 * would give it. */
static bool has_only(struct part p, int y)
{
    return p.with[y] >= ENOUGH_PURE && guess_few((uint64_t)p.with[!y], (uint64_t)p.with[y]) &&
           20 * p.with[!y] * p.all[y] <= p.with[y] * p.all[!y] && is_beyond_chance(p);
}

/* Whether the part has nearly all rows of class y, but at most this share of the others. */
static bool has_all(struct part p, int y, double share)
{
    return p.with[y] >= fmax(ENOUGH_PURE, 0.99 * p.all[y] - 1) && p.with[!y] <= share * p.all[!y] &&
           is_beyond_chance(p);
}

struct finding {
    const char *why; /* NULL: the column looks harmless */
    bool is_sure;
    double evidence; /* a log-likelihood ratio for the column going with the label */
};

/* A column that leaves its usual value only on rows of one class records a later step, such as a refund.
 * One that does so on all rows of a class records an earlier step, such as the click before a booking.
 * Outside a log, a frequent value may be a true condition. Any feature may rule out a rare event. */
static struct finding find_step(const struct leak *l, const struct suspect *s, size_t k)
{
    struct guess *g = l->g;
    const struct guess_task *t = &g->tasks[k];
    const int rare = 2 * t->positives <= t->labelled;
    const char *classes[] = {"0", t->loss == LOSS_BCE ? "1" : "positive"}, *doubt = NULL;
    const char *on_all = guess_print(g, "nearly all rows where %s is %s", t->name, classes[rare]);
    struct part usual = part_of(t, 0, 0);
    for (size_t i = 0; i < s->tally.n; i++) {
        const struct part p = part_of(t, sums_of(s, i, k)[LABELLED], sums_of(s, i, k)[POSITIVES]);
        if (p.with[0] + p.with[1] > usual.with[0] + usual.with[1]) usual = p;
        /* Some small page or item is always chosen. */
        if (s->c->kind == GUESS_ID && rare && 10 * p.with[1] >= p.all[1] && has_only(p, 1))
            doubt = guess_print(g, "one of its values occurs only when %s is %s", t->name, classes[1]);
        if (has_all(p, rare, 0.5)) doubt = guess_print(g, "it has one value in %s", on_all);
    }
    const double *filled = s->filled + 2 * k, share = l->is_log ? 0.5 : 0.25;
    const struct part parts[] = {part_of(t, filled[0] + filled[1], filled[1]), others_than(usual)};
    for (int i = 0; i < 2; i++) {
        const char *what = i ? "differs from its most frequent value" : "has a non-zero value";
        for (int y = 0; y < 2; y++)
            if (has_only(parts[i], y) && (y || !rare || 2 * parts[i].with[0] >= parts[i].all[0]))
                return (struct finding){guess_print(g, "it %s only when %s is %s", what, t->name, classes[y]), true, 0};
        if (has_all(parts[i], rare, share))
            return (struct finding){guess_print(g, "it %s in %s, and in %.2g%% of the others", what, on_all,
                                                100 * parts[i].with[!rare] / parts[i].all[!rare]), true, 0};
    }
    return (struct finding){doubt, false, evidence_of(usual)};
}

/* ---- columns ---- */

/* Whether the id comes again, in other lists and with other labels. One that most rows lack may be a leak too. */
static bool outlasts_labels(struct log_reading *l, const struct event_column *id)
{
    if (l->item.c ? id != l->item.c && id != l->user.c : pattern_variety(id) < ENOUGH_ORDER) return false;
    if (id->column->kind != GUESS_ID || id->column->doubt || id->keys.n + ENOUGH_ORDER > id->present) return false;
    if (2 * id->present < l->table.n_rows) return false;
    if (l->list.c && pattern_dependence(&l->table, id, l->list.c) > 0.8) return false;
    LOG_COLUMNS (label, l)
        if (label->column->read && !log_decides(l, id, label)) return true;
    return false;
}

/* A property of such an id is known before the row, as the duration of a video is. */
static bool is_known_before(struct log_reading *l, const struct guess_column *column)
{
    const struct event_column *c = event_table_find(&l->table, column);
    if (c && (c == l->user.c || c == l->item.c)) return !column->doubt;
    LOG_COLUMNS (id, l) {
        if (id == c || !outlasts_labels(l, id)) continue;
        if (column->join ? !strcmp(column->join->key.text, id->column->name)
                         : c && pattern_dependence(&l->table, id, c) >= 0.95 && pattern_decides_gaps(&l->table, id, c))
            return true;
    }
    return false;
}

/* Whether the column is context or an outcome, rather than mostly a property of some role. */
static bool is_of_row(struct log_reading *l, const struct guess_column *column)
{
    const struct event_column *c = event_table_find(&l->table, column);
    const struct event_column *owners[] = {l->user.c, l->item.c, l->list.c, l->session.c};
    if (!c || log_has_role(l, c) || is_known_before(l, column)) return false;
    for (size_t i = 0; i < 4; i++)
        if (pattern_dependence(&l->table, owners[i], c) > 0.5) return false;
    return true;
}

/* The evidence of a correlation between the numbers and an amount. */
static double evidence_of_trend(const struct suspect *s, const struct guess_task *t, size_t k)
{
    double mean = t->sum / (double)t->labelled, n = 0, x = 0, xx = 0, y = 0, xy = 0;
    for (size_t i = 0; i < s->tally.n; i++) {
        double v = s->tally.v[i].number, rows = sums_of(s, i, k)[LABELLED], sum = sums_of(s, i, k)[LABELS];
        if (!isnan(v)) n += rows, x += rows * v, xx += rows * v * v, y += sum, xy += v * sum;
    }
    double spread = n * (n * xx - x * x) * (t->squares / (double)t->labelled - mean * mean);
    return spread > 0 ? (n * xy - x * y) * (n * xy - x * y) / spread / 2 : 0;
}

static void find_leak(const struct leak *l, const struct suspect *s, size_t k, struct finding *f)
{
    struct guess *g = l->g;
    const struct guess_task *t = &g->tasks[k];
    const bool is_binary = t->loss == LOSS_BCE;
    double auc = 0.5;
    *f = (struct finding){.is_sure = true};
    if (is_equal(s, k, false))
        f->why = guess_print(g, "it equals %s in every row", t->name);
    else if (is_binary && is_equal(s, k, true))
        f->why = guess_print(g, "it equals 1 - %s in every row", t->name);
    else if (is_binary && is_pure(s, k))
        f->why = guess_print(g, "each of its %zu values fully determines %s", s->tally.n, t->name);
    if (f->why) return;
    /* An amount that is mostly 0, such as a revenue, has two classes too. */
    if (is_binary || (t->low == 0 && 2 * t->positives < t->labelled)) *f = find_step(l, s, k);
    else f->evidence = evidence_of_trend(s, t, k);
    if (is_binary && !f->is_sure && guess_is_number(s->c->profile)) auc = s->auc[k];
    auc = fmax(auc, 1 - auc);
    /* A measurement may nearly settle a diagnosis, but hardly what a user will do. */
    if (auc >= (l->is_log ? very_well : too_well))
        *f = (struct finding){guess_print(g, "by itself it predicts %s with AUC %.4f", t->name, auc), auc >= too_well, 0};
    /* The standard error of a random AUC is at most about 1 / sqrt(12 n), with n rows of the rarer class. */
    double rarer = fmin((double)t->positives, (double)(t->labelled - t->positives));
    f->evidence = fmax(f->evidence, 6 * rarer * (auc - 0.5) * (auc - 0.5));
    if (f->why && is_known_before(l->log, s->c)) f->why = NULL;
}

static enum status judge(const struct leak *l, const struct suspect *s)
{
    struct guess_column *c = s->c;
    const char *doubt = NULL;
    const bool is_kept = guess_contains(l->log->q->ids.v, l->log->q->ids.n, c->name);
    const bool is_deed = l->is_log && name_tells_deed(c->name);
    double evidence = 0;
    if (c->doubt && (c->read || c->distinct > 2) && is_known_before(l->log, c)) c->doubt = NULL;
    for (size_t k = 0; k < l->g->n_tasks && !c->doubt; k++) {
        struct finding f;
        find_leak(l, s, k, &f);
        if (f.why && f.is_sure && !is_kept)
            c->doubt = c->leak = guess_print(l->g, "label leak: %s", f.why);
        if (!doubt) doubt = f.why;
        evidence = fmax(evidence, f.evidence);
    }
    /* Few columns have the name of an action, so these need less evidence. */
    bool is_open = is_deed || (l->log->user.c && l->log->item.c && !name_tells_known(c->name));
    if (is_open && !is_kept && !c->doubt && evidence > fmath_log(is_deed ? 1e3 : 1e8) && is_of_row(l->log, c)) {
        if (is_deed && c->distinct == 2) c->doubt = guess_outcome;
        l->may_be_outcome[c - l->g->columns] |= !doubt || !l->of_labels;
    }
    if (c->doubt) return guess_leave_out(c, c->doubt);
    if (doubt && l->of_labels)
        log_line(LOG_WARN, "init", "column '%s' may leak the label: %s; if it is unknown at prediction time, "
                 "remove the feature, or name it with --label", c->name, doubt);
    return ST_OK;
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
    const struct guess_column *c = guess_find(g, t->label);
    /* Of an expression, only the range and the mean are known. */
    const struct guess_profile computed = {.values = 1, .numbers = 1, .low = t->low, .high = t->high,
        .usual_low = t->low, .usual_high = t->high, .usual_mean = t->sum / (double)t->labelled};
    t->loss = guess_loss_of_column(c ? c->profile : &computed);
    return ST_OK;
}

static enum status look_again(struct log_reading *log, struct guess *g, bool *may_be_outcome, struct error *err)
{
    struct leak l = {g, log, log->list.c || log->user.c || g->when, .of_labels = g == log->g};
    l.may_be_outcome = may_be_outcome;
    enum status st = set_up(&l, err);
    if (st == ST_OK) st = guess_label_values(g, guess_rows(g, log->q->rows), l.n_suspects + 1, add_block, &l, err);
    if (st == ST_OK) st = parallel_for(guess_threads(g->rows_seen), l.n_suspects, measure_aucs, &l, err);
    for (size_t k = 0; st == ST_OK && k < g->n_tasks; k++) st = decide_loss(g, &g->tasks[k], err);
    for (size_t i = 0; i < l.n_suspects; i++) {
        if (st == ST_OK) st = judge(&l, &l.suspects[i]);
        tally_close(&l.suspects[i].tally);
    }
    return st;
}

/* Values cannot tell context from an outcome, so this is a warning only if a name adds to the doubt. */
static enum status tell_unsure(struct guess *g, const bool *may_be_outcome)
{
    const char *names = NULL;
    bool has_deed = false;
    for (size_t i = 0; i < g->n_columns; i++) {
        if (!may_be_outcome[i] || g->columns[i].kind >= GUESS_LABEL) continue;
        names = guess_append(g, names, ", ", g->columns[i].name);
        has_deed |= name_tells_deed(g->columns[i].name);
    }
    if (names)
        log_line(has_deed ? LOG_WARN : LOG_INFO, "init",
                 "init is unsure whether these features are context or outcomes that leak a label: %s; "
                 "if one is unknown at prediction time, remove it, or name it with --label", names);
    return ST_OK;
}

/* What follows a click is a leak even if the click is no label, so dropped flags are tried as labels too. */
enum status guess_leaks(struct log_reading *log, struct error *err)
{
    enum { MOST_FLAGS = 8 };
    struct guess_task flags[MOST_FLAGS];
    struct guess g = *log->g;
    g.tasks = flags;
    g.n_tasks = 0;
    bool *may_be_outcome = arena_take(g.arena, g.n_columns, sizeof *may_be_outcome);
    if (!may_be_outcome) return guess_no_memory(err);
    TRY(look_again(log, log->g, may_be_outcome, err));
    for (struct guess_column *c = g.columns; c < g.columns + g.n_columns; c++) {
        if (!c->doubt || c->kind == GUESS_LABEL || c->kind == GUESS_TIME) continue;
        guess_leave_out(c, c->doubt);
        const struct guess_profile *p = c->profile;
        bool is_flag = c->distinct == 2 && p->texts[1] && p->low == 0 && p->high == (p->numbers > 0) &&
                       values_truth(raw_text_of(p->texts[0])) + values_truth(raw_text_of(p->texts[1])) == 1;
        if (is_flag && g.n_tasks < MOST_FLAGS)
            flags[g.n_tasks++] = (struct guess_task){.name = c->name, .label = c->name};
    }
    if (g.n_tasks) TRY(look_again(log, &g, may_be_outcome, err));
    /* Without --label, an outcome that only its values revealed gets a task like the others. */
    for (size_t k = 0; log->g->tasks->picked && k < g.n_tasks; k++) {
        struct guess_column *c = guess_find(&g, flags[k].label);
        if (c->why == guess_outcome) TRY(guess_pick_outcome(log->g, c, flags[k], err));
    }
    return tell_unsure(log->g, may_be_outcome);
}

/* A label that is the same on every row teaches nothing, and training refuses it: the
 * others go on without it. */
enum status guess_drop_constant(struct guess *g, bool keep, struct error *err)
{
    struct guess_task *idle = arena_take(g->arena, g->n_tasks, sizeof *idle);
    if (!idle) return guess_no_memory(err);
    size_t n = 0, n_useful = 0;
    for (size_t k = 0; k < g->n_tasks; k++) n_useful += !g->tasks[k].is_nearly_always;
    for (size_t k = 0; k < g->n_tasks; k++) {
        const struct guess_task *t = &g->tasks[k];
        if (t->is_nearly_always)
            log_line(LOG_WARN, "init", "'%s' is 1 in %.4g%% of the rows, so %s", t->name, 100 * t->sum / (double)t->labelled,
                     n_useful ? "it gets no task; --label makes it one" : "its task has little to learn; --label names another");
        if (t->is_nearly_always && n_useful)
            guess_leave_out(guess_find(g, t->picked), "an outcome that nearly every row has");
        else if (t->low < t->high || !g->whole)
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
