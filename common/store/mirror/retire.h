/* Makes room for a new run at the address of a mirror (`mtps train --fresh`). */
#ifndef MTPS_STORE_MIRROR_RETIRE_H
#define MTPS_STORE_MIRROR_RETIRE_H

#include "common/store/mirror/mirror.h"

/* Takes the mirror over, and moves its run to ADDRESS/earlier/ID, which is a mirror like any other. If the run
 * directory holds that run, it then belongs to the new address. spec->accepts is asked about any other run. After a
 * failure, the call can be repeated.
 *
 * With `is_requeued`, a run that the Slurm job spec->job has written from another directory stays, so that the job
 * resumes it. */
enum status mirror_retire(const struct mirror_spec *spec, bool is_requeued, struct error *err) MUST_USE;

#endif
