#include "worker/judge/arrival.h"

#include <math.h>
#include <stdlib.h>

#include "common/base/order.h"

/* Labels count as delayed only if the share that has arrived is between these bounds. A share above MOST_SHARE is
 * within the usual change from day to day. One below LEAST_SHARE is taken for a change of the label's unit. */
static const double MOST_SHARE = 0.9, LEAST_SHARE = 0.05;
/* Delays are estimated by comparing the mean label of an earlier retraining's test rows at that time with their mean
 * label now. The comparison is ignored if the mean then was at least this many times the mean now. Late labels only
 * raise the mean, so rows that have lost so many are broken. */
static const double MOST_RATIO = 1.5;

/* Sorts the values between 0 and `most` to the front, and returns their number. */
static size_t sort_known(double *v, size_t n, double most)
{
    size_t n_known = 0;
    for (size_t i = 0; i < n; i++)
        if (v[i] > 0 && v[i] < most) v[n_known++] = v[i];
    if (n_known) qsort(v, n_known, sizeof *v, order_doubles);
    return n_known;
}

/* Returns the factor by which the test's row weights already make up for labels that have not arrived: how much more
 * they favour positives than those of the older log do. A constant class weight gives 1, because it favours the
 * positives of complete days just as much. */
static double compensation(struct label_arrival *a)
{
    const size_t n = a->boosts ? sort_known(a->boosts, a->n_parts, INFINITY) : 0;
    const double factor = n ? a->boost / a->boosts[(n - 1) / 2] : 1;
    return factor * MOST_SHARE > 1 ? factor : 1;
}

/* Estimates the share of the current test's labels that has arrived. A day whose labels were logged twice would
 * falsely suggest a delay, since it looks like a day whose late labels have come in. So the estimate is cautious in
 * two ways. A median of an even number of values takes the middle one that suggests less delay. And the earlier
 * tests and the stretches of the training log that it compares with must be at least three in all. */
double arrival_share(struct label_arrival *a)
{
    const size_t n_parts = sort_known(a->parts, a->n_parts, INFINITY);
    const size_t n_earlier = sort_known(a->earlier, a->n_earlier, MOST_RATIO);
    if (!n_parts || !n_earlier || n_parts + n_earlier < 3 || !(a->tonight > 0)) return 1;
    const double usual = a->earlier[n_earlier / 2];
    const double tonight = a->tonight / a->parts[(n_parts - 1) / 2];
    const double share = fmax(usual, tonight) * compensation(a);
    return usual < LEAST_SHARE || share > MOST_SHARE ? 1 : share;
}
