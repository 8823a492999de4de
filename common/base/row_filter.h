/* Decides which embedding rows go into a bundle. An export applies the filter to the rows of a checkpoint and the
 * servers apply it to theirs, so both keep the same rows at a step. */
#ifndef MTPS_COMMON_BASE_ROW_FILTER_H
#define MTPS_COMMON_BASE_ROW_FILTER_H

#include <stdbool.h>
#include <stdint.h>

struct row_filter { /* zeroed, it keeps every row */
    uint64_t min_count, min_step;
};

/* Returns the filter that keeps an embedding row if its id has occurred at least min_count times, and at least once
 * in the last max_age steps; 0 allows any age. `steps` is the current step, including those of earlier runs before a
 * hot start. */
static inline struct row_filter row_filter_at(uint64_t steps, uint64_t min_count, uint64_t max_age)
{
    bool some_are_too_old = max_age && steps > max_age;
    return (struct row_filter){min_count, some_are_too_old ? steps - max_age : 0};
}

static inline bool row_filter_keeps(struct row_filter f, uint64_t count, uint64_t last_step)
{
    return count >= f.min_count && last_step >= f.min_step;
}

#endif
