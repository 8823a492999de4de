/* Puts red zones (gaps that the address sanitizer watches, common/base/red_zone.h) between the arrays in a vector of
 * dense parameters or of their gradients. Optimisers and messages read the whole vector, gaps included, so the zones
 * can be active only while the model alone uses it.
 *
 * The zones lengthen the vector, and a checkpoint with staleness stores the vector with its layout, so they change
 * such checkpoints. Even a build with the sanitizer therefore has them only if the environment variable
 * MTPS_PARAM_ZONES is set. */
#ifndef MTPS_MODEL_PARAM_ZONES_H
#define MTPS_MODEL_PARAM_ZONES_H

#include <stdlib.h>

#include "common/base/red_zone.h"
#include "model/net.h"

static inline bool param_zones_are_on(void)
{
    return HAS_RED_ZONES && getenv("MTPS_PARAM_ZONES") != NULL;
}

/* Turns the gaps between the tensors in v[net.n_params] into red zones, so that the address sanitizer reports any
 * access to them. Only whole cache lines are marked. In an ensemble, m is one member and v is its part of the
 * vector. */
static inline void param_zones_mark(const struct model *m, float *v)
{
    if (!param_zones_are_on()) return;
    red_zone_mark(v, m->net.n_params * sizeof *v);
    for (size_t i = 0; i < m->n_tensors; i++) {
        const struct model_tensor *t = &m->tensors[i];
        if (t->rows == 0) continue;
        const size_t first = t->offset / NET_PAD_X * NET_PAD_X;
        const size_t end = t->offset + (t->rows - 1) * t->stride + t->cols;
        red_zone_clear(v + first, (net_round(end, NET_PAD_X) - first) * sizeof *v);
    }
}

static inline void param_zones_clear(const struct model *m, float *v)
{
    red_zone_clear(v, m->net.n_params * sizeof *v);
}

#endif
