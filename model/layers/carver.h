/* Divides one run of floats into arrays. The same code finds the size of the run and lays it out:
 * while there is no memory, it only counts. */
#ifndef MTPS_MODEL_LAYERS_CARVER_H
#define MTPS_MODEL_LAYERS_CARVER_H

#include <stddef.h>

#include "common/base/red_zone.h"

struct carver {
    float *memory; /* may be NULL */
    size_t used;
};

/* Gives the next n floats, or NULL without memory. Each array begins a cache line, and a red
 * zone follows it. */
static inline float *carve(struct carver *c, size_t n)
{
    enum { LINE = 16 };
    size_t at = c->used;
    c->used += (n + LINE - 1) / LINE * LINE + RED_ZONE_FLOATS;
    if (c->memory == NULL) return NULL;
    red_zone_mark(c->memory + at + n, (c->used - at - n) * sizeof *c->memory);
    return c->memory + at;
}

#endif
