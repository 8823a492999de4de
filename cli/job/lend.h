/* Lets surplus ranks sleep and lend their cores, when a launcher has started a rank for each core.
 *
 * If all were workers, each would send a whole dense gradient to its host's server in every step. So the surplus
 * ranks sleep (common/net/sleepers.h), and the host's remaining worker and server run threads on all their cores. No
 * rank sleeps if the user has configured the layout, or if some rank may not use the cores of the others on its
 * host. A job on cards keeps up to 16 workers on a host, since each may have a card of its own. */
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
/* Sleeps until the job ends with *code, and passes requests by signal on to the host's worker. */
enum status lend_sleep(struct job *j, int *code, struct error *err) MUST_USE;

#endif
