/* The rules that find skew. Each asks for a difference that matters, and for enough requests to rule out chance. */
#include "serve/http/skew_rules.h"

enum {
    LEAST_ROWS = 200,
    LEAST_REQUESTS = 16,
    /* The requests that are needed to judge scores, or a rate (such as that of missing values) which training has
     * not recorded. */
    MANY_REQUESTS = 50
};

#define MISSING_MARGIN 0.25 /* how far a share of missing values may exceed that of training */
#define OTHER_MARGIN 0.5
#define ALMOST_ALL 0.995
#define SURPRISE 8.0 /* a difference counts only if its chance is below e^-8 */
#define MAGNITUDE_FACTOR 8.0
#define SCORE_FACTOR 4.0

/* ---- shares ---- */

/* Whether a share of n observations is too far above the expected one to be chance, which is at most exp(-n *
 * divergence), by Chernoff's bound. */
static bool is_surely_above(double share, double expected, double n)
{
    if (!(share > expected)) return false;
    double divergence = share * log(share / expected);
    if (share < 1) divergence += (1 - share) * log((1 - share) / (1 - expected));
    return n * divergence >= SURPRISE;
}

/* Whether a rate, such as that of missing values, exceeds that of training by `margin`, beyond chance. A rate that
 * was high in training cannot rise by so much, so it also counts if it has reached almost all rows. A lower rate
 * than in training is never a fault. */
static bool share_has_risen(const struct skew_evidence *e, double margin)
{
    double served = skew_mean(e->served), training = skew_mean(e->training);
    bool is_all = served >= ALMOST_ALL;
    if (isnan(training)) return is_all && e->requests >= MANY_REQUESTS;
    if (is_surely_above(served, training + margin, e->requests)) return true;
    return is_all && is_surely_above(served, fmax(training, margin), e->requests);
}

/* ---- numbers ---- */

/* Whether a feature's numbers seem to be in another unit than in training, such as milliseconds instead of seconds.
 * That shifts the mean of their logarithms. A few unusual users or items could shift it too, so the shift must
 * exceed 3 of training's standard deviations with the fewest requests, and about 2 with many. */
static bool magnitude_has_moved(const struct skew_evidence *e)
{
    double distance = fabs(skew_mean(e->served) - skew_mean(e->training));
    double deviations = 2 + sqrt(LEAST_REQUESTS / e->requests);
    return distance > log2(MAGNITUDE_FACTOR) && distance > deviations * skew_deviation(e->training);
}

static bool is_within_factor(double ratio)
{
    return ratio >= 1 / SCORE_FACTOR && ratio <= SCORE_FACTOR;
}

/* Whether a task's mean score is far from that of training. Probabilities are compared by their odds. Other scores
 * may have a mean near 0, where a ratio alone says nothing. */
static bool score_has_moved(const struct skew_evidence *e)
{
    double served = skew_mean(e->served), training = skew_mean(e->training);
    if (e->requests < MANY_REQUESTS || isnan(training) || served == training) return false;
    if (e->is_probability) return !is_within_factor(served * (1 - training) / (training * (1 - served)));
    return !is_within_factor(served / training) && fabs(served - training) > skew_deviation(e->training) / 2;
}

bool skew_is_found(enum skew_measure measure, const struct skew_evidence *e)
{
    if (e->rows < LEAST_ROWS || e->requests < LEAST_REQUESTS) return false;
    switch (measure) {
    case SKEW_MISSING:
        return share_has_risen(e, MISSING_MARGIN);
    case SKEW_UNKNOWN:
        return share_has_risen(e, OTHER_MARGIN);
    case SKEW_ZERO:
        return e->training.w > 0 && share_has_risen(e, OTHER_MARGIN);
    case SKEW_MAGNITUDE:
        return magnitude_has_moved(e);
    default:
        return score_has_moved(e);
    }
}
