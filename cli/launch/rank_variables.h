/* The environment variables that `mtps launch` gives its ranks: those that lead to the job's object stores
 * (common/remote/environment.h), MTPS_PYTHON, and the hosts that it was asked to use. A command that makes rows
 * may read any variable, so its job gets all that do not describe a host or a login.
 *
 * MPICH and srun pass on all variables, so launch drops the keys of other stores from its own.
 * Over ssh, Open MPI passes on only those that begin with OMPI_,
 * and refuses its option -x wherever a site has set mca_base_env_list. So each variable travels
 * under such a name. It goes over MPI's own connection, and no key is on a command line. */
#ifndef MTPS_CLI_LAUNCH_RANK_VARIABLES_H
#define MTPS_CLI_LAUNCH_RANK_VARIABLES_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"

struct planned_hosts {
    size_t hosts, ranks_per_host;
};

/* `mtps launch` calls the next three functions in this order, to choose the environment variables for its ranks. The
 * first notes an object store that the job uses. The second passes on all variables, for a job with a data command.
 * The third removes the credentials of unused stores. They change launch's own environment. */
void rank_variables_use_place(const char *place); /* a path or an address of the job, or NULL */
enum status rank_variables_send_all(struct error *err) MUST_USE;
void rank_variables_drop_unused_keys(void);
void rank_variables_set_plan(struct planned_hosts plan);
enum status rank_variables_send(struct error *err) MUST_USE;

/* For a rank, before it has threads: gives the environment variables that launch has sent under other names their
 * own names back. */
void rank_variables_receive(void);
/* Whether this NAME=VALUE describes a rank or its job, and so is not the user's. */
bool rank_variables_is_of_job(const char *entry);
/* Returns the hosts that launch was asked to use; all zero unless it has started this rank. `hosts` is 0 if launch
 * was given only its own host. */
struct planned_hosts rank_variables_plan(void);

#endif
