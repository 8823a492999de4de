#include "worker/step/rebalance.h"

#include <math.h>

#include "common/base/log.h"

enum {
    EVERY = 1024,            /* steps */
    GROWTH = 4,              /* of the steps between the first looks */
    LEAST_SAVED = 16 * 1024, /* bytes of a step: fewer take no time worth a move */
    PIECE_BYTES = 8 << 20    /* of rows on their way */
};

static const double TOO_MUCH = 1.2; /* of the mean load */
static const double LEAST_GAIN = 0.05;

static double load_of(const struct rebalance_loads *l, size_t server, size_t first,
                      size_t end)
{
    uint64_t bytes = l->dense[server];
    for (size_t b = first; b < end; b++) bytes += l->buckets[b];
    return (double)bytes;
}

static double largest(const struct rebalance_loads *l, const size_t *borders, double *sum)
{
    double most = *sum = 0;
    for (size_t i = 0; i < l->n_servers; i++) {
        double load = load_of(l, i, borders[i], borders[i + 1]);
        most = fmax(most, load);
        *sum += load;
    }
    return most;
}

/* Each server in turn takes as many slices as this load allows. False: it is too small. */
static bool deal_within(const struct rebalance_loads *l, double limit, size_t *borders)
{
    size_t slices = partition_slices(l->n_servers), most = 2 * slices / l->n_servers,
           taken = 0;
    for (size_t i = 0; i < l->n_servers; i++) {
        size_t others = l->n_servers - 1 - i, from = taken;
        for (; taken < from + most && taken + others < slices; taken++) {
            size_t border = partition_buckets(taken, slices).end;
            if (load_of(l, i, borders[i], border) > limit) break;
            borders[i + 1] = border;
        }
        if (taken == from) return false;
    }
    return taken == slices;
}

/* With the smallest limit that does; the sum of all loads always does. */
static void deal(const struct rebalance_loads *l, double sum, size_t *borders)
{
    double too_small = 0, enough = sum;
    while (enough - too_small > 1e-3 * enough) {
        double limit = (too_small + enough) / 2;
        if (deal_within(l, limit, borders))
            enough = limit;
        else
            too_small = limit;
    }
    deal_within(l, enough, borders);
}

void rebalance_choose(const struct rebalance_loads *loads, struct rebalance *r)
{
    double sum, before = largest(loads, r->borders, &sum),
                mean = sum / (double)loads->n_servers;
    r->moves = false;
    if (loads->tight || before <= TOO_MUCH * mean) return;
    struct rebalance next = {.moves = true, .before = before / mean};
    deal(loads, sum, next.borders);
    double after = largest(loads, next.borders, &sum);
    next.after = after / mean;
    if (before - after >= fmax(LEAST_GAIN * before, LEAST_SAVED * (double)loads->steps))
        *r = next;
}

/* The last look before this many steps; 0: none. */
static uint64_t look_before(uint64_t steps)
{
    uint64_t look = 0;
    if (steps > EVERY) return (steps - 1) / EVERY * EVERY;
    for (uint64_t next = REBALANCE_FIRST; next < steps; next *= GROWTH) look = next;
    return look;
}

bool rebalance_due(const struct client *c, uint64_t steps)
{
    size_t n = client_n_servers(c);
    return n > 1 && partition_slices(n) > n && steps && look_before(steps + 1) == steps;
}

enum status rebalance_plan(struct client *c, const struct crew *crew, uint64_t steps,
                           struct rebalance *r, struct error *err)
{
    *r = (struct rebalance){0};
    if (crew->worker == 0) {
        struct rebalance_loads loads = {.steps = steps - look_before(steps),
                                        .n_servers = client_n_servers(c)};
        TRY(client_loads(c, loads.dense, loads.buckets, &loads.tight, err));
        client_borders(c, r->borders);
        rebalance_choose(&loads, r);
    }
    return crew_tell(crew, r, sizeof *r, "the decision on rebalancing the servers", err);
}

enum status rebalance_move(struct client *c, const struct crew *crew,
                           const struct rebalance *r, struct error *err)
{
    uint8_t moved = 1;
    if (crew->worker == 0) {
        log_line(LOG_INFO, "job",
                 "rebalancing embedding rows between servers: the busiest server goes "
                 "from %.2f to "
                 "%.2f times the mean load",
                 r->before, r->after);
        TRY(client_move(c, r->borders, PIECE_BYTES, err));
    }
    client_set_borders(c, r->borders);
    return crew_tell(crew, &moved, sizeof moved, "the end of the rebalancing", err);
}
