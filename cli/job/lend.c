#include "cli/job/lend.h"

#include <assert.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "cli/job/binding.h"
#include "cli/job/job_device.h"
#include "cli/job/layout.h"
#include "cli/launch/rank_variables.h"
#include "common/base/mem.h"
#include "common/net/sleepers.h"
#include "worker/deal/script.h"
#include "worker/session/signals.h"

/* Ranks sleep only if a host would have at least so many workers, beside its server. In smaller jobs, all ranks keep
 * working. */
enum { MANY_WORKERS = 8 };
/* The most cards that a host is expected to have. Up to so many workers may each have one, and so stay awake. */
enum { MOST_CARDS = 16 };

/* ---- obstacles ---- */

/* Returns the name of a setting that relies on the ranks as they were started, so that none may sleep; or NULL. */
static const char *written_layout(const struct cluster_cfg *c, size_t n_servers)
{
    if (n_servers) return "cluster.servers";
    if (c->servers_on.n) return "cluster.servers_on";
    if (c->threads) return "cluster.threads";
    if (rank_variables_plan().ranks_per_host) return "--ranks-per-host";
    return getenv(DEAL_SCRIPT_VARIABLE) ? DEAL_SCRIPT_VARIABLE : NULL;
}

bool lend_applies(const struct cluster_cfg *c, size_t workers)
{
    return workers >= MANY_WORKERS && !written_layout(c, c->servers);
}

/* Whether this rank may use all these cores. The kernel silently leaves out those that its own cpuset lacks. */
static bool may_use(const cpu_set_t *cores)
{
    cpu_set_t before, after;
    if (sched_getaffinity(0, sizeof before, &before)) return false;
    if (CPU_EQUAL(&before, cores)) return true;
    if (sched_setaffinity(0, sizeof *cores, cores)) return false;
    const bool has_all = !sched_getaffinity(0, sizeof after, &after) && CPU_EQUAL(&after, cores);
    return !sched_setaffinity(0, sizeof before, &before) && has_all;
}

/* Sets *cores to the CPU cores of all ranks on this host, which the remaining ranks get if surplus ones sleep.
 * Returns ST_USAGE with the reason if no rank may sleep: the user has configured the layout, or the ranks cannot use
 * each other's cores. */
static enum status find_cores(const struct job *j, size_t n_servers, cpu_set_t *cores, struct error *err)
{
    const char *written = written_layout(&j->settings->cluster, n_servers);
    if (written) return error_set(err, ST_USAGE, "%s is set", written);
    if (layout_host_cores(j, cores) && may_use(cores)) return ST_OK;
    return error_set(err, ST_USAGE, "CPU binding or containers keep the ranks off each other's cores");
}

static const char *better_command(void)
{
    switch (launcher_kind()) {
    case LAUNCHER_SRUN:
        return "srun --ntasks-per-node=2 --cpus-per-task=CORES/2 --cpu-bind=none";
    case LAUNCHER_HYDRA:
        return "mpirun -ppn 2 --bind-to none";
    default:
        return "mpirun --map-by ppr:2:node --bind-to none";
    }
}

static void advise(const struct job *j, const char *obstacle)
{
    if (!j->leader) return;
    log_line(LOG_INFO, "job",
             "many workers on a host make each step slow, and no rank can lend its cores (%s); "
             "start one worker and one server on each host, with 'mtps launch' or '%s'",
             obstacle, better_command());
}

/* ---- lending ---- */

/* Assigns the roles of worker and server to the ranks that stay awake, as if the sleeping ones did not exist. It
 * overwrites host[size] and rank[size]. */
static enum status assign_roles(struct job *j, int *host, int *rank, struct error *err)
{
    struct topology t;
    int n = 0, own = 0;
    for (int r = 0; r < j->topology.size; r++) {
        if (sleepers_keeper(j->net, r)) continue;
        if (r == transport_rank(j->net)) own = n;
        host[n] = host[r];
        rank[n++] = r;
    }
    TRY(topology_make(n, own, host, j->topology.n_servers, &t, err));
    t.size = j->topology.size;
    for (size_t i = 0; i < t.n_servers; i++) t.server_rank[i] = rank[t.server_rank[i]];
    for (size_t i = 0; i < t.n_workers; i++) t.worker_rank[i] = rank[t.worker_rank[i]];
    for (size_t i = 0; i < t.n_senders; i++) t.senders[i].rank = rank[t.senders[i].rank];
    topology_close(&j->topology);
    j->topology = t;
    j->planned_workers = t.n_workers;
    return ST_OK;
}

static void announce(const struct job *j)
{
    if (!j->leader) return;
    log_line(LOG_INFO, "job",
             "%d of the %d ranks sleep and lend their cores, because fewer workers with threads are faster",
             sleepers_count(j->net), j->topology.size);
}

/* Returns the most workers that any host has. The workers of one host have consecutive numbers. */
static size_t most_workers(const struct job *j)
{
    const int *rank = j->topology.worker_rank;
    size_t most = 1;
    for (size_t w = 1; w < j->topology.n_workers; w++)
        most += !strcmp(transport_host(j->net, rank[w]), transport_host(j->net, rank[w - most]));
    return most;
}

static enum status lend(struct job *j, size_t n_servers, int *host, int *keeper, struct error *err)
{
    cpu_set_t cores;
    struct error obstacle = {0};
    enum status st = find_cores(j, n_servers, &cores, &obstacle);
    if (st == ST_OK && !sleepers_choose(j->topology.size, host, keeper))
        st = error_set(&obstacle, ST_USAGE, "another host has only one rank");
    st = job_agree(j, st, "roles", &obstacle);
    if (st == ST_USAGE) {
        advise(j, obstacle.text);
        return ST_OK;
    }
    if (st != ST_OK) {
        *err = obstacle;
        return st;
    }
    sleepers_begin(j->net, keeper);
    if (lend_sleeps(j)) return ST_OK;
    binding_move_threads(&cores); /* may_use() has checked that these cores are allowed */
    announce(j);
    return job_agree(j, assign_roles(j, host, keeper, err), "roles", err);
}

enum status lend_cores(struct job *j, size_t n_servers, struct error *err)
{
    if (most_workers(j) < MANY_WORKERS) return ST_OK;
    bool need_cards = j->leader && most_workers(j) <= MOST_CARDS &&
                      job_device_find(j->settings, (struct device_origin){.in_place = true}, NULL) == DEVICE_CUDA;
    TRY(job_tell_flag(j, &need_cards, err));
    if (need_cards) return ST_OK;
    const size_t n = (size_t)j->topology.size;
    int *host = NULL, *keeper = mem_array(n, sizeof *keeper);
    enum status st = keeper ? layout_hosts(j, &host, err) : mem_error(err, "ranks", n * sizeof *keeper);
    st = job_agree(j, st, "roles", err);
    if (st == ST_OK && host) st = lend(j, n_servers, host, keeper, err);
    mem_free(host);
    mem_free(keeper);
    return st;
}

/* ---- sleeping ---- */

bool lend_sleeps(const struct job *j)
{
    return j->net && sleepers_keeper(j->net, transport_rank(j->net));
}

enum status lend_sleep(struct job *j, int *code, struct error *err)
{
    /* Signals are forwarded to the host's worker, because a worker handles them even while the job is still
     * preparing its data. */
    const pid_t worker = (pid_t)transport_pid(j->net, layout_first_on_host(j->net, transport_rank(j->net)));
    assert(worker > 0); /* the worker is known, since its cores were read */
    for (uint32_t before = 0; lend_sleeps(j);) {
        const uint32_t requests = signals_take();
        if (requests & WIRE_CHECKPOINT) kill(worker, SIGUSR1);
        if (requests & ~before & WIRE_STOP) kill(worker, SIGUSR2);
        before = requests;
        TRY(sleepers_nap(j->net, code, err));
    }
    return ST_OK;
}
