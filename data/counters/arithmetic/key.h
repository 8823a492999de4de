/* The hashes that name a counter and its groups, and the time of a row. Checkpoints and bundles
 * store these hashes, so they never change. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_KEY_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_KEY_H

#include "common/base/hash.h"
#include "data/feature/expr/expr.h"

/* A hash of the settings that decide a counter's values. */
uint64_t counter_definition(const struct counter_cfg *cfg);

/* The hash of one value of `of`, which is not missing. It is a *part* of the group's key. */
uint64_t counter_part(const struct values_cfg *values, const struct value *v);
/* Returns counter_part() of an id in its canonical spelling. */
uint64_t counter_part_of_id(struct text id);

/* Begins the key of a group, as the hash of the counter's name. The hash of each `of` value is then added in order.
 * A key is never 0. */
uint64_t counter_key_begin(const char *name);
static inline uint64_t counter_key_add_part(uint64_t key, uint64_t part)
{
    key = hash_pair(key, part);
    return key ? key : 1;
}
/* Adds one value of `of` to a group's key. */
uint64_t counter_key_add(uint64_t key, const struct values_cfg *values, const struct value *v);

/* Converts the value of a time expression to seconds, or to NaN if it is missing. ST_DATA
 * says why it is not a time. */
enum status counter_time(const struct values_cfg *values, const struct value *v, double *out,
                         struct error *err) MUST_USE;

#endif
