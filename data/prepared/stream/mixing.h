/* Orders the blocks of an epoch so that each shuffle window is a fair sample of the whole log,
 * however the log is sorted. Whole blocks in random order are not: a window has only 16 of them.
 *
 * - The blocks of a window lie evenly all over the log, as in stratified sampling.
 * - An epoch may *sweep* the log several times, and take one part of each block each time. This
 *   spreads the neighbouring rows of one user or item over the epoch.
 * - A block with far more or fewer positive labels than the log has more parts than that, so that
 *   each window gets its share of them.
 *
 * Every part costs the reading of its whole block. Checkpoints resume in this order, so it can
 * change only with a new value in struct step_shape. */
#ifndef MTPS_DATA_PREPARED_STREAM_MIXING_H
#define MTPS_DATA_PREPARED_STREAM_MIXING_H

#include "common/base/step_shapes.h"
#include "data/prepared/read/block_order.h"

/* The most steps whose rows one shuffle window holds. It holds whole batches, so no batch spans two windows. */
static inline uint64_t mixing_window_steps(const struct step_shape *cut)
{
    uint64_t steps = cut->window_rows / (cut->batch_size / cut->lanes);
    return steps ? steps : 1;
}

/* Returns the number of *sweeps* in an epoch. Each sweep reads the whole log, and trains on another part of each
 * block of rows. More sweeps mix the rows better, so it returns as many as keep reading cheap compared with training
 * a model of n_params dense parameters. It returns 0 if rows are not shuffled in windows, or if one window holds the
 * whole epoch. */
uint16_t mixing_sweeps(const struct dataset *d, const struct step_shape *cut, size_t n_params);

/* The state for ordering a data set's blocks of rows anew for each epoch. Its memory is reused between epochs. To
 * create one, zero it and set `d` and `seed`. */
struct mixer {
    const struct dataset *d;
    uint64_t seed;
    struct mixed_block *blocks;
    struct timed_piece *pieces;
    size_t max_blocks, max_pieces;
};
void mixer_close(struct mixer *m);
/* Makes the order of rows for an epoch that begins with the batch settings `cut`. If cut->sweeps is 0, it is a
 * random permutation of the whole blocks. */
enum status mixer_order(struct mixer *m, const struct step_shape *cut, uint64_t epoch, struct block_order *out,
                        struct error *err) MUST_USE;

#endif
