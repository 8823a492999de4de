#include "common/base/os/numa.h"

#include <stdio.h>
#include <stdlib.h>

enum { PATH = 4096, LIST = 4096 };

void numa_read_list(const char *path, cpu_set_t *out)
{
    char list[LIST] = "";
    FILE *f = fopen(path, "r");
    if (f && !fgets(list, sizeof list, f)) list[0] = '\0';
    if (f) fclose(f);
    CPU_ZERO(out);
    for (char *at = list; *at >= '0' && *at <= '9'; at += *at == ',') {
        unsigned long first = strtoul(at, &at, 10);
        unsigned long last = *at == '-' ? strtoul(at + 1, &at, 10) : first;
        for (unsigned long i = first; i <= last && i < CPU_SETSIZE; i++) CPU_SET(i, out);
    }
}

void numa_read(const char *root, const cpu_set_t *allowed, struct numa_nodes *out)
{
    char path[PATH];
    cpu_set_t online; /* used here as a set of NUMA node numbers, not of processors */
    snprintf(path, sizeof path, "%s/sys/devices/system/node/online", root);
    numa_read_list(path, &online);
    out->n = out->n_processors = 0;
    for (size_t node = 0; node < CPU_SETSIZE && out->n < NUMA_MAX_NODES; node++) {
        if (!CPU_ISSET(node, &online)) continue;
        cpu_set_t *set = &out->processors[out->n];
        snprintf(path, sizeof path, "%s/sys/devices/system/node/node%zu/cpulist", root, node);
        numa_read_list(path, set);
        CPU_AND(set, set, allowed);
        out->n_processors += (size_t)CPU_COUNT(set);
        out->n += CPU_COUNT(set) > 0;
    }
    if (out->n_processors != (size_t)CPU_COUNT(allowed)) out->n = out->n_processors = 0;
}

const cpu_set_t *numa_place(const struct numa_nodes *nodes, size_t i, size_t n)
{
    if (nodes->n < 2 || 2 * n < nodes->n_processors) return NULL;
    size_t processor = i * nodes->n_processors / n;
    const cpu_set_t *set = nodes->processors;
    for (; processor >= (size_t)CPU_COUNT(set); set++) processor -= (size_t)CPU_COUNT(set);
    return set;
}

struct spreading {
    struct numa_nodes nodes;
    size_t n_threads;
};

static void stay(void *arg, size_t thread)
{
    const struct spreading *s = arg;
    const cpu_set_t *set = thread ? numa_place(&s->nodes, thread, s->n_threads) : NULL;
    if (set) (void)sched_setaffinity(0, sizeof *set, set); /* a failure only costs speed */
}

void numa_spread(struct threads *threads)
{
    struct spreading s = {.n_threads = threads_size(threads)};
    cpu_set_t allowed;
    if (s.n_threads == 1 || sched_getaffinity(0, sizeof allowed, &allowed) != 0) return;
    numa_read("", &allowed, &s.nodes);
    threads_run(threads, "place threads", stay, &s);
}
