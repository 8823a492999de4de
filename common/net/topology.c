#include "common/net/topology.h"

#include "common/base/mem.h"

static enum status allocate(int size, struct topology *t, bool **server,
                            struct error *err)
{
    *server = mem_zeroed((size_t)size, sizeof **server);
    t->server_rank = mem_array((size_t)size, sizeof *t->server_rank);
    t->worker_rank = mem_array((size_t)size, sizeof *t->worker_rank);
    t->senders = mem_array((size_t)size, sizeof *t->senders);
    if (*server && t->server_rank && t->worker_rank && t->senders) return ST_OK;
    mem_free(*server);
    topology_close(t);
    return mem_error(err, "topology", (size_t)size * sizeof *t->server_rank);
}

/* Highest rank on the host that is free, or -1. Rank 0 stays a worker. */
static int highest_free(int size, const int *host, int wanted, const bool *server)
{
    for (int r = size - 1; r > 0; r--)
        if (host[r] == wanted && !server[r]) return r;
    return -1;
}

/* Server i goes to host i mod H; a host without a free rank passes it on to the
 * next one. */
static bool place_servers(int size, const int *host, size_t n_servers, bool *server)
{
    int n_hosts = 0;
    for (int r = 0; r < size; r++)
        if (host[r] >= n_hosts) n_hosts = host[r] + 1;
    for (size_t i = 0; i < n_servers; i++) {
        int rank = -1;
        for (int k = 0; rank < 0 && k < n_hosts; k++)
            rank = highest_free(size, host, (int)((i + (size_t)k) % (size_t)n_hosts),
                                server);
        if (rank < 0) return false;
        server[rank] = true;
    }
    return true;
}

/* Workers stand behind the last one of their host. */
static void add_worker(struct topology *t, const int *host, int rank)
{
    size_t at = t->n_workers;
    while (at && host[t->worker_rank[at - 1]] != host[rank]) at--;
    if (!at) at = t->n_workers;
    for (size_t i = t->n_workers++; i > at; i--) t->worker_rank[i] = t->worker_rank[i - 1];
    t->worker_rank[at] = rank;
}

/* That of worker w, which is the first without one. */
static struct topology_sender next_sender(const struct topology *t, const int *host, size_t w)
{
    struct topology_sender s = {.rank = t->worker_rank[w], .workers = {w, w + 1}, .server = w};
    int here = host[s.rank];
    size_t servers_here = 0, end = w;
    for (size_t i = 0; i < t->n_servers; i++)
        if (host[t->server_rank[i]] == here && !servers_here++) s.server = i;
    while (end < t->n_workers && host[t->worker_rank[end]] == here) end++;
    if (end - w < 2 || !servers_here || servers_here == t->n_servers) return s;
    return (struct topology_sender){t->server_rank[s.server], {w, end}, true, s.server};
}

const struct topology_sender *topology_sender_of(const struct topology *t, size_t worker)
{
    const struct topology_sender *s = t->senders;
    while (s->workers.end <= worker) s++;
    return s;
}

size_t topology_servers(int size, const int *host)
{
    size_t full = 0, hosts = 0;
    for (int r = 0; r < size; r++) {
        int before = 0, after = 0;
        for (int k = 0; k < size; k++)
            if (host[k] == host[r] && k != r) *(k < r ? &before : &after) += 1;
        if (host[r] < 0 || before) continue; /* the first rank of each host counts it */
        hosts++;
        full += after > 0;
    }
    size_t n = full ? full : (hosts + 3) / 4;
    return n ? n : 1;
}

enum status topology_make(int size, int rank, const int *host, size_t n_servers,
                          struct topology *out, struct error *err)
{
    *out = (struct topology){.size = size};
    if (n_servers >= (size_t)size) {
        error_set(err, ST_USAGE,
                  "cluster.servers is %zu but the job has only %d ranks, which leaves no rank for "
                  "a worker",
                  n_servers, size);
        return error_hint(err, ST_USAGE,
                          "start at least %zu ranks (mpirun -n %zu), or lower cluster.servers",
                          n_servers + 1, n_servers + 1);
    }
    if (!n_servers && size > 1) {
        error_set(err, ST_USAGE, "cluster.servers is 0 but there are %d ranks", size);
        return error_hint(err, ST_USAGE,
                          "a job with more than one rank needs a parameter server: set "
                          "cluster.servers to 1 or more");
    }
    bool *server;
    TRY(allocate(size, out, &server, err));
    if (!place_servers(size, host, n_servers, server)) {
        mem_free(server);
        topology_close(out);
        error_set(err, ST_USAGE,
                  "cluster.servers_on: the listed hosts have too few ranks for %zu servers",
                  n_servers);
        return error_hint(err, ST_USAGE,
                          "list more hosts, or start more ranks on them (rank 0 is always a "
                          "worker); in `mtps train`, -o lists these hosts and --run-dir names the output");
    }
    for (int r = 0; r < size; r++) {
        if (server[r])
            out->server_rank[out->n_servers++] = r;
        else
            add_worker(out, host, r);
    }
    out->is_server = server[rank];
    while ((out->is_server ? out->server_rank : out->worker_rank)[out->index] != rank) out->index++;
    for (size_t w = 0; w < out->n_workers; w = out->senders[out->n_senders++].workers.end)
        out->senders[out->n_senders] = next_sender(out, host, w);
    mem_free(server);
    return ST_OK;
}

void topology_close(struct topology *t)
{
    mem_free(t->server_rank);
    mem_free(t->worker_rank);
    mem_free(t->senders);
    t->senders = NULL;
    t->server_rank = t->worker_rank = NULL;
}
