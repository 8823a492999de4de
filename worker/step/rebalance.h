/* Balances the load of the servers. Hashing spreads many keys evenly, but not the few hot
 * keys that occur in every batch. So at fixed steps the leader compares the servers'
 * traffic, and moves the boundaries between their bucket ranges when one carries more
 * than 1.2 times the mean.
 *
 * The load is measured in bytes, not in time, so the same job always moves the same
 * buckets at the same steps. The model does not depend on which server owns a row.
 * docs/internals/step.md describes the rule for users. */
#ifndef MTPS_WORKER_STEP_REBALANCE_H
#define MTPS_WORKER_STEP_REBALANCE_H

#include "worker/client/client.h"
#include "worker/client/crew.h"

/* The traffic of the last `steps` steps, in bytes. */
struct rebalance_loads {
    uint64_t steps;
    size_t n_servers;
    uint64_t dense[N_BUCKETS]; /* [n_servers] each server's traffic for the dense parameters */
    uint64_t buckets[N_BUCKETS];
    bool tight; /* a server is short of memory, so no embedding rows may be moved */
};

struct rebalance {
    bool moves;
    double before, after;             /* the largest server's load divided by the mean, before and after the move */
    size_t boundaries[N_BUCKETS + 1]; /* [n_servers + 1] first bucket of each server */
};

/* Replaces the boundaries between the servers' key ranges in r->boundaries if better ones exist. Servers get whole
 * slices of the key space (partition_slices), and none gets more than twice its share of them. */
void rebalance_choose(const struct rebalance_loads *loads, struct rebalance *r);

/* Loads are checked after 16, 64 and 256 steps of a job, then every 1,024. */
enum { REBALANCE_FIRST = 16 };
bool rebalance_due(const struct client *c, uint64_t steps);

/* rebalance_plan() chooses new boundaries between the servers' key ranges; call it if rebalance_due().
 * rebalance_move() moves the embedding rows; call it if r->moves, once no checkpoint is being written. Both are
 * collective, and no reply from a server may be outstanding. An incremental checkpoint cannot build on one from
 * before a move. */
enum status rebalance_plan(struct client *c, const struct crew *crew, uint64_t steps, struct rebalance *r,
                           struct error *err) MUST_USE;
enum status rebalance_move(struct client *c, const struct crew *crew, const struct rebalance *r,
                           struct error *err) MUST_USE;

#endif
