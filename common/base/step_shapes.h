/* The *shape* of a step is its batch settings: batch size, lanes, staleness and message precision. A run may change
 * them whenever it resumes. The list of its shapes, which checkpoints store, then says which rows each step has,
 * since every batch but the last of an epoch or a pass is full. */
#ifndef MTPS_COMMON_BASE_STEP_SHAPES_H
#define MTPS_COMMON_BASE_STEP_SHAPES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct step_shape {
    uint64_t first_step;
    /* The *cut*: the rows of a batch, its lanes, and the rows that are shuffled together. The lanes divide the
     * batch, and none of the three is 0. */
    uint64_t batch_size, lanes, window_rows;
    uint64_t staleness, network_staleness;
    bool bf16; /* messages are in bf16 */
    /* How often an epoch sweeps the log to mix its rows (data/prepared/stream/mixing.h): a power of two, or 0. It is
     * chosen when the batch size, lanes or window_rows change, and only the value of that first shape counts. */
    uint16_t sweeps;
};

/* The batch settings that a run has had. The first begins at step 0, and each other one after the one before it. */
struct step_shapes {
    const struct step_shape *earlier; /* borrowed */
    size_t n_earlier;
    struct step_shape now;
};

/* Whether two batch settings are equal, apart from `first_step` and `sweeps`. */
bool step_shapes_equal(const struct step_shape *a, const struct step_shape *b);
const struct step_shape *step_shapes_at(const struct step_shapes *s, uint64_t step);
/* Returns the step since which the batch size, lanes and shuffle window have been as they are now. */
uint64_t step_shapes_last_cut(const struct step_shapes *s);

/* The rows of the steps [first, end), if all their batches are full. */
uint64_t step_shapes_rows(const struct step_shapes *s, uint64_t first, uint64_t end);
/* The number of steps, from `first` on, that so many rows take. */
uint64_t step_shapes_steps(const struct step_shapes *s, uint64_t first, uint64_t rows);

/* ---- epochs of n > 0 rows ---- */

/* The consecutive steps of one epoch that have the same batch size, lanes and shuffle window. */
struct epoch_part {
    struct step_shape cut;
    uint64_t epoch, epoch_step; /* the epoch's number, and its first step */
    uint64_t first_step, end_step;
    uint64_t rows; /* the epoch's rows that are left at first_step */
};
struct epoch_part step_shapes_part(const struct step_shapes *s, uint64_t n, uint64_t step);

/* Returns the rows of the epoch that are still to be learnt when `step` begins, which is one of the steps of `p`. */
static inline uint64_t epoch_part_left(const struct epoch_part *p, uint64_t step)
{
    return p->rows - (step - p->first_step) * p->cut.batch_size;
}

/* Returns what to add to a step to get the step at which a run that always had the present batch settings would be
 * as far in the data. Epochs and schedules count such steps. An epoch has n rows. */
int64_t step_shapes_shift(const struct step_shapes *s, uint64_t n);

/* Returns step + shift, or 0 if that is negative. */
static inline uint64_t step_shifted(uint64_t step, int64_t shift)
{
    return shift < 0 && step < (uint64_t)-shift ? 0 : step + (uint64_t)shift;
}

#endif
