/* Sends a step's message in two halves (common/net/step_halves.h), in place of client_step_begin(), so that the new
 * dense parameters come back sooner. The servers must be other processes, and the client must allow more than one
 * message in flight. All workers must send the same steps in halves. The calls are:
 *
 *   client_send_dense   as soon as the dense gradients are summed
 *   client_send_rows    with the same message, once its embedding gradients are summed too
 *   client_step_end     waits only for the dense parameters
 *
 * The embedding rows in that reply may be read only after the next client_send_rows(), client_step_begin() or
 * client_await_rows(). */
#ifndef MTPS_WORKER_CLIENT_CLIENT_HALVES_H
#define MTPS_WORKER_CLIENT_CLIENT_HALVES_H

#include "worker/client/client.h"

enum status client_send_dense(struct client *c, const struct wire_step *m, struct error *err) MUST_USE;
/* Sends the second half of a step's message: the embedding gradients and the keys to pull. What m points to stays
 * borrowed until client_step_end() has given its answer. */
enum status client_send_rows(struct client *c, const struct wire_step *m, struct error *err) MUST_USE;
/* Waits for the embedding rows of every step for which client_step_end() has returned. */
enum status client_await_rows(struct client *c, struct error *err) MUST_USE;

#endif
