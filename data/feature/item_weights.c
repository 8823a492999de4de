/* Parses the weights of list items, and turns them into pooling factors. */
#include "data/feature/item_weights.h"

#include <math.h>
#include <string.h>

#include "data/feature/values/datum.h"

enum { SHOWN = 60 }; /* bytes of an item in a message */

static enum status invalid_weight(const char *feature, struct text item, const char *why, struct error *err)
{
    int n = item.n < SHOWN ? (int)item.n : SHOWN;
    return error_set(err, ST_DATA, "%s: invalid weight in the list item '%.*s': %s", feature, n, item.s, why);
}

/* Returns the last occurrence of `split` in the item, or NULL. */
static const char *last_split(struct text item, const char *split)
{
    size_t width = strlen(split);
    for (size_t at = item.n; at >= width; at--)
        if (!memcmp(item.s + at - width, split, width)) return item.s + at - width;
    return NULL;
}

struct text item_weight_id(const char *split, struct text item)
{
    const char *at = last_split(item, split);
    return at ? (struct text){item.s, (size_t)(at - item.s)} : item;
}

enum status item_weight_read(const struct values_cfg *values, const char *feature, struct text item,
                             const struct datum *typed, float *weight, struct error *err)
{
    struct value v = datum_value(typed);
    enum values_result result = typed->kind == DATUM_MISSING ? VALUES_NONE : VALUES_OK;
    double d;
    if (v.kind == VALUE_STRING) result = values_number(values, v.s, &v);
    if (result != VALUES_OK || !value_number(&v, &d))
        return invalid_weight(feature, item,
                              result == VALUES_NONE ? "the weight is missing" : values_why(result, false), err);
    *weight = (float)d;
    return isfinite(*weight) ? ST_OK : invalid_weight(feature, item, "number out of range", err);
}

enum status item_weight_split(const struct values_cfg *values, const char *feature, const char *split,
                              struct text *item, float *weight, struct error *err)
{
    const char *at = last_split(*item, split);
    *weight = 1;
    if (!at) return ST_OK;
    struct text id = {item->s, (size_t)(at - item->s)};
    const struct datum number = {DATUM_TEXT, item->n - id.n - strlen(split), .s = at + strlen(split)};
    TRY(item_weight_read(values, feature, *item, &number, weight, err));
    *item = id;
    return ST_OK;
}

void item_weights_pool(enum pool pool, size_t n, float *weights)
{
    if (pool != POOL_MEAN && pool != POOL_SQRTN) return;
    double sum = 0;
    for (size_t i = 0; i < n; i++) {
        double w = weights[i] > 0 ? (double)weights[i] : 0;
        sum += pool == POOL_MEAN ? w : w * w;
    }
    double divisor = pool == POOL_MEAN ? sum : __builtin_sqrt(sum);
    for (size_t i = 0; i < n; i++) weights[i] = weights[i] > 0 ? (float)((double)weights[i] / divisor) : 0;
}
