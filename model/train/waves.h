/* Divides a worker's lanes into *waves*. The lanes of a wave are computed side by side, each by its own
 * group of threads. Small groups are more efficient than large ones, but a wave is as slow as its
 * smallest group. So 31 threads take 16 lanes as a wave of 15, with two threads each, and a wave of one.
 * No bit of a model depends on the waves. */
#ifndef MTPS_MODEL_TRAIN_WAVES_H
#define MTPS_MODEL_TRAIN_WAVES_H

#include "model/model.h"

struct waves {
    size_t full; /* the number of lanes in a full wave, which are computed at the same time */
    /* The number of lanes that are left over after the full waves, or 0. They are computed together in a last,
     * smaller wave, with separate buffers. */
    size_t rest;
};

/* Chooses how many lanes a worker computes at the same time (a wave): the fastest number that fits into a limit of
 * memory. Each such lane takes buffers and a dense gradient, so a large model gets fewer. */
struct waves waves_choose(const struct model *m, const struct model_caps *caps, size_t n_lanes, size_t n_threads);

/* Estimates the bytes of a worker's training buffers: one set for computing waves.full lanes at once, and another
 * for the last waves.rest lanes. Each is estimated by work_bytes(). */
uint64_t waves_bytes(const struct model *m, const struct model_caps *caps, struct waves waves, size_t n_threads,
                     size_t negatives);

#endif
