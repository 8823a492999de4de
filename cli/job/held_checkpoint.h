/* Makes all ranks of a job read the same contents of another run's checkpoint (common/store/ckpt/ckpt_hold.h). */
#ifndef MTPS_CLI_JOB_HELD_CHECKPOINT_H
#define MTPS_CLI_JOB_HELD_CHECKPOINT_H

#include "cli/job/job.h"
#include "common/store/ckpt/ckpt_hold.h"
#include "worker/hot/hot_start.h"

/* Collective. ST_BUSY if some rank holds other contents than the leader. `hold` may be NULL. */
enum status held_checkpoint_agree(struct job *j, const struct ckpt_hold *hold, struct error *err) MUST_USE;
/* Collective. Holds the leader's source of a hot start, if it has one, on every rank until hot_start_release(). Call
 * it before the source's state is inherited. */
enum status held_checkpoint_take_source(struct job *j, struct hot_start *hot, struct error *err) MUST_USE;

#endif
