/* The rclone process of this process. It answers HTTP on a Unix socket that nobody else can
 * reach, and is killed when this process ends, in whatever way. Thread-safe. */
#ifndef MTPS_REMOTE_CLIENT_H
#define MTPS_REMOTE_CLIENT_H

#include <sys/types.h>

#include "common/base/status.h"

/* Opens a new connection to rclone, which the caller closes. Starts rclone if it is not running. ST_USAGE: it is
 * missing, too old, or refuses its settings. ST_IO: it may work next time. */
enum status rclone_connect(int *fd, struct error *err) MUST_USE;

/* Starts another rclone with these words, which end with NULL, and the usual settings. It leads a
 * process group, and is killed when the calling thread ends. An `output` of 0 is discarded. Gives an
 * errno value, or 0. */
int rclone_spawn(const char *const *words, int output, int log, pid_t *pid);
/* Sets the error for an errno value of rclone_spawn(), and gives a status as rclone_connect() does. */
enum status rclone_explain_start(int why, struct error *err);

/* A folder for temporary files, in which this process may write. */
const char *rclone_temp_folder(void);

#endif
