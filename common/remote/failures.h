/* What a failed request means. rclone passes on the words of each store's library, and no code. */
#ifndef MTPS_REMOTE_FAILURES_H
#define MTPS_REMOTE_FAILURES_H

#include "common/remote/location.h"

struct remote_failure {
    const char *message; /* rclone's message */
    bool is_of_contents; /* the object exists, but reading its contents has failed */
    bool has_worked;     /* a store has answered this process before */
};

/* What mtps can try by itself after an object store has refused a request. */
enum remote_cure {
    CURE_NONE,
    CURE_NEW_KEYS, /* have rclone reload the access keys, which may have been renewed */
    CURE_REPEAT    /* repeat the request, since rclone may have learnt the bucket's region from the refusal */
};

/* Classifies a failed request: gives a status of remote.h, its error, and what may cure it. With ST_IO, the error's
 * text is only the cause, without the address. */
enum status remote_explain(const struct remote_location *l, struct remote_failure f, enum remote_cure *cure,
                           struct error *err);

/* Sets the error for a missing bucket, and gives ST_USAGE. */
enum status remote_no_bucket(const struct remote_location *l, struct error *err);

#endif
