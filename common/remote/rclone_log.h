/* What only rclone's log tells. The log itself is not passed on, since its debugging lines may show
 * secrets. Thread-safe. */
#ifndef MTPS_REMOTE_RCLONE_LOG_H
#define MTPS_REMOTE_RCLONE_LOG_H

#include <stdbool.h>
#include <stdint.h>

enum { RCLONE_CAUSE = 1024 }; /* the size of a cause's text, with the final 0 */

/* Takes the lines of one rclone from a pipe, until that ends. */
void rclone_log_read(int fd);

/* The last line that was not for debugging, or "". */
void rclone_log_last_line(char out[RCLONE_CAUSE]);

/* The requests that rclone has repeated by itself. */
uint64_t rclone_log_retries(void);

/* Finds in rclone's log why it could not open an object that exists. Its reply says only 404 in that case. The call
 * may wait a moment for the log. False if the log has no cause for that path. */
bool rclone_log_take_cause(const char *path, char out[RCLONE_CAUSE]);

#endif
