/* The rclone process of this process. It answers HTTP on a Unix socket that nobody else can
 * reach, and is killed when this process ends, in whatever way. Thread-safe. */
#ifndef MTPS_REMOTE_CLIENT_H
#define MTPS_REMOTE_CLIENT_H

#include "common/base/status.h"

/* Opens a new connection, which the caller closes. Starts rclone if it is not running.
 * ST_USAGE: it is missing, too old, or refuses its settings. ST_IO: it may work next time. */
enum status rclone_connect(int *fd, struct error *err) MUST_USE;

/* A folder for temporary files, in which this process may write. */
const char *rclone_temp_folder(void);

#endif
