#include "model/metrics/metric_pairs.h"

#include <math.h>
#include <stdbool.h>
#include <string.h>

static uint64_t choose_two(uint64_t n)
{
    return n * (n - (n > 0)) / 2;
}

/* Pairs within runs of equal rows; b NULL: a alone decides. */
static uint64_t equal_pairs(size_t n, const uint32_t *a, const uint32_t *b)
{
    uint64_t sum = 0;
    for (size_t first = 0, end; first < n; first = end) {
        for (end = first + 1; end < n && a[end] == a[first];) {
            if (b != NULL && b[end] != b[first]) break;
            end++;
        }
        sum += choose_two(end - first);
    }
    return sum;
}

/* Two sorted runs into one; the pairs in which the left one is larger. */
static uint64_t merge(const uint32_t *v, size_t mid, size_t end, uint32_t *out)
{
    uint64_t larger = 0;
    for (size_t a = 0, b = mid, o = 0; o < end; o++) {
        bool left = a < mid && (b == end || v[a] <= v[b]);
        if (!left) larger += mid - a;
        out[o] = v[left ? a++ : b++];
    }
    return larger;
}

/* Sorts v; gives the pairs i < j with v[i] > v[j]. */
static uint64_t inversions(size_t n, uint32_t *v, uint32_t *spare)
{
    uint64_t sum = 0;
    uint32_t *from = v, *to = spare;
    for (size_t width = 1; width < n; width *= 2) {
        for (size_t first = 0; first < n; first += 2 * width) {
            size_t left = n - first < width ? n - first : width;
            size_t both = n - first < 2 * width ? n - first : 2 * width;
            sum += merge(from + first, left, both, to + first);
        }
        uint32_t *t = from;
        from = to;
        to = t;
    }
    if (from != v) memcpy(v, from, n * sizeof *v);
    return sum;
}

struct metric_pairs metric_count_pairs(size_t n, const uint32_t *label, uint32_t *score,
                                       uint32_t *spare)
{
    uint64_t both = equal_pairs(n, label, score);
    uint64_t all = choose_two(n) - equal_pairs(n, label, NULL);
    /* Rows of one label are sorted by score: no inversion is among them. */
    uint64_t reversed = inversions(n, score, spare);
    uint64_t tied = equal_pairs(n, score, NULL) - both;
    return (struct metric_pairs){all, all - reversed - tied, tied};
}

double metric_pairs_share(const struct metric_pairs *p)
{
    if (p->all == 0) return (double)NAN;
    return ((double)p->ordered + 0.5 * (double)p->tied) / (double)p->all;
}

/* ---- weighted ---- */

/* Twice the weight of the pairs within runs of equal rows; b NULL: a alone decides. */
static double equal_weight(size_t n, const uint32_t *a, const uint32_t *b, const double *w)
{
    double sum = 0;
    for (size_t first = 0, end; first < n; first = end) {
        double all = 0, own = 0;
        for (end = first; end < n && a[end] == a[first]; end++) {
            if (b != NULL && b[end] != b[first]) break;
            all += w[end];
            own += w[end] * w[end];
        }
        sum += all * all - own;
    }
    return sum;
}

/* Sorts rows by score; gives the weight of the pairs whose left row has the larger one. */
static double reversed_weight(size_t n, uint32_t *v, uint32_t *spare, double *w)
{
    double sum = 0, *to_w = w + n, *from_w = w;
    uint32_t *from = v, *to = spare;
    for (size_t width = 1; width < n; width *= 2) {
        for (size_t first = 0; first < n; first += 2 * width) {
            size_t mid = n - first < width ? n : first + width;
            size_t end = n - first < 2 * width ? n : first + 2 * width, a = first, b = mid;
            double left = 0;
            for (size_t i = first; i < mid; i++) left += from_w[i];
            for (size_t o = first; o < end; o++) {
                bool take_left = a < mid && (b == end || from[a] <= from[b]);
                size_t i = take_left ? a++ : b++;
                if (take_left)
                    left -= from_w[i];
                else if (a < mid)
                    sum += left * from_w[i];
                to[o] = from[i];
                to_w[o] = from_w[i];
            }
        }
        uint32_t *t = from;
        double *t_w = from_w;
        from = to, from_w = to_w;
        to = t, to_w = t_w;
    }
    if (from != v) {
        memcpy(v, from, n * sizeof *v);
        memcpy(w, from_w, n * sizeof *w);
    }
    return sum;
}

double metric_weigh_pairs(size_t n, const uint32_t *label, uint32_t *score, double *weight,
                          uint32_t *order)
{
    double total = 0, own = 0;
    for (size_t i = 0; i < n; i++) {
        total += weight[i];
        own += weight[i] * weight[i];
    }
    double same_label = equal_weight(n, label, NULL, weight);
    double both = equal_weight(n, label, score, weight);
    double all = (total * total - own - same_label) / 2;
    double reversed = reversed_weight(n, score, order, weight);
    double tied = (equal_weight(n, score, NULL, weight) - both) / 2;
    return n > 0 && label[0] != label[n - 1] && all > 0 ? (all - reversed - 0.5 * tied) / all
                                                        : (double)NAN;
}
