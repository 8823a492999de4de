/* Forecasts the next value of a measurement, and says how likely a value is by chance. The
 * forecast is the weighted mean of a grid of Kalman filters, each of which assumes other sizes of
 * the noise (series.h). A series is plain data, which checkpoints store as it is. */
#include "worker/guard/series.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/math/divergence.h"
#include "common/math/fmath.h"

/* One assumed size of a kind of noise, in the grid of Kalman filters. The noise between passes (scatter) and the
 * drift are standard deviations relative to the level. Clustering of rows multiplies the sampling variance. */
struct choice {
    double size, prior;
};
static const struct choice scatters[] = {{0, 0.3}, {0.03, 0.3}, {0.07, 0.25}, {0.15, 0.12}, {0.3, 0.028}, {0.8, 0.002}};
static const struct choice drifts[] = {{0.003, 0.4}, {0.02, 0.3}, {0.05, 0.2}, {0.12, 0.1}};
static const struct choice clusterings[] = {{1, 0.5}, {1.6, 0.35}, {3, 0.13}, {8, 0.02}};
enum {
    N_SCATTERS = sizeof scatters / sizeof *scatters,
    N_DRIFTS = sizeof drifts / sizeof *drifts,
    N_CLUSTERINGS = sizeof clusterings / sizeof *clusterings,
    N_FILTERS = N_SCATTERS * N_DRIFTS * N_CLUSTERINGS
};

/* A cap on the squared error, in variances, by which one value lowers a Kalman filter's log likelihood. Without it,
 * one outlier would give all weight to the filter that assumes the most noise, which would hide the next outlier. */
static const double MOST_PENALTY = 12;
static const double LEAST_VARIANCE = 1e-12;

/* These decide when a measurement that has jumped counts as back to normal. A value still belongs to the new level
 * if its squared distance from that level is at most MOST_NOISE variances, and less than HYSTERESIS times its
 * squared distance from the usual level. The rule is cautious: deciding "normal" too early would mix faulty values
 * into the usual level for good, while deciding it too late only sets one sound pass aside. */
static const double MOST_NOISE = 9, HYSTERESIS = 3;

void series_add(struct series *s, struct point p)
{
    assert(s->n <= SERIES_POINTS);
    if (s->n == SERIES_POINTS) memmove(s->points, s->points + 1, --s->n * sizeof p);
    s->points[s->n++] = p;
}

struct series_range series_range(const struct series *s, size_t first, size_t end)
{
    assert(first < end && end <= s->n);
    struct series_range r = {HUGE_VAL, -HUGE_VAL, 0};
    for (size_t i = first; i < end; i++) {
        r.low = fmin(r.low, (double)s->points[i].value);
        r.high = fmax(r.high, (double)s->points[i].value);
        r.mean += (double)s->points[i].value / (double)(end - first);
    }
    return r;
}

/* The scales of the noise, which all Kalman filters of a series share. */
struct units {
    double variance; /* the sampling variance of a single observation */
    double scale;    /* the unit in which the noise between passes and the level's drift are given */
    double least;    /* the smallest rate that so many observations can distinguish from 0 */
};

/* Measures the scales of the noise from all values of a series. A share gets half a positive and half a negative, so
 * that its variance is never 0. */
static struct units units_of(const struct series *s, enum series_kind kind)
{
    double n = 0, sum = 0, variances = 0;
    for (const struct point *p = s->points; p < s->points + s->n; p++) {
        n += (double)p->n;
        sum += (double)p->n * (double)p->value;
        variances += (double)p->n * (double)p->variance;
    }
    if (kind == SERIES_SHARE) {
        double share = (sum + 0.5) / (n + 1), variance = share * (1 - share);
        return (struct units){variance, variance, 0.5 / (n + 1)};
    }
    return (struct units){fmax(variances / n, LEAST_VARIANCE), kind == SERIES_LOG2 ? M_LOG2E : fabs(sum / n), 0};
}

struct filter {
    double scatter, drift,
        sampling; /* the assumed variances: between passes, of the level's drift, of one observation */
    double level, earlier,
        variance; /* the estimated level, that before the newest value, and the estimate's variance */
    double log_weight;
};

static double noise_of(const struct filter *f, struct point p)
{
    return f->scatter + f->sampling / (double)p.n;
}

/* Runs a Kalman filter over the series. Its weight gains the log likelihood of each point, given
 * those before it. */
static void run_filter(struct filter *f, const struct series *s)
{
    f->level = f->earlier = (double)s->points[0].value;
    f->variance = noise_of(f, s->points[0]);
    for (const struct point *p = s->points + 1; p < s->points + s->n; p++) {
        double own = f->variance + f->drift * (p->turn - p[-1].turn);
        double all = own + noise_of(f, *p), error = (double)p->value - f->level;
        f->log_weight -= (fmath_log(all) + fmin(error * error / all, MOST_PENALTY)) / 2;
        f->earlier = f->level;
        f->level += error * own / all;
        f->variance = own * (1 - own / all);
    }
}

/* Makes the Kalman filter for one of the N_FILTERS assumed combinations of noise sizes. Its weight starts as the
 * prior probability of that combination. */
static struct filter make_filter(size_t index, struct units u)
{
    assert(index < N_FILTERS);
    struct choice scatter = scatters[index % N_SCATTERS], drift = drifts[index / N_SCATTERS % N_DRIFTS],
                  clustering = clusterings[index / N_SCATTERS / N_DRIFTS];
    return (struct filter){.scatter = scatter.size * scatter.size * u.scale * u.scale,
                           .drift = drift.size * drift.size * u.scale * u.scale,
                           .sampling = clustering.size * u.variance,
                           .log_weight = fmath_log(scatter.prior * drift.prior * clustering.prior)};
}

/* P(Z > z) of a standard normal, within 10 % (Boyd's bound on Mills' ratio). */
static double normal_tail(double z)
{
    double density = fmath_exp(-z * z / 2) / sqrt(2 * M_PI);
    return density * M_PI / ((M_PI - 1) * z + sqrt(z * z + 2 * M_PI));
}

/* The distance of the next value from the level, in standard deviations. A share uses the
 * binomial deviance, because a few positives are far from normally distributed. */
static double distance(const struct filter *f, const struct series *s, enum series_kind kind, struct units u,
                       struct point next)
{
    double variance = f->variance + f->drift * (next.turn - s->points[s->n - 1].turn) + noise_of(f, next);
    double value = (double)next.value;
    if (kind != SERIES_SHARE) return fabs(value - f->level) / sqrt(variance);
    double level = fmin(fmax(f->level, u.least), 1 - u.least);
    return sqrt(fmax(2 * share_divergence(value, level) * u.variance / variance, 0));
}

struct forecast series_forecast(const struct series *s, enum series_kind kind, struct point next)
{
    assert(s->n);
    struct units u = units_of(s, kind);
    struct filter filters[N_FILTERS];
    double best = -HUGE_VAL, all = 0;
    for (size_t i = 0; i < N_FILTERS; i++) {
        filters[i] = make_filter(i, u);
        run_filter(&filters[i], s);
        best = fmax(best, filters[i].log_weight);
    }
    /* The Kalman filters' weights are taken relative to the best, so that they cannot all underflow. */
    struct forecast sum = {0};
    for (const struct filter *f = filters; f < filters + N_FILTERS; f++) {
        double weight = fmath_exp(f->log_weight - best);
        all += weight;
        sum.level += weight * f->level;
        sum.earlier += weight * f->earlier;
        sum.chance += weight * normal_tail(distance(f, s, kind, u, next));
    }
    return (struct forecast){sum.level / all, sum.earlier / all, sum.chance / all};
}

/* The squared distance of a value from a level, in variances of one observation. */
static double squared_gap(enum series_kind kind, struct units u, double value, double level)
{
    if (kind != SERIES_SHARE) return (value - level) * (value - level) / u.variance;
    return 2 * share_divergence(value, fmin(fmax(level, u.least), 1 - u.least));
}

bool series_stays_changed(const struct series *changed, enum series_kind kind, double usual, struct point next)
{
    assert(changed->n);
    double n = 0, sum = 0, value = (double)next.value;
    for (const struct point *p = changed->points; p < changed->points + changed->n; p++) {
        n += (double)p->n;
        sum += (double)p->n * (double)p->value;
    }
    double level = sum / n;
    bool is_on_its_side = (value - usual) * (level - usual) > 0;
    if (!is_on_its_side) return false;
    struct units u = units_of(changed, kind);
    double from_changed = squared_gap(kind, u, value, level);
    double from_usual = squared_gap(kind, u, value, usual);
    bool may_be_noise = from_changed < MOST_NOISE * (1 / n + 1 / (double)next.n);
    return from_changed < (may_be_noise ? HYSTERESIS : 1) * from_usual;
}
