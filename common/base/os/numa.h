/* The NUMA nodes of a host, which are usually its sockets. Linux puts a page on the node of the
 * thread that first writes it, so a thread that stays on one node keeps its memory near. */
#ifndef MTPS_BASE_OS_NUMA_H
#define MTPS_BASE_OS_NUMA_H

#include <sched.h>
#include <stddef.h>

#include "common/base/threads.h"

/* Keeps the pool's threads on the nodes that numa_place() gives them. Thread 0 stays free, since
 * the threads and processes that it starts would inherit its node. */
void numa_spread(struct threads *threads);

enum { NUMA_MAX_NODES = 64 };

/* The nodes that have processors on which a process may run, with those processors. */
struct numa_nodes {
    size_t n, n_processors;
    cpu_set_t processors[NUMA_MAX_NODES];
};

/* Reads the host's NUMA nodes from ROOT/sys. `root` is "", except in tests. *out gets no nodes if some processor in
 * `allowed` belongs to none of those that are listed there. */
void numa_read(const char *root, const cpu_set_t *allowed, struct numa_nodes *out);

/* The processors on which thread i of a pool of n should stay, or NULL to leave it to the
 * scheduler. Nodes get consecutive threads, in proportion to their processors. Only a pool with
 * at least one thread for every two processors is placed: a smaller one probably shares the host,
 * and only the scheduler knows which node is free. */
const cpu_set_t *numa_place(const struct numa_nodes *nodes, size_t i, size_t n);

/* Reads a file of /sys with a list such as "0-15,32-47". One that cannot be read is an empty list. */
void numa_read_list(const char *path, cpu_set_t *out);

#endif
