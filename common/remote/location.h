/* An address in rclone's terms. */
#ifndef MTPS_REMOTE_LOCATION_H
#define MTPS_REMOTE_LOCATION_H

#include <limits.h>

#include "common/base/os/address.h"

struct remote_location {
    const char *address; /* borrowed */
    struct address_parts parts;
    char fs[1024];       /* a connection string without a path; it holds no key */
    char path[PATH_MAX]; /* with the bucket, and without empty parts or outer slashes */
};
enum status remote_locate(const char *address, struct remote_location *out,
                          struct error *err) MUST_USE;

#endif
