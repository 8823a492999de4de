/* Fits one calibration map (model/assemble/calibration.h) to labelled logits.
 *
 * The map minimises the log loss plus a Gaussian penalty for leaving a prior map, and no
 * piece of it has a slope below MAP_LEAST_SLOPE. With few rows it is close to a shifted and
 * scaled prior, as in Platt scaling; with many it bends wherever the labels say, as in
 * isotonic regression, but without its ties. The problem is convex, and is solved by a
 * projected Newton method in one fixed sequence of operations. */
#ifndef MTPS_WORKER_CALIBRATE_MAP_FIT_H
#define MTPS_WORKER_CALIBRATE_MAP_FIT_H

#include "model/assemble/calibration.h"

#define MAP_LEAST_SLOPE 0.05

/* The sums of rows with nearly the same logit, which lies within the outermost knots of the piecewise linear map. A
 * weight of 1 counts as one observation. */
struct map_point {
    double logit, weight, positive;
};

/* The prior of a fit: the difference d(z) between the fitted map and `map` has these precisions (1 / variance). */
struct map_prior {
    struct calibration_map map;
    double level; /* the penalty for shifting away from `map`, measured at the rows' mean logit */
    double slope; /* the penalty for each linear piece's slope differing from that of `map` */
    double bend;  /* the penalty for bending differently from `map` between neighbouring pieces */
};

/* Fits a calibration map to points[n]. They must have some weight, and the prior's precisions must be above 0. */
struct calibration_map map_fit(const struct map_point *points, size_t n, const struct map_prior *prior);

#endif
