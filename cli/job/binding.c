#include "cli/job/binding.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/launcher.h"
#include "common/base/os/numa.h"

/* ---- the command ---- */

static const char SEPARATORS[] = " \t\n;&|(";

static bool names(const char *word, const char *program)
{
    return strcmp(basename(word), program) == 0;
}

/* Whether an option of numactl binds to cores. Its other options only place memory. */
static bool chooses_cores(const char *option)
{
    return !strncmp(option, "-C", 2) || !strncmp(option, "-N", 2) || !strncmp(option, "--cpu", 5) ||
           !strncmp(option, "--physcpu", 9);
}

/* Whether an option of taskset is -p, with which it starts no program. */
static bool takes_process(const char *option)
{
    return !strcmp(option, "--pid") || (option[0] == '-' && option[1] != '-' && strchr(option, 'p'));
}

bool binding_is_in_command(char *line)
{
    char *rest;
    const char *previous = "";
    bool is_after_numactl = false;
    for (const char *word = strtok_r(line, SEPARATORS, &rest); word && !names(word, program_invocation_short_name);
         previous = word, word = strtok_r(NULL, SEPARATORS, &rest)) {
        if ((names(previous, "taskset") && !takes_process(word)) || (is_after_numactl && chooses_cores(word)))
            return true;
        is_after_numactl |= names(word, "numactl");
    }
    return false;
}

/* ---- the cores ---- */

static size_t first_of(const cpu_set_t *set)
{
    size_t i = 0;
    while (i + 1 < CPU_SETSIZE && !CPU_ISSET(i, set)) i++;
    return i;
}

static bool contains(const cpu_set_t *whole, const cpu_set_t *part)
{
    cpu_set_t both;
    CPU_AND(&both, whole, part);
    return CPU_EQUAL(&both, part);
}

bool binding_looks_default(const struct binding_place *p)
{
    if (!CPU_COUNT(&p->core) || !CPU_COUNT(&p->socket)) return true; /* no topology in /sys: assume the default */
    if (p->n_ranks > 2) return contains(&p->given, &p->node);
    if (!contains(&p->core, &p->given)) return false;
    const size_t first = first_of(&p->given);
    return p->rank_on_host ? first > 0 : first == first_of(&p->socket);
}

static void read_siblings(size_t processor, const char *kind, const cpu_set_t *allowed, cpu_set_t *out)
{
    char path[128];
    snprintf(path, sizeof path, "/sys/devices/system/cpu/cpu%zu/topology/%s_siblings_list", processor, kind);
    numa_read_list(path, out);
    CPU_AND(out, out, allowed);
}

static bool looks_default(const cpu_set_t *given, const cpu_set_t *allowed)
{
    struct binding_place p = {.n_ranks = launcher_size(), .rank_on_host = launcher_host().rank, .given = *given};
    struct numa_nodes nodes;
    const size_t first = first_of(given);
    read_siblings(first, "thread", allowed, &p.core);
    read_siblings(first, "core", allowed, &p.socket);
    numa_read("", &p.socket, &nodes);
    p.node = p.socket;
    for (size_t i = 0; i < nodes.n; i++)
        if (CPU_ISSET(first, &nodes.processors[i])) p.node = nodes.processors[i];
    return binding_looks_default(&p);
}

/* Binds this rank to all cores, and gives those that it got. The kernel leaves out the cores that a batch system
 * withholds. */
static bool take_all_cores(cpu_set_t *out)
{
    memset(out, 0xff, sizeof *out);
    if (!sched_setaffinity(0, sizeof *out, out) && !sched_getaffinity(0, sizeof *out, out)) return true;
    log_line(LOG_WARN, "job",
             "the CPU binding set by mpirun could not be removed, so this rank may "
             "leave some cores unused");
    return false;
}

struct binding binding_remove_default(void)
{
    struct binding b = {.kind = BINDING_SETTLED};
    cpu_set_t cores;
    if (!launcher_bound_unasked() || sched_getaffinity(0, sizeof b.given, &b.given)) return b;
    char *line = launcher_command();
    const bool is_asked = line && binding_is_in_command(line);
    mem_free(line);
    if (is_asked || !take_all_cores(&cores)) return b;
    const char *program = getenv("OMPI_COMMAND");
    if (program && !names(program, program_invocation_short_name) && !CPU_EQUAL(&b.given, &cores))
        b.kind = looks_default(&b.given, &cores) ? BINDING_DOUBTFUL : BINDING_OF_WRAPPER;
    /* Takes the cores of mpirun or its daemon, and not all of the host's, since the user may have bound mpirun
     * itself to some cores. */
    const pid_t daemon = (pid_t)launcher_ancestors().daemon;
    if (b.kind == BINDING_OF_WRAPPER)
        binding_move_threads(&b.given);
    else if (daemon && !sched_getaffinity(daemon, sizeof cores, &cores))
        binding_move_threads(&cores);
    return b;
}

void binding_move_threads(const cpu_set_t *cores)
{
    (void)sched_setaffinity(0, sizeof *cores, cores);
    DIR *threads = opendir("/proc/self/task");
    if (!threads) return;
    for (const struct dirent *e; (e = readdir(threads));)
        (void)sched_setaffinity((pid_t)strtol(e->d_name, NULL, 10), sizeof *cores, cores);
    closedir(threads);
}
