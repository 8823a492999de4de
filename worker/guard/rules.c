#include "worker/guard/rules.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "common/math/fmath.h"

/* The largest chance that noise breaks a rule. Labels get more of it than features, because
 * they are few and their damage is the hardest to see. */
static const double LABEL_CHANCE = 1e-3, OTHER_CHANCE = 1e-5;

static const struct {
    const char *name;
    enum series_kind kind;
} rules[N_RULES] = {
    [RULE_SEEN] = {"seen_rows", SERIES_SHARE},
    [RULE_KNOWN] = {"unknown_ids", SERIES_SHARE},
    [RULE_FILLED] = {"empty_feature", SERIES_SHARE},
    [RULE_VARIED] = {"constant_feature", SERIES_SHARE},
    [RULE_SCALE] = {"feature_scale", SERIES_LOG2},
    [RULE_COPIES] = {"repeated_rows", SERIES_SHARE},
    [RULE_LABELLED] = {"missing_labels", SERIES_SHARE},
    [RULE_RATE] = {"label_rate", SERIES_SHARE},
    [RULE_SIZE] = {"label_scale", SERIES_LOG2},
    [RULE_SIGNAL] = {"label_signal", SERIES_RELATIVE},
};

const char *rule_name(enum rule rule)
{
    return rules[rule].name;
}

/* ---- large changes ---- */

static int beyond(double change, double limit)
{
    return (change >= limit) - (change <= -limit);
}

/* A rate near 1 cannot double, but the share of the negatives can halve. */
static int rate_change(double value, double usual)
{
    if (value > 1.35 * usual || 1 - usual > 2 * (1 - value)) return 1;
    return -(usual > 1.35 * value || 1 - value > 2 * (1 - usual));
}

/* The direction of a change from `usual` that is large enough to matter, or 0. */
static int large_change(const struct reading *r, const struct series *history,
                        double usual)
{
    double value = (double)r->point.value;
    switch (r->rule) {
    case RULE_KNOWN:
    case RULE_LABELLED:
        return -(value < 0.5 * usual);
    case RULE_FILLED:
        return -(value < 0.6 * usual && usual >= 0.05);
    case RULE_VARIED:
        return -(value < 0.1 * usual);
    case RULE_SCALE:
        return beyond(value - usual, 5); /* a factor of 32 */
    case RULE_COPIES: {
        /* Chance repeats grow with the size of a pass. */
        double growth = (double)(r->point.rows / history->points[history->n - 1].rows);
        return value > 0.1 + 3 * usual * fmax(growth, 1);
    }
    case RULE_RATE:
        return rate_change(value, usual);
    case RULE_SIZE:
        return beyond(value - usual, 0.58); /* a factor of 1.5 */
    case RULE_SIGNAL:
        return -(value < 0.25 * usual && usual >= 0.1);
    default:
        return 0;
    }
}

/* Features of time, such as the hour, may be constant in a pass and jump between passes. So
 * two rules for features need a value that is far from all earlier ones. */
static bool may_be_broken(const struct reading *r, const struct series *history)
{
    struct series_range range = series_range(history);
    int from_low = large_change(r, history, range.low),
        from_high = large_change(r, history, range.high);
    if (r->rule == RULE_VARIED) return history->n >= 4 && range.low >= 0.2 && from_low;
    if (r->rule == RULE_SCALE)
        return history->n >= 4 && from_low && from_low == from_high;
    return from_low || from_high;
}

/* A different mix of traffic changes the label rate, but the model sees that coming. */
static bool was_predicted(const struct reading *r, double usual)
{
    double value = (double)r->point.value;
    return r->rule == RULE_RATE && r->predicted > 0 && value > 0 && usual > 0 &&
           3 * fabs(fmath_log(value / r->predicted)) < fabs(fmath_log(value / usual));
}

/* The reading itself has allowed for chance repeats, so it needs no history. */
static struct finding check_seen(const struct reading *r, const struct series *history)
{
    double usual = history->n ? series_range(history).low : 0;
    return (struct finding){r->point.value > 0 && usual == 0, usual};
}

struct finding rule_check(const struct reading *r, const struct series *history,
                          size_t n_tasks)
{
    const struct finding holds = {0};
    if (r->rule == RULE_SEEN) return check_seen(r, history);
    if (!history->n || !may_be_broken(r, history)) return holds;
    struct point next = r->point;
    /* The correlation drifts because the model learns, which it does not from passes that are set aside. */
    if (r->rule == RULE_SIGNAL) next.turn = history->points[history->n - 1].turn + 1;
    struct forecast f = series_forecast(history, rules[r->rule].kind, next);
    int direction = large_change(r, history, f.level);
    bool of_labels =
        r->rule == RULE_RATE || r->rule == RULE_SIZE || r->rule == RULE_SIGNAL;
    if (!direction ||
        f.chance > (of_labels ? LABEL_CHANCE / (double)n_tasks : OTHER_CHANCE))
        return holds;
    /* A return from the newest point to the level before it is no change. */
    double value = (double)r->point.value;
    if (2 * fabs(value - f.earlier) < fabs(value - f.level)) return holds;
    return was_predicted(r, f.level) ? holds : (struct finding){direction, f.level};
}

/* ---- words ---- */

static void explain_share(const char *subject, const struct reading *r, const char *verb,
                          const char *what, double usual, char *out, size_t size)
{
    snprintf(out, size, "%s%s %s %.3g%% %s, but %.3g%% is usual", subject, r->name, verb,
             100 * (double)r->point.value, what, 100 * usual);
}

static void explain_factor(const char *what, const struct reading *r, struct finding f,
                           char *out, size_t size)
{
    double factor = fmath_exp(fabs((double)r->point.value - f.usual) * M_LN2);
    snprintf(out, size, "the %s %s are about %.*f times %s than usual", what, r->name,
             factor<10, factor, f.direction> 0 ? "larger" : "smaller");
}

void rule_explain(const struct reading *r, struct finding f, char *out, size_t size)
{
    double value = (double)r->point.value;
    switch (r->rule) {
    case RULE_SEEN:
        snprintf(out, size, "about %.0f%% of its rows were already in pass %" PRIu64,
                 100 * value, r->pass);
        return;
    case RULE_KNOWN:
        snprintf(out, size,
                 "%.3g%% of the ids of feature %s are new, but %.3g%% is usual; their "
                 "spelling may have changed",
                 100 * (1 - value), r->name, 100 * (1 - f.usual));
        return;
    case RULE_FILLED:
        explain_share("feature ", r, "has a value in", "of the rows", f.usual, out, size);
        return;
    case RULE_VARIED:
        snprintf(
            out, size,
            "feature %s has the same value in %.3g%% of the rows, but %.3g%% is usual",
            r->name, 100 * (1 - value), 100 * (1 - f.usual));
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
    case RULE_SIZE:
        explain_factor("labels of task", r, f, out, size);
        return;
    default:
        snprintf(
            out, size,
            "the labels of task %s do not match their rows: their correlation with the "
            "scores is %.2f, but %.2f is usual",
            r->name, value, f.usual);
    }
}
