/* Ranks that sleep through a job, so that others can use their cores (cli/job/lend.h).
 *
 * A sleeper keeps its number, but collectives leave it out, and no message may be sent to
 * it. It exchanges heartbeats only with its keeper, a rank of its host. If the sleeper is
 * lost, any wait of the keeper fails. */
#ifndef MTPS_NET_SLEEPERS_H
#define MTPS_NET_SLEEPERS_H

#include "common/net/transport.h"

/* Chooses the ranks that sleep through the job, and returns their number. host[r] is equal for the ranks of one
 * host. keeper[r] becomes 0 if rank r stays awake, and otherwise its *keeper*: the rank that exchanges heartbeats
 * with it.
 *
 * On each host, the first rank stays awake as a worker, and the last as the server and keeper. A host with n times
 * as many ranks as the smallest host keeps n workers awake, because all workers start with equal shares of a batch. */
int sleepers_choose(int size, const int *host, int *keeper);

/* Puts to sleep the ranks that sleepers_choose() has chosen. All ranks call this with the same keeper[size], right
 * after a collective. */
void sleepers_begin(struct transport *t, const int *keeper);
/* Returns the rank that exchanges heartbeats with a sleeping rank, or 0 if `rank` is awake. */
int sleepers_keeper(const struct transport *t, int rank);
int sleepers_count(const struct transport *t);

/* For a rank that sleeps through the job: sleeps for a moment, or until a signal comes. Once the job is over, the
 * rank is awake and *code is the job's exit code. ST_PEER if the rank that sends it heartbeats is lost, and no other
 * rank has ended the job. */
enum status sleepers_nap(struct transport *t, int *code, struct error *err) MUST_USE;
/* Wakes all sleeping ranks for transport_close(). All ranks that are awake must call it. */
enum status sleepers_end(struct transport *t, int code, struct error *err) MUST_USE;

#endif
