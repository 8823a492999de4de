#include "data/feature/list_rules.h"

#include <math.h>
#include <string.h>

#include "data/feature/schema_plan.h"

bool list_is_personal(const struct schema *s, size_t feature)
{
    const struct schema_feature *f = &s->features[feature];
    const struct feature_plan *p = &s->plan->features[feature];
    const char *user = s->settings->data.user.text;
    if (f->kind != FEATURE_ID) return false;
    if (f->multi || !user) return true;
    return p->from == FROM_COLUMN && !strcmp(s->plan->columns[p->column].name, user);
}

bool list_is_learnt(const float *row, const float *initial, size_t dim, float rounding)
{
    float largest = 0, distance = 0;
    for (size_t i = 0; i < dim; i++) {
        largest = fmaxf(largest, fabsf(initial[i]));
        distance = fmaxf(distance, fabsf(row[i] - initial[i]));
    }
    return distance > rounding * largest;
}

/* The bits of floats that are not negative have the order of their values. */
uint64_t list_popularity(float lately, uint64_t count)
{
    uint32_t bits = 0;
    if (lately > 0) memcpy(&bits, &lately, sizeof bits);
    return (uint64_t)bits << 32 | (count < UINT32_MAX ? count : UINT32_MAX);
}
