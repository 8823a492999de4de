/* Fits the weights by Newton's method. A weight stays at its lower bound while the gradient pushes it outwards. */
#include "serve/score/blend/choices.h"

#include <assert.h>
#include <string.h>

#include "common/math/cholesky.h"
#include "common/math/fmath.h"

enum { MOST_STEPS = 50, MOST_HALVINGS = 20, N = CHOICE_MOST_TERMS };

static const double PENALTY = 2; /* the L2 penalty on the weights, against the summed loss: a prior of variance 1/2 */
static const double LEAST_GAIN = 0.01; /* the fit ends once a step lowers the summed loss by fewer nats */

struct point {
    double weights[N], loss, gradient[N];
    double hessian[N * N]; /* the lower triangle of [n_terms, n_terms] */
};

double choice_weight(const struct choice *c)
{
    double sum = 0;
    for (size_t i = 0; i < c->n_chosen; i++) sum += c->weights[i];
    return sum;
}

/* The softmax sums over one user's candidates, for the gradient and the Hessian. `top` is the highest score. With
 * each candidate weighted by exp(score - top), `total` sums 1, `first` its terms, and `second` their products. */
struct moments {
    double top, total, first[N], second[N * N];
};

static void find_moments(const struct choice *c, const double *weights, size_t d, struct moments *m)
{
    m->top = -INFINITY;
    m->total = 0;
    memset(m->first, 0, d * sizeof *m->first);
    memset(m->second, 0, d * d * sizeof *m->second);
    for (size_t i = 0; i < c->n; i++) m->top = fmax(m->top, choice_score(c->terms + i * d, weights, d));
    for (const float *x = c->terms; x < c->terms + c->n * d; x += d) {
        const double odds = fmath_exp(choice_score(x, weights, d) - m->top);
        m->total += odds;
        for (size_t j = 0; j < d; j++) {
            if (x[j] == 0) continue;
            const double weighted = odds * (double)x[j];
            m->first[j] += weighted;
            for (size_t k = 0; k <= j; k++) m->second[j * d + k] += weighted * (double)x[k];
        }
    }
}

static void add_choice(const struct choice *c, size_t d, struct point *at)
{
    const double weight = choice_weight(c);
    struct moments m;
    find_moments(c, at->weights, d, &m);
    at->loss += weight * (m.top + fmath_log(m.total));
    for (size_t j = 0; j < d; j++) {
        const double mean = m.first[j] / m.total;
        at->gradient[j] += weight * mean;
        for (size_t k = 0; k <= j; k++)
            at->hessian[j * d + k] += weight * (m.second[j * d + k] - mean * m.first[k]) / m.total;
    }
    for (size_t i = 0; i < c->n_chosen; i++) {
        const float *x = c->terms + i * d;
        at->loss -= c->weights[i] * choice_score(x, at->weights, d);
        for (size_t j = 0; j < d; j++) at->gradient[j] -= c->weights[i] * (double)x[j];
    }
}

/* Computes the loss, its gradient and its Hessian at at->weights. */
static void evaluate(const struct choice_problem *p, struct point *at)
{
    const size_t d = p->n_terms;
    at->loss = 0;
    memset(at->hessian, 0, sizeof at->hessian);
    for (size_t j = 0; j < d; j++) {
        const double distance = at->weights[j] - p->prior[j];
        at->loss += PENALTY * distance * distance / 2;
        at->gradient[j] = PENALTY * distance;
        at->hessian[j * d + j] = PENALTY;
    }
    for (size_t i = 0; i < p->n; i++)
        if (p->choices[i].n_chosen) add_choice(&p->choices[i], d, at);
}

/* Solves for Newton's step, which is subtracted from the weights. The weights that `rests` marks do not move. */
static void solve_without(struct point at, const bool *rests, size_t d, double *step)
{
    for (size_t j = 0; j < d; j++) {
        step[j] = rests[j] ? 0 : at.gradient[j];
        for (size_t k = 0; k < j; k++)
            if (rests[j] || rests[k]) at.hessian[j * d + k] = 0;
    }
    cholesky_solve(at.hessian, d, step);
}

/* Finds the next Newton step. A weight at its bound is held there if the gradient pushes it outwards, or if the step
 * does, as can happen with similar terms. */
static void find_step(const struct choice_problem *p, const struct point *at, double *step)
{
    bool rests[N] = {false};
    for (size_t j = 0; j < p->n_terms; j++)
        rests[j] = p->is_fixed[j] || (at->weights[j] <= p->least[j] && at->gradient[j] > 0);
    for (bool is_blocked = true; is_blocked;) {
        solve_without(*at, rests, p->n_terms, step);
        is_blocked = false;
        for (size_t j = 0; j < p->n_terms; j++)
            if (at->weights[j] <= p->least[j] && step[j] > 0) is_blocked = rests[j] = true;
    }
}

/* Moves the weights along Newton's step as far as the first bound, or less if that raises the loss. False at the
 * optimum. */
static bool improve(const struct choice_problem *p, struct point *at)
{
    double step[N] = {0}, length = 1, expected_gain = 0;
    struct point next = {0};
    find_step(p, at, step);
    for (size_t j = 0; j < p->n_terms; j++) {
        expected_gain += at->gradient[j] * step[j] / 2;
        /* Going a little further makes sure that the bound is reached. */
        if (step[j] > 0) length = fmin(length, 1.001 * (at->weights[j] - p->least[j]) / step[j]);
    }
    if (!(expected_gain >= LEAST_GAIN)) return false;
    for (size_t halvings = 0; halvings < MOST_HALVINGS; halvings++) {
        for (size_t j = 0; j < p->n_terms; j++) next.weights[j] = fmax(at->weights[j] - length * step[j], p->least[j]);
        evaluate(p, &next);
        length /= 2;
        if (!(next.loss <= at->loss)) continue;
        *at = next;
        return true;
    }
    return false;
}

double choices_fit(const struct choice_problem *p, double *weights)
{
    struct point at = {0};
    assert(p->n_terms <= N);
    memcpy(at.weights, weights, p->n_terms * sizeof *weights);
    evaluate(p, &at);
    for (size_t i = 0; i < MOST_STEPS; i++)
        if (!improve(p, &at)) break;
    memcpy(weights, at.weights, p->n_terms * sizeof *weights);
    return at.loss;
}
