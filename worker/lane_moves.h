/* Keeps a run's assignment of lanes to workers, and moves lanes between workers while they train. All calls but the
 * last are collective over the workers. */
#ifndef MTPS_WORKER_LANE_MOVES_H
#define MTPS_WORKER_LANE_MOVES_H

#include "worker/train_run.h"

/* Makes the run's first assignment of lanes to workers, r->lane_table. With several workers it also creates
 * r->moves, the state for moving lanes later. */
enum status lane_moves_open(struct train_run *r, struct error *err) MUST_USE;
/* Samples this worker's busy time, and moves lanes if that is due. Call it last after each step. */
enum status lane_moves_after_step(struct train_run *r, struct error *err) MUST_USE;
void lane_moves_close(struct lane_moves *m);

#endif
