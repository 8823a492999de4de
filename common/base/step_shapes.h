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
    /* The three settings that decide which rows a step gets, together called the *cut*: the rows of a batch, its
     * lanes, and the rows of a shuffle window. The lanes divide the batch size, and none of the three is 0. */
    uint64_t batch_size, lanes, window_rows;
    uint64_t staleness, network_staleness;
    bool bf16; /* messages are in bf16 */
    /* The number of sweeps over the log in one epoch: a power of two, or 0. Each sweep reads another part of every
     * block of rows, which shuffles better (data/prepared/stream/mixing.h). It is chosen anew only when the batch
     * size, lanes or window_rows change. If a resume changes none of these, the earlier number still applies, and
     * this member is ignored. */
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
/* Returns the step at which the batch size, the lanes or the shuffle window last changed; 0 if they never have. */
uint64_t step_shapes_last_cut(const struct step_shapes *s);

/* Returns the number of data rows in the steps [first, end), assuming that all their batches are full. */
uint64_t step_shapes_rows(const struct step_shapes *s, uint64_t first, uint64_t end);
/* Returns how many steps it takes to train on `rows` rows, starting at step `first`. */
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

/* Returns how many rows of the epoch are left when `step` begins. The step must lie within `p`. */
static inline uint64_t epoch_part_left(const struct epoch_part *p, uint64_t step)
{
    return p->rows - (step - p->first_step) * p->cut.batch_size;
}

/* Returns the offset from the run's step numbers to those of a run that had today's batch settings from the start,
 * at the same position in the data. For example, it is negative after a resume has doubled the batch. Epochs and
 * learning rate schedules count in the shifted steps. An epoch has n rows. */
int64_t step_shapes_shift(const struct step_shapes *s, uint64_t n);

/* Returns step + shift, or 0 if that is negative. */
static inline uint64_t step_shifted(uint64_t step, int64_t shift)
{
    return shift < 0 && step < (uint64_t)-shift ? 0 : step + (uint64_t)shift;
}

#endif
