/* The ranks of a job, as far as they decide its memory. */
#ifndef MTPS_CLI_PLAN_MEMORY_LAYOUT_H
#define MTPS_CLI_PLAN_MEMORY_LAYOUT_H

#include <stdbool.h>
#include <stddef.h>

struct memory_layout {
    /* The first four members describe the whole job. One process counts as a worker and a server. */
    bool is_one_process;
    size_t workers, servers;
    size_t senders; /* the workers and relays that send to the servers (common/net/topology.h) */

    /* Whether the leader runs on the host whose peak memory is to be estimated. The members below also describe that
     * one host. */
    bool has_leader;
    size_t own_workers, own_servers, own_sleepers;
    size_t threads, server_threads; /* of each worker, and of each server */
};

static inline struct memory_layout memory_layout_alone(size_t threads)
{
    return (struct memory_layout){.is_one_process = true,
                                  .workers = 1,
                                  .servers = 1,
                                  .senders = 1,
                                  .has_leader = true,
                                  .own_workers = 1,
                                  .own_servers = 1,
                                  .threads = threads,
                                  .server_threads = threads};
}

#endif
