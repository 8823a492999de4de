/* Splits the buckets into contiguous ranges with the smallest maximum load, by bisection
 * over that load. */
#include "worker/step/rebalance.h"

#include <assert.h>
#include <math.h>

#include "common/base/log.h"

enum {
    INTERVAL = 1024,             /* steps between checks of the servers' loads */
    GROWTH = 4,                  /* the factor by which the first intervals between checks grow */
    MIN_BYTES_SAVED = 16 * 1024, /* per step; less is not worth a move */
    CHUNK_BYTES = 8 << 20        /* the bytes of embedding rows that are moved in one message */
};

static const double MAX_IMBALANCE = 1.2; /* the largest tolerated load, as a multiple of the mean */
static const double MIN_GAIN = 0.05;

static double load_of(const struct rebalance_loads *l, size_t server, size_t first, size_t end)
{
    uint64_t bytes = l->dense[server];
    for (size_t b = first; b < end; b++) bytes += l->buckets[b];
    return (double)bytes;
}

static double largest(const struct rebalance_loads *l, const size_t *boundaries, double *sum)
{
    double most = *sum = 0;
    for (size_t i = 0; i < l->n_servers; i++) {
        double load = load_of(l, i, boundaries[i], boundaries[i + 1]);
        most = fmax(most, load);
        *sum += load;
    }
    return most;
}

/* Gives each server in turn as many slices of the key space as the limit on its load allows. False when the limit is
 * too small. */
static bool assign_within(const struct rebalance_loads *l, double limit, size_t *boundaries)
{
    size_t slices = partition_slices(l->n_servers), most = 2 * slices / l->n_servers, taken = 0;
    for (size_t i = 0; i < l->n_servers; i++) {
        /* A server takes at most twice the mean number of slices of the key space, and leaves one for each server
         * after it. */
        size_t others = l->n_servers - 1 - i, from = taken;
        for (; taken < from + most && taken + others < slices; taken++) {
            size_t boundary = partition_buckets(taken, slices).end;
            if (load_of(l, i, boundaries[i], boundary) > limit) break;
            boundaries[i + 1] = boundary;
        }
        if (taken == from) return false;
    }
    return taken == slices;
}

/* Finds the boundaries between the servers' ranges of keys that minimise the highest load of a server, by bisection
 * over that load. `sum`, the total load, is the first upper bound. */
static void assign(const struct rebalance_loads *l, double sum, size_t *boundaries)
{
    double too_small = 0, enough = sum;
    while (enough - too_small > 1e-3 * enough) {
        double limit = (too_small + enough) / 2;
        if (assign_within(l, limit, boundaries))
            enough = limit;
        else
            too_small = limit;
    }
    assign_within(l, enough, boundaries);
}

void rebalance_choose(const struct rebalance_loads *loads, struct rebalance *r)
{
    assert(loads->n_servers > 0 && r->boundaries[loads->n_servers] == N_BUCKETS);
    double sum, before = largest(loads, r->boundaries, &sum), mean = sum / (double)loads->n_servers;
    r->moves = false;
    if (loads->tight || before <= MAX_IMBALANCE * mean) return;
    struct rebalance next = {.moves = true, .before = before / mean};
    assign(loads, sum, next.boundaries);
    double after = largest(loads, next.boundaries, &sum);
    next.after = after / mean;
    if (before - after >= fmax(MIN_GAIN * before, MIN_BYTES_SAVED * (double)loads->steps)) *r = next;
}

/* Returns the step of the last check of the servers' loads before `steps`, or 0. */
static uint64_t previous_check(uint64_t steps)
{
    uint64_t check = 0;
    if (steps > INTERVAL) return (steps - 1) / INTERVAL * INTERVAL;
    for (uint64_t next = REBALANCE_FIRST; next < steps; next *= GROWTH) check = next;
    return check;
}

bool rebalance_due(const struct client *c, uint64_t steps)
{
    size_t n = client_n_servers(c);
    /* Keys move between servers only in whole slices, which are equal ranges of hash buckets. Each server keeps at
     * least one, so nothing can move unless there are more slices than servers. */
    bool can_move = n > 1 && partition_slices(n) > n;
    bool is_check = steps > 0 && previous_check(steps + 1) == steps;
    return can_move && is_check;
}

enum status rebalance_plan(struct client *c, const struct crew *crew, uint64_t steps, struct rebalance *r,
                           struct error *err)
{
    *r = (struct rebalance){0};
    if (crew->worker == 0) {
        struct rebalance_loads loads = {.steps = steps - previous_check(steps), .n_servers = client_n_servers(c)};
        TRY(client_loads(c, loads.dense, loads.buckets, &loads.tight, err));
        client_boundaries(c, r->boundaries);
        rebalance_choose(&loads, r);
    }
    return crew_tell(crew, r, sizeof *r, "the decision on rebalancing the servers", err);
}

enum status rebalance_move(struct client *c, const struct crew *crew, const struct rebalance *r, struct error *err)
{
    assert(r->moves);
    uint8_t moved = 1;
    if (crew->worker == 0) {
        log_line(LOG_DETAIL, "job",
                 "rebalancing embedding rows between servers: "
                 "the busiest server goes from %.2f to %.2f times the mean load",
                 r->before, r->after);
        TRY(client_move(c, r->boundaries, CHUNK_BYTES, err));
    }
    client_set_boundaries(c, r->boundaries);
    return crew_tell(crew, &moved, sizeof moved, "the end of the rebalancing", err);
}
