/* The recent values of one measurement of passes, such as a click rate, and how surprising a
 * new value is.
 *
 * A value is a level plus three kinds of noise:
 *
 *   sampling   shrinks with the rows of the pass; larger if rows come in clusters
 *   scatter    differs from pass to pass, however many rows there are
 *   drift      of the level itself, which covers the daily rhythm
 *
 * Their sizes are not known. A Kalman filter runs for each combination on a grid, and the
 * filters are weighted by how well they have predicted the series. So a short series
 * tolerates much, and a long and steady one little. A series is plain data. */
#ifndef MTPS_WORKER_GUARD_SERIES_H
#define MTPS_WORKER_GUARD_SERIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum series_kind {
    SERIES_SHARE,    /* the values are shares from 0 to 1, with binomial noise */
    SERIES_RELATIVE, /* the noise between passes and the drift are proportional to the values' level */
    SERIES_LOG2      /* the values are logarithms, so noise and drift act as factors */
};

struct point {
    float value;    /* the measured mean */
    float n;        /* the observations that the mean is over */
    float variance; /* of one observation; unused for shares, but RULE_LEAK keeps its count of features here */
    float rows;     /* the number of rows in the pass */
    uint32_t turn;  /* the number of the pass's period (periods.h) */
};

enum { SERIES_POINTS = 72 };

struct series {
    uint32_t n;
    struct point points[SERIES_POINTS]; /* oldest first */
};

/* Appends one pass's value. A full series forgets its oldest one. */
void series_add(struct series *s, struct point p);

struct series_range {
    double low, high, mean;
};
/* Returns the range of the points [first, end). This function and series_forecast() need at least one point. */
struct series_range series_range(const struct series *s, size_t first, size_t end);

struct forecast {
    double level;   /* the expected value */
    double earlier; /* the forecast that the series would give without its newest value */
    double chance;  /* the probability of a value at least as far from the level, on the same side */
};
struct forecast series_forecast(const struct series *s, enum series_kind kind, struct point next);

/* After a measurement, such as a click rate, has jumped from its `usual` level, tells whether the next value still
 * belongs to the new level. `changed` has the values since the jump. It does if it is nearer to their mean than to
 * `usual`. It also does if sampling noise explains its distance from their mean, unless it has gone about two thirds
 * of the way back to `usual`, or further. */
bool series_stays_changed(const struct series *changed, enum series_kind kind, double usual, struct point next);

#endif
