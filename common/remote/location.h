/* An address in rclone's terms. */
#ifndef MTPS_REMOTE_LOCATION_H
#define MTPS_REMOTE_LOCATION_H

#include <limits.h>
#include <stdbool.h>

#include "common/base/os/address.h"

struct remote_location {
    const char *address; /* borrowed */
    struct address_parts parts;
    char fs[1280];       /* rclone's connection string; it holds no access key */
    char path[PATH_MAX]; /* the path below fs, without empty parts or outer slashes */
    char bucket[256];    /* the first part of the whole path */
    bool is_in_bucket;   /* fs ends with the bucket, and path does not begin with it */
};
enum status remote_locate(const char *address, struct remote_location *out, struct error *err) MUST_USE;
/* Moves the bucket from the path to the connection string. Only then does rclone follow S3 to the
 * bucket's region. Otherwise it lists a bucket of another region as empty. */
void remote_enter_bucket(struct remote_location *l);

#endif
