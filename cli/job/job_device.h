/* Chooses the device of a training, and opens the workers' cards before the data is read.
 *
 * A job that does not name train.device gets the device that was last used: by the run itself, or else by the
 * previous night of `mtps retrain`, or else by the source of its hot start.
 *
 * A job that cannot use its cards must change nothing. So a new run opens them before it makes its folder, and one
 * that would replace stored work opens them in its check (dry_run.h). A resumed run opens them once its checkpoint
 * has shown that steps are left. */
#ifndef MTPS_CLI_JOB_JOB_DEVICE_H
#define MTPS_CLI_JOB_JOB_DEVICE_H

#include "cli/job/job.h"

/* Where a job looks for the device that was last used, before it looks at hot_start.from. */
struct device_origin {
    bool in_place;        /* the run directory counts, since its run is not about to be moved aside */
    const char *previous; /* another run that this one follows, or NULL */
};

/* Gives the configured device, or else the one that was last used. It reads only local folders, and leaves all errors
 * to the training. `hot`, the open checkpoint of the hot start or NULL, stands in for a source elsewhere. */
enum device job_device_find(const struct settings *s, struct device_origin origin, const struct ckpt *hot);

/* Refuses a model that a card cannot run, and with `opens` also opens each worker's card. ST_USAGE if a card or a
 * library is missing, or if the workers' cards differ. It does nothing for a job on the CPU, or if the leader says
 * that the training has finished. All ranks must know the device. Collective. */
enum status job_device_check(struct job *j, bool is_finished, bool opens, struct error *err) MUST_USE;

/* The same for a job that is sure to take steps, and has not yet entered its run directory. It first gives all ranks
 * the device that the leader finds. Only the leader's `origin` and `is_sure` count, and nothing happens without the
 * latter. Collective. */
enum status job_device_open_early(struct job *j, struct device_origin origin, bool is_sure, struct error *err) MUST_USE;

/* Assigns this worker the card whose number is `first` plus its index among its host's workers. It opens nothing. */
void job_device_choose_card(const struct job *j, size_t first);

#endif
