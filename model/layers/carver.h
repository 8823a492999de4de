/* Divides one run of floats into arrays. The same code finds the size of the run and lays it out:
 * while there is no memory, it only counts. */
#ifndef MTPS_MODEL_LAYERS_CARVER_H
#define MTPS_MODEL_LAYERS_CARVER_H

#include <stddef.h>

struct carver {
    float *memory; /* may be NULL */
    size_t used;
};

/* Gives the next n floats, or NULL without memory. Each array has whole cache lines. */
static inline float *carve(struct carver *c, size_t n)
{
    enum { LINE = 16 };
    size_t at = c->used;
    c->used += (n + LINE - 1) / LINE * LINE;
    return c->memory != NULL ? c->memory + at : NULL;
}

#endif
