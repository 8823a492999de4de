/* Makes room for a new run at the address of a mirror (`mtps train --fresh`). */
#ifndef MTPS_STORE_MIRROR_RETIRE_H
#define MTPS_STORE_MIRROR_RETIRE_H

#include "common/store/mirror/mirror.h"

/* Takes the mirror over, and moves the run in it to ADDRESS/earlier/ID, which is then a mirror like any other. If
 * the run directory holds that same run, its mirror.json is pointed to the new address. Any other run is moved only
 * if spec->accepts agrees. After a failure, the call can be repeated.
 *
 * `is_requeued` says that Slurm has restarted the job spec->job. If that same job wrote the mirror from another
 * directory, nothing is moved, so that the job resumes its run. */
enum status mirror_retire(const struct mirror_spec *spec, bool is_requeued, struct error *err) MUST_USE;

#endif
