/* Requests to a job that follows a log: to train on a pass that was left out, to roll passes
 * back, or to erase ids. They are files, so they work from any host, and also while no job runs.
 *
 *   RUN_DIR/requests/NAME.json     {"kind": "accept", "pass": N}
 *                                  {"kind": "rollback", "pass": N, "last": M}
 *                                  {"kind": "forget", "erasure": as in its record}
 *                                  {"kind": "sync"}, answered when all before it is published
 *   RUN_DIR/requests/NAME.answer   {}, or {"error": TEXT, "hint": TEXT}
 *
 * The job writes the answer once the journal has the request, and deletes the request.
 * Without "last", a rollback drops all passes from N on. */
#ifndef MTPS_WORKER_FOLLOW_REQUESTS_H
#define MTPS_WORKER_FOLLOW_REQUESTS_H

#include "common/store/history.h"
#include "data/feature/schema.h"

enum { REQUEST_MOST_IDS = 1000000 };

struct request {
    enum request_kind {
        REQUEST_ACCEPT,
        REQUEST_ROLLBACK,
        REQUEST_FORGET,
        REQUEST_SYNC,
        REQUEST_INVALID,
        REQUEST_NONE
    } kind;
    uint64_t pass, last;
    struct erasure_record erasure; /* the ids to erase; request_next() leaves it empty */
    char name[NAME_MAX + 1];       /* the name of the request's file */
};
struct request_answer {
    const char *error, *hint; /* NULL if the request was granted */
};
extern const struct codec REQUEST_CODEC, REQUEST_ANSWER_CODEC;

/* The first request by name, or REQUEST_NONE. */
struct request request_next(const char *run_dir);
/* Writes the answer to a request. `why` is NULL if it was granted. */
enum status request_answer(const char *run_dir, const char *name, const struct error *why, struct error *err) MUST_USE;

/* Makes the journal's `accept` record for a pass that was set aside, or with `dropped_too` rolled back, and makes
 * sure that its prepared rows exist. Free *record with mem_free(). Any failure refuses the request. */
enum status request_accept(const struct schema *schema, uint64_t pass, bool dropped_too, struct journal_record **record,
                           struct error *err) MUST_USE;
/* Makes the journal's `rollback` record, if the passes after an earlier checkpoint can all be repeated. Any failure
 * refuses the request. */
enum status request_rollback(const char *run_dir, const struct request *request, struct rollback_record *out,
                             struct error *err) MUST_USE;
/* Makes the journal's `erasure` record for a request to erase ids. Free *record with mem_free(). Any failure refuses
 * the request. */
enum status request_erasure(const char *run_dir, const struct request *request, struct journal_record **record,
                            struct error *err) MUST_USE;

#endif
