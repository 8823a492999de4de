/* Requests about the running mean of the dense weights, between steps (ps/mean.c). */
#ifndef MTPS_WORKER_CLIENT_CLIENT_MEAN_H
#define MTPS_WORKER_CLIENT_CLIENT_MEAN_H

#include "worker/client/client.h"

/* Fills params[P] with the running mean if the servers keep one, or else with the raw weights. */
enum status client_scoring_weights(struct client *c, float *params, struct error *err) MUST_USE;
/* Set and read the running mean[P], and counts[P] of the updates that each weight has had. */
enum status client_mean_put(struct client *c, const float *mean, const float *counts, struct error *err) MUST_USE;
enum status client_mean_get(struct client *c, float *mean, float *counts, struct error *err) MUST_USE;
/* Limits how many recent updates the servers' running mean of the dense weights averages over, from the next step
 * on. It spans about `limit` / 10 updates at most (see running_mean_add()). */
enum status client_mean_limit(struct client *c, uint64_t limit, struct error *err) MUST_USE;

#endif
