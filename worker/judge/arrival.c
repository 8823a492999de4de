#include "worker/judge/arrival.h"

#include <math.h>
#include <stdlib.h>

#include "common/base/order.h"

/* A share of arrived labels between these bounds counts as a delay. A smaller shortfall is within the change from
 * day to day, and a larger one is a change of the label's unit. */
static const double MOST_SHARE = 0.9, LEAST_SHARE = 0.05;
/* The limit on an earlier test's mean label at its time, over that of the same rows now. Rows that have lost more
 * labels since are broken, and show nothing. */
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

/* The factor by which the test's weights make up for missing labels. A class weight does not, because it boosts the
 * complete days of the log as much. */
static double compensation(struct label_arrival *a)
{
    const size_t n = a->boosts ? sort_known(a->boosts, a->n_parts, INFINITY) : 0;
    const double factor = n ? a->boost / a->boosts[(n - 1) / 2] : 1;
    return factor * MOST_SHARE > 1 ? factor : 1;
}

/* Estimates the share of the test's labels that has arrived. A day whose labels were logged twice looks like one
 * whose late labels have filled in. So each median is rounded away from that, and one earlier test with one stretch
 * of the log proves nothing. */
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
