/* Checks one measurement of a pass against its earlier values, and puts a finding into words. It keeps no state. The
 * number of a rule is stored in checkpoints, and must never change. */
#include "worker/guard/rules.h"

#include <math.h>
#include <stdio.h>

#include "common/base/hash.h"
#include "common/math/divergence.h"
#include "common/math/fmath.h"

/* The significance levels of the rules: the largest chance that noise alone breaks one. Rules on labels get a looser
 * level than those on features, because there are few of them, and damaged labels are the hardest to detect. */
static const double LABEL_CHANCE = 1e-3, OTHER_CHANCE = 1e-5;

/* Measurements drift with time, so a rule's tolerance grows with the periods since the last sound pass. It grows
 * only for this many periods, or a lasting fault would in the end fall within it. */
enum { MOST_DRIFT = 8 };

/* A recall rises steeply while the model is new, so its first values are dropped from its history (after_rise()). At
 * least this many values must remain. */
enum { LEAST_AFTER_RISE = 3 };

static const struct {
    const char *name;
    uint64_t number; /* stands for the rule in checkpoints */
    enum series_kind kind;
} rules[N_RULES] = {
    [RULE_SEEN] = {"seen_rows", 0, SERIES_SHARE},          [RULE_KNOWN] = {"unknown_ids", 1, SERIES_SHARE},
    [RULE_PAIRS] = {"shared_ids", 14, SERIES_SHARE},       [RULE_FILLED] = {"empty_feature", 2, SERIES_SHARE},
    [RULE_VARIED] = {"constant_feature", 3, SERIES_SHARE}, [RULE_FLOOD] = {"id_flood", 10, SERIES_SHARE},
    [RULE_SCALE] = {"feature_scale", 4, SERIES_LOG2},      [RULE_COPIES] = {"repeated_rows", 5, SERIES_SHARE},
    [RULE_LABELLED] = {"missing_labels", 6, SERIES_SHARE}, [RULE_RATE] = {"label_rate", 7, SERIES_SHARE},
    [RULE_SIZE] = {"label_scale", 8, SERIES_LOG2},         [RULE_LEAK] = {"label_leak", 11, SERIES_SHARE},
    [RULE_TOO_GOOD] = {"too_good", 12, SERIES_SHARE},      [RULE_SIGNAL] = {"label_signal", 9, SERIES_RELATIVE},
    [RULE_RECALL] = {"low_recall", 13, SERIES_SHARE},
};

const char *rule_name(enum rule rule)
{
    return rules[rule].name;
}

uint64_t rule_key(enum rule rule, uint64_t subject)
{
    return hash_pair(subject, rules[rule].number);
}

bool rule_may_last(const struct reading *r)
{
    return !r->all_equal && r->rule != RULE_LEAK && r->rule != RULE_TOO_GOOD;
}

/* ---- large changes ---- */

/* The sign of the change if its size reaches the limit; else 0. */
static int beyond(double change, double limit)
{
    return (change >= limit) - (change <= -limit);
}

/* The direction of a large change of a rate, or 0. A rate near 1 cannot double, but the share of
 * the negatives can halve. */
static int rate_change(double value, double usual)
{
    if (value > RULE_RATE_FACTOR * usual || 1 - usual > 2 * (1 - value)) return 1;
    return -(usual > RULE_RATE_FACTOR * value || 1 - value > 2 * (1 - usual));
}

bool rule_signal_is_lost(double value, double usual)
{
    return value < 0.25 * usual && usual >= 0.1;
}

/* The direction of a change from `usual` that is large enough to matter, or 0. */
static int large_change(const struct reading *r, const struct series *history, double usual)
{
    double value = (double)r->point.value;
    switch (r->rule) {
    case RULE_KNOWN:
    case RULE_LABELLED:
        return -(value < 0.5 * usual);
    case RULE_RECALL:
        return -(value < 0.4 * usual);
    case RULE_FILLED:
        return -(value < 0.6 * usual && usual >= 0.05);
    case RULE_VARIED:
        return -(value < 0.1 * usual);
    case RULE_SCALE:
        return beyond(value - usual, 5); /* 5 in log2 is a factor of 32 */
    case RULE_COPIES: {
        /* A larger pass has more rows that are equal by chance, so the limit on duplicates grows with its size
         * relative to the last pass. */
        double growth = (double)(r->point.rows / history->points[history->n - 1].rows);
        return value > 0.1 + 3 * usual * fmax(growth, 1);
    }
    case RULE_RATE:
        return rate_change(value, usual);
    case RULE_SIZE:
        return beyond(value - usual, 0.58); /* the values are log2 of the labels' size, so this is a factor of 1.5 */
    case RULE_SIGNAL:
        return -rule_signal_is_lost(value, usual);
    default:
        return 0;
    }
}

/* A first test of whether a measurement may break its rule: it must be far from the lowest or the highest of its
 * earlier values. For RULE_VARIED and RULE_SCALE, it must be far from all earlier values. A feature such as the hour
 * is constant within a pass and jumps between passes, and would otherwise break these two rules. */
static bool may_be_broken(const struct reading *r, const struct series *history)
{
    struct series_range range = series_range(history, 0, history->n);
    int from_low = large_change(r, history, range.low), from_high = large_change(r, history, range.high);
    if (r->rule == RULE_VARIED) return history->n >= 4 && range.low >= 0.2 && from_low;
    if (r->rule == RULE_SCALE) return history->n >= 4 && from_low && from_low == from_high;
    return from_low || from_high;
}

/* Whether the model has predicted a changed label rate, as it does for a different mix of traffic. */
static bool was_predicted(const struct reading *r, double usual)
{
    double value = (double)r->point.value;
    bool has_rates = r->predicted > 0 && value > 0 && usual > 0;
    if (r->rule != RULE_RATE || !has_rates) return false;
    double from_prediction = fabs(fmath_log(value / r->predicted));
    double from_usual = fabs(fmath_log(value / usual));
    return 3 * from_prediction < from_usual;
}

/* Returns a measurement's history without its first values, if all of them are below all later ones. */
static struct series after_rise(const struct series *history)
{
    size_t n = history->n, first = 0;
    for (size_t i = 1; i + LEAST_AFTER_RISE <= n; i++)
        if (series_range(history, 0, i).high < series_range(history, i, n).low) first = i;
    struct series later = {0};
    for (size_t i = first; i < n; i++) series_add(&later, history->points[i]);
    return later;
}

/* Forecasts the next value of a rule's measurement. For a recall, the first values of its history are dropped,
 * because a recall rises many times over while the model learns. The forecast would take that rise for noise, and
 * then excuse even a fall to the recall of chance. */
static struct forecast forecast_of(enum rule rule, const struct series *history, struct point next)
{
    if (rule != RULE_RECALL) return series_forecast(history, rules[rule].kind, next);
    const struct series later = after_rise(history);
    return series_forecast(&later, rules[rule].kind, next);
}

/* Checks a measurement against its forecast. The rule is broken by a deviation that is both large and too unlikely
 * to be noise. It holds all the same if the value only returns to the level before the last pass, or if the model
 * has predicted the new label rate. */
static struct finding check_level(const struct reading *r, const struct series *history, size_t n_tasks)
{
    const struct finding holds = {0};
    if (!may_be_broken(r, history)) return holds;
    /* Limits how many periods of drift the forecast allows for. Usually the tolerance grows with the periods since
     * the last sound pass. It does not grow if all labels of the pass are equal, since drift never causes that. Nor
     * does it for rules on the model's quality, since the model does not change while passes are set aside. */
    bool is_of_model = rule_needs_model(r->rule);
    uint32_t most = r->all_equal || is_of_model ? 1 : MOST_DRIFT;
    uint32_t last = history->points[history->n - 1].turn;
    struct point next = r->point;
    if (next.turn > last + most) next.turn = last + most;
    if (most > 1) next.turn += r->gap < MOST_DRIFT ? r->gap : MOST_DRIFT;
    struct forecast f = forecast_of(r->rule, history, next);
    int direction = large_change(r, history, f.level);
    bool of_labels = r->rule == RULE_RATE || r->rule == RULE_SIZE || is_of_model || r->has_effect;
    double most_chance = of_labels ? LABEL_CHANCE / (double)n_tasks : OTHER_CHANCE;
    bool may_be_noise = f.chance > most_chance;
    if (!direction || may_be_noise) return holds;
    /* If the previous pass was the odd one, and this value is much nearer to the level before it, the rule holds. */
    double value = (double)r->point.value;
    if (2 * fabs(value - f.earlier) < fabs(value - f.level)) return holds;
    return was_predicted(r, f.level) ? holds : (struct finding){direction, f.level, false};
}

/* Whether a feature's most frequent id also has unusually many rows, and not just a large share. A user's session is
 * a large share of a small pass, but no flood. */
static bool has_rows_of_flood(const struct reading *r, const struct series *history)
{
    double usual_rows = 0;
    for (const struct point *p = history->points; p < history->points + history->n; p++)
        usual_rows += (double)(p->value * p->rows) / history->n;
    return (double)r->point.value * (double)r->point.rows > 2 * usual_rows;
}

/* Checks for a flood, as from a bot: one id has a far larger share of the rows than the most frequent id usually
 * has. The rule is broken if that id's labels are far from expected. If its labels are ordinary, the id may just be
 * popular. It is then reported as suspect only if its share is also far above the highest share in any earlier pass.
 * Each earlier share is first reduced by two standard errors, since in a small pass some id gets a large share by
 * chance. */
static struct finding check_flood(const struct reading *r, const struct series *history)
{
    struct series_range range = series_range(history, 0, history->n);
    struct finding f = {.usual = range.mean};
    double share = (double)r->point.value, peak = 0;
    for (const struct point *p = history->points; p < history->points + history->n; p++)
        peak = fmax(peak, (double)p->value - 2 * sqrt((double)(p->value / p->n)));
    bool is_large = share > 1.5 * range.mean + 0.02 && has_rows_of_flood(r, history);
    double evidence = (double)r->point.n * share_divergence(share, fmax(range.mean, 1e-3));
    if (history->n < 3 || !is_large || evidence < 10) return f;
    f.direction = r->culprit != NULL;
    f.is_suspect = !r->culprit && share > fmax(fmax(3 * peak, 2 * range.mean), 0.05);
    return f;
}

/* Checks for a label leak: a feature, or the model's scores, now explain much of the labels' variance that they used
 * to leave unexplained. The measurement is compared with the older half of its history, so that a leak which grows
 * slowly is found too. The model's scores are not checked while the model is still improving. */
static struct finding check_leak(const struct reading *r, const struct series *history)
{
    size_t older = (history->n + 1) / 2, first_alike = 0;
    /* A feature with many ids is examined for leaks only in large passes. So the first passes of the history are
     * ignored if they examined fewer features than this pass (`variance` holds that count). They may have skipped
     * this feature, which may always have predicted the labels so well. */
    while (r->has_many_ids && history->points[first_alike].variance < r->point.variance)
        if (++first_alike == history->n) return (struct finding){0};
    if (older <= first_alike) older = first_alike + 1;
    struct series_range range = series_range(history, 0, older);
    struct finding f = {.usual = range.mean};
    if (r->rule == RULE_TOO_GOOD) {
        /* A model that is still learning improves without any leak. So this rule applies only if the model's quality
         * had levelled off by the end of the older half of the history. */
        if (older < 8) return f;
        double early = series_range(history, older / 2, 3 * older / 4).mean;
        double late = series_range(history, 3 * older / 4, older).mean;
        if (early < 0.01 || 1 - late < 0.9 * (1 - early)) return f;
    }
    /* The highest value of small passes is partly chance, and must not hide a feature that equals the label. For such a
     * feature, `level` takes one standard error off each value. A lower value is compared with the highest one, because
     * a sound number seems to explain more in a larger pass, where more rows share its bins. */
    bool explains_all = (double)r->point.value > 0.99;
    double rows = 0, level = explains_all ? range.mean : range.high;
    for (const struct point *p = history->points + first_alike; p < history->points + older; p++) {
        rows += (double)p->n;
        level = fmax(level, (double)p->value - sqrt(1 / (double)p->n));
    }
    /* A value within four standard errors of that level may be noise. */
    if ((double)r->point.value - level < 4 * sqrt(1 / (double)r->point.n + 1 / rows)) return f;
    double rise = (double)r->point.value - range.high;
    f.direction = rise > 0.4 * (1 - range.high);
    f.is_suspect = !f.direction && rise > 0.25 * (1 - range.high);
    return f;
}

struct finding rule_check(const struct reading *r, const struct series *history, size_t n_tasks)
{
    if (r->rule == RULE_SEEN) return (struct finding){.direction = r->point.value > 0};
    if (!history->n) return (struct finding){0};
    if (r->rule == RULE_FLOOD) return check_flood(r, history);
    if (r->rule == RULE_LEAK || r->rule == RULE_TOO_GOOD) return check_leak(r, history);
    /* A fault may replace regression labels by a constant of their usual size. Their mean size does not show that,
     * so labels that used to vary and are now all equal break the rule too. */
    bool is_constant = r->all_equal && r->point.n >= 30;
    bool has_varied = history->points[history->n - 1].variance > 0.1F;
    if (r->rule == RULE_SIZE && is_constant && has_varied) return (struct finding){.direction = -1};
    return check_level(r, history, n_tasks);
}

/* ---- pending changes ---- */

/* Whether `changed`, the measurements since a rule was first broken, differ clearly from the usual level. Only then
 * can a return to that level show that the fault is over. They do not differ if a fault has replaced regression
 * labels by a constant of their usual size. */
static bool has_own_level(const struct reading *r, const struct series *history, const struct series *changed,
                          struct finding f)
{
    if (r->rule != RULE_SIZE) return true;
    struct series_range range = series_range(changed, 0, changed->n);
    struct reading farthest = *r;
    farthest.point.value = (float)(f.direction > 0 ? range.high : range.low);
    return large_change(&farthest, history, f.usual) == f.direction;
}

struct finding rule_check_pending(const struct reading *r, const struct series *history, const struct series *changed,
                                  int direction)
{
    const struct finding holds = {0};
    if (!history->n || !changed->n || r->rule == RULE_SEEN) return holds;
    enum series_kind kind = rules[r->rule].kind;
    /* forecast_of() asks for the next measurement, but the forecast's level, which is all that is needed here, does
     * not depend on it. So the latest measurement is passed as a dummy. */
    struct point last = history->points[history->n - 1];
    struct finding f = {direction, forecast_of(r->rule, history, last).level, false};
    if (r->rule == RULE_FLOOD && !has_rows_of_flood(r, history)) return holds;
    if (was_predicted(r, f.usual) || !has_own_level(r, history, changed, f)) return holds;
    return series_stays_changed(changed, kind, f.usual, r->point) ? f : holds;
}

/* ---- words ---- */

static void explain_share(const char *subject, const struct reading *r, const char *verb, const char *what,
                          double usual, char *out, size_t size)
{
    snprintf(out, size, "%s%s %s %.3g%% %s, but %.3g%% is usual", subject, r->name, verb, 100 * (double)r->point.value,
             what, 100 * usual);
}

static void explain_factor(const char *what, const struct reading *r, struct finding f, char *out, size_t size)
{
    double factor = fmath_exp(fabs((double)r->point.value - f.usual) * M_LN2);
    int decimals = factor < 10;
    snprintf(out, size, "the %s %s are about %.*f times %s than usual", what, r->name, decimals, factor,
             f.direction > 0 ? "larger" : "smaller");
}

static void explain_unknown(const struct reading *r, struct finding f, char *out, size_t size)
{
    static const char *const causes[] = {
        [REPLACED_NOT] = "their spelling may have changed",
        [REPLACED_AT_RANDOM] = "few rows share an id, so they may be random",
        [REPLACED_AT_ONCE] = "they may have been hashed or renumbered",
    };
    snprintf(out, size, "%.3g%% of the ids of feature %s are new, but %.3g%% is usual; %s",
             100 * (1 - (double)r->point.value), r->name, 100 * (1 - f.usual), causes[r->replacement]);
}

void rule_explain(const struct reading *r, struct finding f, char *out, size_t size)
{
    double value = (double)r->point.value;
    switch (r->rule) {
    case RULE_SEEN:
        snprintf(out, size, "about %.0f%% of its rows are like rows that were learnt before", 100 * value);
        return;
    case RULE_KNOWN:
        explain_unknown(r, f, out, size);
        return;
    case RULE_FILLED:
        explain_share("feature ", r, "has a value in", "of the rows", f.usual, out, size);
        return;
    case RULE_VARIED:
        snprintf(out, size, "feature %s has the same value in %.3g%% of the rows, but %.3g%% is usual", r->name,
                 100 * (1 - value), 100 * (1 - f.usual));
        return;
    case RULE_FLOOD:
        snprintf(out, size,
                 "one id of feature %s has %.3g%% of the rows, but %.3g%% is usual for "
                 "the most frequent%s%s",
                 r->name, 100 * value, 100 * f.usual, r->culprit ? "; its labels are far from expected for task " : "",
                 r->culprit ? r->culprit : "");
        return;
    case RULE_SCALE:
        explain_factor("values of feature", r, f, out, size);
        return;
    case RULE_COPIES:
        explain_share("it", r, "repeats", "of its distinct rows", f.usual, out, size);
        return;
    case RULE_LABELLED:
        explain_share("task ", r, "has a label in", "of the rows", f.usual, out, size);
        return;
    case RULE_RATE:
        explain_share("task ", r, "has", "positive labels", f.usual, out, size);
        return;
    case RULE_RECALL:
        snprintf(out, size,
                 "the items of task %s do not match their users: its recall is %.3g, but "
                 "%.3g is usual",
                 r->name, value, f.usual);
        return;
    case RULE_SIZE:
        if (r->all_equal)
            snprintf(out, size, "task %s has the same label in all rows", r->name);
        else
            explain_factor("labels of task", r, f, out, size);
        return;
    case RULE_LEAK:
    case RULE_TOO_GOOD:
        snprintf(out, size,
                 "%s%s explains %.0f%% of the variance of task %s, but %.0f%% is usual; "
                 "the label may leak into a feature",
                 r->culprit ? "feature " : "the model", r->culprit ? r->culprit : "", 100 * value, r->name,
                 100 * f.usual);
        return;
    default:
        snprintf(out, size,
                 "the labels of task %s do not match their rows: their correlation with the "
                 "scores is %.2f, but %.2f is usual",
                 r->name, value, f.usual);
    }
}
