/* Lists of numbers: the features with both `split` and `bucketize`.
 *
 * Rows are prepared before the boundaries of buckets are known. So feature_ids() gives the bits
 * of each number in place of a key, and pages store these *items* like any list. Whoever feeds a
 * model turns them into the keys of their buckets. A missing number keeps its position, so that
 * the list stays aligned with a list of ids. */
#ifndef MTPS_DATA_FEATURE_NUMBER_LISTS_H
#define MTPS_DATA_FEATURE_NUMBER_LISTS_H

#include <string.h>

#include "data/feature/feature.h"
#include "data/feature/fit.h"

static inline bool number_list_is(const struct feature_cfg *c)
{
    return c->bucketize && c->split;
}

/* Returns the number whose bits an item holds, or NaN if it is missing. */
static inline float number_list_number(uint64_t item)
{
    const uint32_t bits = (uint32_t)item;
    float x;
    memcpy(&x, &bits, sizeof x);
    return x;
}

/* Returns where a numeric feature's statistics begin in the array of those of all numeric features. That array has
 * the single numbers first, and then the lists of numbers. */
static inline size_t number_list_statistics_at(const struct schema *s, size_t feature)
{
    const struct feature_plan *p = &s->plan->features[feature];
    return p->store == STORE_MULTI ? s->plan->n_number + p->at : p->at;
}

/* The separator of a list of numbers that reads this column, or NULL if none does. */
const char *number_list_split(const struct schema *s, const char *column);

/* Reads the numbers that a list feature keeps of a field, as their bits. ST_DATA if an item is no number. `gaps` has
 * the positions to skip so as to stay aligned with another list, or is NULL. */
enum status number_list_read(const struct schema *s, size_t feature, const struct raw_field *field,
                             const struct list_gaps *gaps, struct feature_keys *out, struct error *err) MUST_USE;

/* Replaces the items of a list of numbers by the keys of their buckets. The keys of any other
 * feature stay as they are. */
void number_list_to_keys(const struct fit *fit, size_t feature, uint64_t *items, size_t n);

#endif
