/* Requests to a job that follows a log: to train on a pass that was left out, or to roll
 * passes back. They are files, so they work from any host, and also while no job runs.
 *
 *   RUN_DIR/requests/NAME.json     {"kind": "accept", "pass": N}
 *                                  {"kind": "rollback", "pass": N, "last": M}
 *                                  {"kind": "sync"}, answered when all before it is published
 *   RUN_DIR/requests/NAME.answer   {}, or {"error": TEXT, "hint": TEXT}
 *
 * The job writes the answer once the journal has the request, and deletes the request.
 * Without "last", a rollback drops all passes from N on. */
#ifndef MTPS_WORKER_FOLLOW_REQUESTS_H
#define MTPS_WORKER_FOLLOW_REQUESTS_H

#include "data/feature/schema.h"
#include "worker/follow/history.h"

#define REQUEST_FOLDER "requests"

/* The first request by name, or NULL. One that is no JSON object is returned empty. */
json_t *request_next(const char *run_dir, char name[NAME_MAX + 1]);
/* `why` is NULL if it was granted. */
enum status request_answer(const char *run_dir, const char *name, const struct error *why,
                           struct error *err) MUST_USE;

/* Makes the `accept` record of a pass that was set aside, or with `dropped_too` rolled back,
 * and sees to its file. Any failure is a refusal. */
enum status request_accept(const struct schema *schema, uint64_t pass, bool dropped_too,
                           json_t **record, struct error *err) MUST_USE;
/* Makes a `rollback` record, if the passes after an earlier checkpoint can all be repeated.
 * Any failure is a refusal. */
enum status request_rollback(const char *run_dir, const json_t *request, json_t **record,
                             struct error *err) MUST_USE;

#endif
