/* Repeats a request until it is answered, and says what a failure means. It also implements the
 * patience and the counts of remote.h. */
#ifndef MTPS_REMOTE_ATTEMPTS_H
#define MTPS_REMOTE_ATTEMPTS_H

#include "common/remote/exchange.h"
#include "common/remote/location.h"

/* The statuses are those of remote.h, but ST_NOINPUT may still mean that the bucket is missing.
 * The caller closes reply->body, also after a failure. */
enum status remote_attempt(const struct remote_location *l,
                           const struct rclone_request *r, struct rclone_reply *reply,
                           struct error *err) MUST_USE;

/* Sets the error for a missing bucket, and gives ST_USAGE. */
enum status remote_no_bucket(const struct remote_location *l, struct error *err);

void remote_count_bytes(uint64_t read, uint64_t written);

#endif
