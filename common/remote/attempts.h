/* Repeats a request to an object store until it is answered, with new access keys if it is refused. It also
 * implements the time limits and the counts of remote.h. */
#ifndef MTPS_REMOTE_ATTEMPTS_H
#define MTPS_REMOTE_ATTEMPTS_H

#include "common/remote/exchange.h"
#include "common/remote/location.h"

/* Makes a request, and repeats it until it is answered. The statuses are those of remote.h, but ST_NOINPUT may still
 * mean that the bucket is missing. The caller closes reply->body, also after a failure. */
enum status remote_attempt(const struct remote_location *l, const struct rclone_request *r, struct rclone_reply *reply,
                           struct error *err) MUST_USE;

/* Counts a refusal by the store that remote_attempt() has not recognised as one. */
void remote_count_failure(void);
/* Counts the retry of a ranged read that has broken off. */
void remote_count_retry(void);
void remote_count_bytes(uint64_t read, uint64_t written);

#endif
