/* Sends a request (worker/follow/requests.h) to the job of a run directory, and waits until
 * it has been served. If no job is running, one is started on this host that does
 * nothing else. */
#ifndef MTPS_CLI_PASSES_PASS_REQUEST_H
#define MTPS_CLI_PASSES_PASS_REQUEST_H

#include "worker/follow/requests.h"

struct pass_request {
    const char *run_dir;
    bool queues;      /* only leave the request for the job, and do not wait */
    double timeout_s; /* the wait for a running job's answer; then ST_BUSY */
    bool verbose;     /* a job that is started shows its log */
};

/* Sends the request, and waits for its answer unless r->queues. A refusal has the job's message. */
enum status pass_request_send(const struct pass_request *r, struct request body, struct error *err) MUST_USE;

#endif
