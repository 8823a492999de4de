/* Keeps the list of the batch settings, or *shapes*, that a run's steps have had (common/base/step_shapes.h). Each
 * start of the job trains with one shape, that of its settings. If it resumes a checkpoint with another shape, the
 * list gets a new entry at that step. A followed job needs no list: it changes its shape only between passes, and
 * its journal records that. */
#ifndef MTPS_WORKER_SESSION_SHAPE_HISTORY_H
#define MTPS_WORKER_SESSION_SHAPE_HISTORY_H

#include "common/base/step_shapes.h"
#include "worker/session/session.h"

/* Returns the batch settings that the run's steps have had. The earlier ones are known after session_model(), and
 * belong to the session. */
struct step_shapes shape_history(const struct session *s);
/* Whether checkpoints must store the history of batch settings, because their configuration does not imply it. */
bool shape_history_is_stored(const struct session *s);
/* Returns the offset that converts the run's step number into the number it would have if the run had always used
 * the present batch size (step_shapes_shift()). */
int64_t shape_history_shift(const struct session *s);
/* Returns the step at which the first whole epoch with the present batch settings begins. It is 0 if the run has
 * never changed them. */
uint64_t shape_history_first_epoch(const struct session *s);
/* The first step after this epoch, which counts from 0; or UINT64_MAX if the rows never repeat. */
uint64_t shape_history_epoch_end(const struct session *s, size_t epoch);

/* Returns the step at which a run completes `epochs` epochs of n rows each, given the batch sizes that it has had in
 * `shapes`. */
uint64_t shape_history_end(struct step_shapes shapes, uint64_t n, double epochs);

#endif
