/* Fits a piecewise linear calibration map to labelled logits by Newton's method, with a penalty for leaving a prior
 * map.
 *
 * The unknowns x describe d, the fitted map minus the prior map. x[j] is the slope of d between knots j and j + 1,
 * and x[LEVEL] is the value of d at the points' mean logit. So d(z) is the dot product of x and basis(z). The fitted
 * map must be increasing, which gives each x[j] a lower bound. */
#include "worker/calibrate/map_fit.h"

#include <math.h>
#include <string.h>

#include "common/math/cholesky.h"
#include "common/math/fmath.h"

enum { PIECES = CALIBRATION_KNOTS - 1, LEVEL = PIECES, N = PIECES + 1 };
enum { MOST_ITERATIONS = 100, MOST_HALVINGS = 40 };
#define ENOUGH 1e-9 /* a Newton step that lowers the loss by less ends the search */

struct problem {
    const struct map_point *points;
    size_t n;
    const struct map_prior *prior;
    double centre, least[N];
};

/* Returns the fraction, from 0 to 1, of one linear segment of the calibration map that lies below the logit z. */
static double covered(size_t piece, double z)
{
    double part = z + CALIBRATION_REACH - (double)piece;
    return part < 0 ? 0 : part > 1 ? 1 : part;
}

/* Returns the calibrated logit of z for the unknowns x, and sets basis[] to its derivatives by x. */
static double value_at(const struct problem *p, const double *x, double z, double *basis)
{
    double value = calibration_map_value(&p->prior->map, z);
    for (size_t j = 0; j < PIECES; j++) basis[j] = covered(j, z) - covered(j, p->centre);
    basis[LEVEL] = 1;
    for (size_t j = 0; j < N; j++) value += x[j] * basis[j];
    return value;
}

/* The points' log loss, plus the prior's penalties on the level, the slopes and their bends. */
static double objective(const struct problem *p, const double *x)
{
    double basis[N], sum = p->prior->level * x[LEVEL] * x[LEVEL] / 2;
    for (size_t j = 0; j < PIECES; j++) {
        double bend = j ? x[j] - x[j - 1] : 0;
        sum += (p->prior->slope * x[j] * x[j] + p->prior->bend * bend * bend) / 2;
    }
    for (const struct map_point *q = p->points; q < p->points + p->n; q++) {
        double value = value_at(p, x, q->logit, basis);
        sum += q->weight * fmath_softplus(value) - q->positive * value;
    }
    return sum;
}

/* ---- Newton's step ---- */

struct derivatives {
    double gradient[N], hessian[N][N]; /* only the Hessian's lower triangle */
};

static void add_prior(const struct map_prior *prior, const double *x, struct derivatives *d)
{
    for (size_t j = 0; j < N; j++) {
        double precision = j == LEVEL ? prior->level : prior->slope;
        d->gradient[j] += precision * x[j];
        d->hessian[j][j] += precision;
    }
    for (size_t j = 1; j < PIECES; j++) {
        d->gradient[j] += prior->bend * (x[j] - x[j - 1]);
        d->gradient[j - 1] -= prior->bend * (x[j] - x[j - 1]);
        d->hessian[j][j] += prior->bend;
        d->hessian[j - 1][j - 1] += prior->bend;
        d->hessian[j][j - 1] -= prior->bend;
    }
}

/* Adds the derivatives of the points' log loss. */
static void add_points(const struct problem *p, const double *x, struct derivatives *d)
{
    double basis[N];
    for (const struct map_point *q = p->points; q < p->points + p->n; q++) {
        double score = fmath_sigmoid(value_at(p, x, q->logit, basis));
        double curvature = q->weight * score * (1 - score);
        for (size_t i = 0; i < N; i++) {
            if (basis[i] == 0) continue;
            d->gradient[i] += (q->weight * score - q->positive) * basis[i];
            for (size_t j = 0; j <= i; j++) d->hessian[i][j] += curvature * basis[i] * basis[j];
        }
    }
}

/* Fixes each slope that presses against its lower bound for this Newton step. */
static void hold_at_bounds(const struct problem *p, const double *x, struct derivatives *d)
{
    for (size_t i = 0; i < PIECES; i++) {
        if (x[i] > p->least[i] || d->gradient[i] <= 0) continue;
        for (size_t j = 0; j < N; j++) d->hessian[i][j] = d->hessian[j][i] = 0;
        d->hessian[i][i] = 1;
        d->gradient[i] = 0;
    }
}

/* Takes one Newton step from x, and halves its length until the loss does not rise. Updates *loss, and returns by
 * how much it fell. */
static double improve(const struct problem *p, double *x, double *loss)
{
    struct derivatives d = {0};
    add_prior(p->prior, x, &d);
    add_points(p, x, &d);
    hold_at_bounds(p, x, &d);
    cholesky_solve((double *)d.hessian, N, d.gradient);
    double next[N], length = 1;
    for (size_t halvings = 0; halvings < MOST_HALVINGS; halvings++) {
        for (size_t j = 0; j < N; j++) next[j] = fmax(x[j] - length * d.gradient[j], p->least[j]);
        double next_loss = objective(p, next), gain = *loss - next_loss;
        length /= 2;
        if (!(gain >= 0)) continue;
        memcpy(x, next, sizeof next);
        *loss = next_loss;
        return gain;
    }
    return 0;
}

/* ---- the whole ---- */

/* Sets up the fit of a piecewise linear calibration map. Its offset is measured at the points' mean logit. Lower
 * bounds keep each piece's slope at MAP_LEAST_SLOPE or more, or at the prior map's slope if that is less. */
static struct problem problem_of(const struct map_point *points, size_t n, const struct map_prior *prior)
{
    struct problem p = {.points = points, .n = n, .prior = prior};
    double weight = 0;
    for (size_t i = 0; i < n; i++) {
        weight += points[i].weight;
        p.centre += points[i].weight * points[i].logit;
    }
    p.centre /= weight;
    for (size_t j = 0; j < PIECES; j++) {
        double slope = 1 + (double)prior->map.shift[j + 1] - (double)prior->map.shift[j];
        p.least[j] = fmin(MAP_LEAST_SLOPE - slope, 0);
    }
    p.least[LEVEL] = -(double)INFINITY;
    return p;
}

struct calibration_map map_fit(const struct map_point *points, size_t n, const struct map_prior *prior)
{
    const struct problem p = problem_of(points, n, prior);
    struct calibration_map map;
    double x[N] = {0}, basis[N], loss = objective(&p, x);
    for (size_t i = 0; i < MOST_ITERATIONS; i++)
        if (improve(&p, x, &loss) < ENOUGH) break;
    for (size_t j = 0; j < CALIBRATION_KNOTS; j++) {
        double z = (double)j - CALIBRATION_REACH;
        map.shift[j] = (float)(value_at(&p, x, z, basis) - z);
    }
    return map;
}
