/* The equations of the step time (step_model.h). */
#include "cli/plan/step_model.h"

#include <assert.h>
#include <math.h>

#include "common/net/wire.h"
#include "model/metrics/metric_parts.h"
#include "ps/server.h"

/* The costs of operations, as multiples of a plain copy of a byte. They are rough, and are checked against
 * tests/bench/scaling/large_hosts.sh and tests/bench/hosts.sh. */
static const double PACK_FLOAT = 4; /* cost of packing or unpacking a float, in byte copies */
static const double JOIN_FLOAT = 4; /* cost of adding a float of one gradient, in byte copies */
/* Cost of one key in each round of merging the workers' sorted keys pairwise, in byte copies. */
static const double JOIN_KEY = 50;
static const double FIND_KEY = 500; /* cost of a look-up in a server's table, in byte copies */
/* The cost, in byte copies, of the metrics of one score of one row: on any thread, and on a worker's main thread. */
static const double MEASURE_SCORE = 1000, MEASURE_SERIAL = 100;
static const struct tcp_cost {
    double byte, message;
} SENDING = {4, 200000}, RECEIVING = {8, 400000};

static const double ROW_FLOAT = 8;       /* server time for an embedding float, relative to a dense one */
static const double CHANGE_BYTES = 1.05; /* bytes of a parameter that is sent as a delta */

static const double PAYLOAD = 1448.0 / 1514; /* the fraction of an Ethernet frame that is payload */

/* The seconds that one direction of a step's messages takes: the workers' gradients to the servers, or the servers'
 * replies. They are given for the busiest worker and for one server. */
struct transfer {
    double worker, server;           /* seconds of one thread, in MPI and the kernel */
    double worker_link, server_link; /* seconds on the links of the worker's and the server's hosts */
};

/* Returns the number of hosts that run a server. */
static double serving(const struct step_setup *s)
{
    return fmin((double)s->servers, (double)s->hosts);
}

/* Returns the times for sending `all` bytes from the workers to the servers (is_push) or back. `own` of these bytes
 * are the busiest worker's. Messages between a worker and a server on the same host are not counted. */
static struct transfer transfer_of(const struct step_cost *c, const struct step_setup *s, double own, double all,
                                   bool is_push)
{
    const double hosts = (double)s->hosts, rate = PAYLOAD * s->bytes_per_s;
    const double of_worker = own * (1 - 1 / serving(s));
    const double of_server = all / serving(s) * (1 - 1 / hosts);
    const struct tcp_cost worker = is_push ? SENDING : RECEIVING;
    const struct tcp_cost server = is_push ? RECEIVING : SENDING;
    return (struct transfer){.worker = c->byte_s * (worker.byte * of_worker + worker.message * serving(s)),
                             .server = c->byte_s * (server.byte * of_server + server.message * hosts),
                             .worker_link = of_worker / rate,
                             .server_link = of_server / rate};
}

static struct transfer pushes(const struct step_cost *c, const struct step_setup *s)
{
    const double width = s->bf16 ? 2 : 4, dense = width * c->params;
    const double rows = width * c->row_floats + WIRE_KEY_BYTES * c->keys;
    return transfer_of(c, s, c->parts * dense + rows, c->all_parts * dense + c->shares * rows, true);
}

/* Returns the times of the servers' answers. A worker without lanes gets the dense parameters too. */
static struct transfer answers(const struct step_cost *c, const struct step_setup *s)
{
    const double dense = (s->bf16 ? CHANGE_BYTES : 4) * c->params;
    const double rows = (s->bf16 ? 2 : 4) * c->row_floats;
    return transfer_of(c, s, dense + rows, (double)s->hosts * dense + c->shares * rows, false);
}

static double wire_s(struct transfer t, const struct step_setup *s)
{
    return fmax(t.worker_link, t.server_link) + s->latency_s;
}

/* Returns the seconds of a transfer. Sender, link and receiver work at the same time, as far as there are cores. */
static double transfer_s(struct transfer t, const struct step_setup *s)
{
    const double ends = s->cores > 1 ? fmax(t.worker, t.server) : t.worker + t.server;
    return fmax(ends + s->latency_s, wire_s(t, s));
}

/* Returns the processor seconds that all servers together spend in a step on summing gradients, running the
 * optimisers and packing rows. Time in MPI and the kernel is not included. */
static double servers_s(const struct step_cost *c)
{
    const double keys = c->shares * c->keys, floats = c->shares * c->row_floats;
    const double apply = c->apply_s * (c->params + ROW_FLOAT * floats) / fmax(c->params + ROW_FLOAT * c->row_floats, 1);
    const double join = JOIN_FLOAT * (c->all_parts * c->params + floats) + JOIN_KEY * keys * log2(c->all_parts);
    return apply + c->byte_s * (join + 2 * PACK_FLOAT * floats);
}

/* The expected largest of n >= 2 standard normal numbers, within 5 % up to n = 1,000. */
static double largest_of(double n)
{
    return 1.47 * sqrt(log(n)) - 0.68;
}

/* The times of one round trip, in which each worker sends a message to each server, and gets the replies. */
struct round {
    struct transfer there, back;
    double packing, serve; /* seconds for a worker to pack its messages, and for a server to process them */
    double copy;           /* processor time in MPI and the kernel */
    double beside;         /* seconds that each of a host's cores spends on serving and on MPI, not on training */
    double trip;           /* seconds from the first byte sent to the last one received */
};

static struct round round_of(const struct step_cost *c, const struct step_setup *s)
{
    const double cores = (double)s->cores, server_s = servers_s(c) / serving(s);
    struct round r = {.there = pushes(c, s),
                      .back = answers(c, s),
                      .packing = c->byte_s * PACK_FLOAT * (c->parts * c->params + c->row_floats) / cores,
                      .serve = server_s / fmin((double)s->server_threads, cores)};
    r.copy = r.there.worker + r.there.server + r.back.worker + r.back.server;
    r.beside = (server_s + r.copy) / cores;
    r.trip = transfer_s(r.there, s) + r.serve + transfer_s(r.back, s);
    return r;
}

/* Turns the times of a synchronous step into those of a step with staleness in both the dense parameters and the
 * embedding rows. Steps then overlap, so the busiest resource sets the step time. */
static struct step_time overlap_all(struct step_time t, const struct round *r, size_t staleness)
{
    const double overlap = (double)(staleness + 1);
    t.slowest /= sqrt(overlap);
    const double limits[] = {t.compute + r->beside + t.slowest,          /* busy time of the host's cores */
                             r->there.worker + r->back.worker,           /* a worker's thread that sends and receives */
                             r->there.server + t.serve + r->back.server, /* busy time of the server */
                             r->there.server_link + r->back.worker_link, /* busy time of the link into a host */
                             r->there.worker_link + r->back.server_link, /* busy time of the link out of a host */
                             (t.step + r->beside) / overlap}; /* one step's duration / the steps that overlap */
    t.step = 0;
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) t.step = fmax(t.step, limits[i]);
    return t;
}

/* Returns how long a worker still waits for a round trip of `trip` seconds, once it has done the work that needs no
 * reply. */
static double idle_s(const struct step_cost *c, double trip)
{
    const double left = fmax(trip - c->keys_s, 0);
    return left - fmin(c->building * left, c->build_s);
}

/* Turns the times of a synchronous step into those of a step in which only the embedding rows are stale. The dense
 * parameters and the embedding rows then have separate round trips (common/net/step_halves.h), and the worker waits
 * only for the dense one. */
static struct step_time overlap_rows(struct step_time t, const struct step_cost *c, const struct step_setup *s)
{
    struct step_cost of_dense = *c, of_rows = *c;
    of_dense.keys = of_dense.row_floats = of_rows.params = 0;
    of_dense.apply_s *= c->params / fmax(c->params + ROW_FLOAT * c->row_floats, 1);
    of_rows.apply_s -= of_dense.apply_s;
    const struct round dense = round_of(&of_dense, s), rows = round_of(&of_rows, s);
    const double wait = fmax(idle_s(c, dense.trip - rows.packing), dense.beside);
    t.copy = dense.copy + rows.copy;
    t.wire += 2 * s->latency_s;
    /* A server handles a step's dense and embedding messages one after the other, so a step takes at least both
     * round trips. */
    t.step = fmax(t.compute + t.slowest + wait + rows.beside, dense.trip + rows.trip);
    return t;
}

struct step_time step_model(const struct step_cost *c, const struct step_setup *s)
{
    assert(s->hosts > 0 && s->cores > 0 && s->servers > 0 && s->server_threads > 0);
    assert(c->shares >= 1 && c->all_parts >= c->parts && c->parts >= 1);
    if (s->hosts == 1)
        return (struct step_time){
            .compute = c->compute_s, .serve = c->apply_path_s, .step = c->compute_s + c->apply_path_s};
    const struct round r = round_of(c, s);
    struct step_time plain = {.compute = c->compute_s + r.packing,
                              .serve = r.serve,
                              .copy = r.copy,
                              .slowest = largest_of((double)s->hosts) * c->spread * c->compute_s,
                              .wire = wire_s(r.there, s) + wire_s(r.back, s)};
    plain.step = plain.compute + plain.slowest + r.trip;
    if (!s->staleness && !s->halves) return plain;
    struct step_time t = s->staleness ? overlap_all(plain, &r, s->staleness) : overlap_rows(plain, c, s);
    t.step += s->synchronous * (plain.step - t.step);
    return t;
}

/* ---- scoring ---- */

/* Returns the seconds for pulling embedding rows while scoring. No work overlaps such a pull, and its rows travel as
 * f32 with any cluster.wire. */
static double pull_s(const struct scoring_cost *c, const struct step_setup *s)
{
    const struct step_cost copying = {.byte_s = c->byte_s};
    const double hosts = (double)s->hosts, keys = c->round_rows * c->keys;
    const double asked = sizeof(uint64_t) * keys, answered = sizeof(float) * c->round_rows * c->row_floats;
    const double merge = (JOIN_KEY * c->round_rows * c->block_keys * log2(c->threads) + answered) / c->threads;
    /* A server answers one worker at a time, and uses one thread for each PULL_THREAD_KEYS keys of the pull. */
    const double threads = fmax(fmin(floor(keys / serving(s) / PULL_THREAD_KEYS), c->server_threads), 1);
    const double serve = (FIND_KEY * keys + answered) * hosts / serving(s) / threads;
    return c->byte_s * (merge + serve) + transfer_s(transfer_of(&copying, s, asked, hosts * asked, true), s) +
           transfer_s(transfer_of(&copying, s, answered, hosts * answered, false), s);
}

/* Returns the network time, in seconds, that one evaluated row adds to the metrics. These sort the scores of all
 * rows across the hosts, so most scores travel to another host. */
static double sorting_wire_s(const struct scoring_cost *c, const struct step_setup *s)
{
    return c->scores * sizeof(struct metric_row) * (1 - 1 / (double)s->hosts) / (PAYLOAD * s->bytes_per_s);
}

double scoring_model(const struct scoring_cost *c, const struct step_setup *s)
{
    const double metrics_s = c->byte_s * c->scores * (MEASURE_SCORE / c->threads + MEASURE_SERIAL);
    const double own_s = c->compute_s / c->threads + metrics_s;
    if (s->hosts == 1) return own_s;
    return (own_s + pull_s(c, s) / c->round_rows + sorting_wire_s(c, s)) / (double)s->hosts;
}
