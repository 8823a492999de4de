/* Sends a step in two halves (common/net/step_halves.h), in place of client_step_begin(). It needs
 * remote servers and a depth of more than 1. All workers must halve the same steps.
 *
 *   client_send_dense   as soon as the dense gradients are summed
 *   client_send_rows    with the same message, once its runs are summed too
 *   client_step_end     waits for the dense parameters alone
 *
 * The rows of that answer may be read after the next client_send_rows(), client_step_begin() or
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
