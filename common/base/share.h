/* Divides a sequence of jobs among threads by cost, without any communication. A job consists
 * of units. The costs of all units are laid end to end, each thread gets an equal interval of
 * that line, and a unit belongs to the interval that contains its middle.
 *
 * Every thread walks through the same jobs twice:
 *
 *     struct share s = {0};             takes nothing, and adds up the costs
 *     walk(&s);
 *     s = share_of(&s, thread, n);
 *     walk(&s);                         takes this thread's units */
#ifndef MTPS_BASE_SHARE_H
#define MTPS_BASE_SHARE_H

#include "common/base/partition.h"

struct share {
    uint64_t at;         /* the total cost of the jobs that this thread has walked past so far */
    uint64_t first, end; /* the interval of the cumulative cost whose work this thread does */
};

static inline struct share share_of(const struct share *counted, size_t thread, size_t n)
{
    uint64_t each = counted->at / n + 1;
    return (struct share){0, thread * each, (thread + 1) * each};
}

/* Gives the cost of the first i units of work of a job. It must rise with i, from 0. */
typedef uint64_t share_cost(const void *job, size_t i);

/* Returns how many of a job's units of work belong before the cumulative cost `point`. A unit does if the cost of
 * all earlier units, plus half of its own, is below that point. */
static inline size_t share_units_before(uint64_t point, size_t units, share_cost *cost, const void *job)
{
    size_t low = 0, high = units;
    while (low < high) {
        size_t i = low + (high - low) / 2;
        if ((cost(job, i) + cost(job, i + 1)) / 2 < point)
            low = i + 1;
        else
            high = i;
    }
    return low;
}

/* Returns the range of a job's units of work that this thread must do, and adds the job's cost to s->at. */
static inline struct range share_take_uneven(struct share *s, size_t units, share_cost *cost, const void *job)
{
    uint64_t first = s->at, end = s->at += cost(job, units);
    struct range own = {0, units};
    if (end < s->first || first >= s->end) return (struct range){0, 0};
    if (first < s->first) own.first = share_units_before(s->first - first, units, cost, job);
    if (end >= s->end) own.end = share_units_before(s->end - first, units, cost, job);
    return own;
}

static inline uint64_t share_even_cost(const void *each, size_t i)
{
    return *(const uint64_t *)each * i;
}

/* Returns the range of a job's units of work that this thread must do, if each has the same `cost`. */
static inline struct range share_take(struct share *s, size_t units, uint64_t cost)
{
    return share_take_uneven(s, units, share_even_cost, &cost);
}

static inline bool share_take_one(struct share *s, uint64_t cost)
{
    struct range own = share_take(s, 1, cost);
    return own.first < own.end;
}

#endif
