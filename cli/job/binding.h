/* The cores that a rank is bound to. By default, Open MPI binds each of two ranks to one core, and each
 * of more ranks to a socket or NUMA node. mtps removes that binding, and keeps one that the user has made. */
#ifndef MTPS_CLI_JOB_BINDING_H
#define MTPS_CLI_JOB_BINDING_H

#include <sched.h>
#include <stdbool.h>

enum binding_kind {
    BINDING_SETTLED,  /* no doubt remains: the CPU binding is kept or removed for good */
    BINDING_DOUBTFUL, /* removed for now; it is restored if it proves to be a wrapper script's */
    BINDING_OF_WRAPPER
};

struct binding {
    enum binding_kind kind;
    cpu_set_t given; /* the cores that the rank started with */
};

/* Gives this rank the cores of its launcher, unless the user has bound it. Call it before MPI starts. */
struct binding binding_remove_default(void);

/* Binds all threads of this process. */
void binding_move_threads(const cpu_set_t *cores);

/* Whether a command line starts mtps through a tool that pins it to cores, such as taskset. `line` is split into
 * words in place. */
bool binding_is_in_command(char *line);

/* What a rank knows about its CPU binding and the host's topology. Each CPU set has only processors that the rank is
 * allowed to use. */
struct binding_place {
    long n_ranks, rank_on_host;
    cpu_set_t given;
    /* The CPUs that share a physical core, a socket, and a NUMA node within that socket, with the first CPU of
     * `given`. */
    cpu_set_t core, socket, node;
};
/* Whether the cores that a rank was given look like those of Open MPI's default binding. */
bool binding_looks_default(const struct binding_place *p);

#endif
