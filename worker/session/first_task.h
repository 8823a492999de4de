/* Keeps a model's first task (common/config/first_task.h) from run to run, so that adding a task does not change how
 * its clients' requests are ranked. A run holds an inherited first task as one of its decisions. */
#ifndef MTPS_WORKER_SESSION_FIRST_TASK_H
#define MTPS_WORKER_SESSION_FIRST_TASK_H

#include "common/config/settings.h"
#include "common/store/ckpt/ckpt.h"

/* Makes a run keep the first task of the run that it succeeds, even if it starts from scratch.
 * A run that cannot be read is ignored. */
void first_task_take_from_run(const struct settings *s, const char *run_dir);

/* Gives the array that stores the first task, which borrows from `s`. False if the model needs none. */
bool first_task_array(const struct settings *s, struct named_array *out);

#endif
