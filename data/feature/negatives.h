/* Sampled negatives (data.negatives). A row is *negative* if none of the tasks in negatives_cfg.decisive has a label
 * above 0 on it. Where only a share of these rows is present, each stands for 1 / share rows in the loss of every
 * task, so all tasks keep their calibration. */
#ifndef MTPS_DATA_FEATURE_NEGATIVES_H
#define MTPS_DATA_FEATURE_NEGATIVES_H

#include "common/config/settings.h"

/* Whether a row is negative. labels[n_tasks] are those of its columns, before a funnel multiplies them. */
static inline bool negatives_include(const struct negatives_cfg *c, const float *labels)
{
    for (size_t i = 0; i < c->decisive.n; i++)
        if (labels[c->decisive.v[i]] > 0) return false;
    return true;
}

/* Whether training drops some negatives of its files. */
static inline bool negatives_are_dropped(const struct negatives_cfg *c)
{
    return c->decisive.n > 0 && c->keep < 1;
}

/* The weight of a negative row of the training files. */
static inline float negatives_file_weight(const struct negatives_cfg *c)
{
    return c->decisive.n > 0 ? (float)(1 / c->sampled) : 1;
}

/* The weight of a negative row that training keeps. */
static inline float negatives_training_weight(const struct negatives_cfg *c)
{
    return c->decisive.n > 0 ? (float)(1 / (c->sampled * c->keep)) : 1;
}

#endif
