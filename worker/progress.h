/* The progress of a run: the rows, losses and times of all workers, as one report of the leader. */
#ifndef MTPS_WORKER_PROGRESS_H
#define MTPS_WORKER_PROGRESS_H

#include "worker/train_run.h"

/* Collective. Gathers all workers' rows, losses and times since the last progress report, and has the leader report
 * them. */
enum status progress_report(struct train_run *r, struct error *err) MUST_USE;
/* Keeps the trainer's counts of rows, losses and times for later reports, before it is destroyed. */
enum status progress_keep(struct train_run *r, struct error *err) MUST_USE;

#endif
