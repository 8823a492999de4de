/* Training under a launcher that starts a rank for each core.
 *
 * Each of so many workers would send a whole dense gradient to its host's server in every
 * step. So the surplus ranks sleep (common/net/sleepers.h), and the remaining worker and
 * server run threads on the cores of all ranks of their host. A job keeps its roles if its
 * layout is written, or if some rank cannot use the cores of its neighbours. */
#ifndef MTPS_CLI_JOB_LEND_H
#define MTPS_CLI_JOB_LEND_H

#include "cli/job/job.h"

/* Takes the workers that will sleep, and lend their cores to the others, out of j->topology, and logs what it has
 * decided. Collective. `n_servers` is 0 unless the user has set it. */
enum status lend_cores(struct job *j, size_t n_servers, struct error *err) MUST_USE;

/* Whether a job with so many workers on a host would try to let ranks sleep. */
bool lend_applies(const struct cluster_cfg *c, size_t workers);

/* Whether this rank sleeps. */
bool lend_sleeps(const struct job *j);
/* Sleeps until the job ends with *code, and passes requests by signal on to the host's server. */
enum status lend_sleep(struct job *j, int *code, struct error *err) MUST_USE;

#endif
