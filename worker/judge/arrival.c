#include "worker/judge/arrival.h"

#include <math.h>
#include <stdlib.h>

#include "common/base/order.h"

/* A smaller shortfall is within the change from day to day, and a larger one is a change of the unit. */
static const double MOST_SHARE = 0.9, LEAST_SHARE = 0.05;
/* Rows that have lost more labels since their test are broken, and show nothing. */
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

/* A doubled day looks like one whose labels have filled in, so each median leans away from it, and one test with one
 * part proves nothing. */
double arrival_share(struct label_arrival *a)
{
    const size_t n_parts = sort_known(a->parts, a->n_parts, INFINITY);
    const size_t n_earlier = sort_known(a->earlier, a->n_earlier, MOST_RATIO);
    if (!n_parts || !n_earlier || n_parts + n_earlier < 3 || !(a->tonight > 0)) return 1;
    const double usual = a->earlier[n_earlier / 2];
    const double tonight = a->tonight / a->parts[(n_parts - 1) / 2];
    if (usual < LEAST_SHARE || fmax(usual, tonight) > MOST_SHARE) return 1;
    return fmax(usual, tonight);
}
