/* The change of a metric from one ranking to another, with its standard error.
 *
 * A metric is a weighted mean over groups, and both rankings are measured on the same groups.
 * With the difference d and the weight w of each of n groups:
 *
 *   change = sum(w d) / sum(w)
 *   error  = sqrt(n / (n - 1) * sum(w^2 (d - change)^2)) / sum(w)
 *
 * That error is what resampling the groups gives in the limit of many resamples (the
 * infinitesimal jackknife). It needs only sums, so any union of sets of groups has one too. */
#ifndef MTPS_CLI_WEIGHTS_CHANGE_H
#define MTPS_CLI_WEIGHTS_CHANGE_H

#include <math.h>

/* The sums over users or requests from which a metric's change and its error follow. A zeroed struct is empty. */
struct change_sums {
    double n, w, wd, ww, wwd, wwdd;
};

/* A metric's change and its standard error. Both are NaN with fewer than two groups. */
struct change {
    double mean, error;
};

static inline void change_add(struct change_sums *s, double w, double d)
{
    s->n += 1;
    s->w += w;
    s->wd += w * d;
    s->ww += w * w;
    s->wwd += w * w * d;
    s->wwdd += w * w * d * d;
}

static inline void change_join(struct change_sums *s, const struct change_sums *more)
{
    s->n += more->n;
    s->w += more->w;
    s->wd += more->wd;
    s->ww += more->ww;
    s->wwd += more->wwd;
    s->wwdd += more->wwdd;
}

static inline struct change change_of(const struct change_sums *s)
{
    if (s->n < 2) return (struct change){NAN, NAN};
    double mean = s->wd / s->w;
    double squares = s->wwdd - 2 * mean * s->wwd + mean * mean * s->ww;
    return (struct change){mean, sqrt(fmax(squares, 0) * s->n / (s->n - 1)) / s->w};
}

#endif
