/* An upload that has an rclone process to itself.
 *
 * The rclone that all other requests share repeats nothing, so that mtps can count the failures and
 * give up in time. A large file would then begin again for each part that fails. This process
 * repeats the part instead, and its log tells how this one upload fares. One thread starts, watches
 * and ends it. */
#ifndef MTPS_REMOTE_UPLOAD_PROCESS_H
#define MTPS_REMOTE_UPLOAD_PROCESS_H

#include <sys/types.h>

#include "common/remote/exchange.h"
#include "common/remote/rclone_log.h"

/* The progress of an upload. It has a percentage beside the count of requests, because for some kinds of store
 * rclone does not log its requests. */
struct upload_reach {
    uint64_t n_answers; /* requests that the store has accepted, mostly parts of a multipart upload */
    uint64_t percent;   /* the percentage of the file that is sent; it stops rising once a request has failed */
};

/* A running upload. Callers may read the first two members. */
struct upload_process {
    struct upload_reach reach;
    char cause[RCLONE_CAUSE]; /* the cause of the last failure */

    pid_t pid;
    int log, output;
    char lines[8192]; /* log text that is read, but not yet parsed */
    size_t n;
    bool has_failed_request, has_ended;
};

/* Starts an rclone process for one upload. `patience` is the time in seconds for which a failed part of the file is
 * retried. The statuses are those of rclone_connect(). After ST_OK, upload_process_end() must follow. */
enum status upload_process_start(struct upload_process *u, const struct rclone_request *r, double patience,
                                 struct error *err) MUST_USE;

enum upload_news {
    UPLOAD_QUIET,
    UPLOAD_ADVANCED,
    UPLOAD_FAILED_REQUEST, /* a request has failed, and rclone may repeat it */
    UPLOAD_OVER            /* the upload has succeeded, or has failed and lost the parts sent so far */
};
/* Returns the next event of an upload. It waits for a small fraction of a second at most. */
enum upload_news upload_process_next(struct upload_process *u);

/* Stops the upload if it still runs, and gives its outcome as the reply that rclone_exchange() would have given. */
void upload_process_end(struct upload_process *u, struct rclone_reply *reply);

#endif
