/* Equal loads for all servers. Hashing spreads many keys evenly, but not a few that every
 * batch has. So at fixed steps the bytes of messages are compared, and the borders between the
 * servers' ranges of buckets move when one carries more than 1.2 times the mean.
 *
 * Bytes are counted, no times: the same job moves the same buckets at the same steps. Who owns
 * a row changes no bit of the model. docs/scaling.md has the rule for users. */
#ifndef MTPS_WORKER_STEP_REBALANCE_H
#define MTPS_WORKER_STEP_REBALANCE_H

#include "worker/client/client.h"
#include "worker/client/crew.h"

/* Bytes of so many steps. */
struct rebalance_loads {
    uint64_t steps;
    size_t n_servers;
    uint64_t dense[N_BUCKETS]; /* [n_servers] */
    uint64_t buckets[N_BUCKETS];
    bool tight; /* a server has no memory for more rows: nothing moves */
};

struct rebalance {
    bool moves;
    double before, after;          /* the largest load over the mean */
    size_t borders[N_BUCKETS + 1]; /* [n_servers + 1] first bucket of each server */
};

/* The rule; r->borders: the present ones in, the next ones out. These lie between slices
 * (partition_slices), and no server has more than twice its share of them. */
void rebalance_choose(const struct rebalance_loads *loads, struct rebalance *r);

/* After so many steps of this job: 16, 64, 256, then every 1,024. */
enum { REBALANCE_FIRST = 16 };
bool rebalance_due(const struct client *c, uint64_t steps);

/* When it is due, with no step on its way. Both are collective; the second is called when
 * r->moves, once no checkpoint is being written. The next checkpoint cannot build on one from
 * before a move. */
enum status rebalance_plan(struct client *c, const struct crew *crew, uint64_t steps,
                           struct rebalance *r, struct error *err) MUST_USE;
enum status rebalance_move(struct client *c, const struct crew *crew,
                           const struct rebalance *r, struct error *err) MUST_USE;

#endif
