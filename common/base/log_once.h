/* For a warning whose cause one command may meet several times. Any thread may call this. */
#ifndef MTPS_BASE_LOG_ONCE_H
#define MTPS_BASE_LOG_ONCE_H

#include <stdbool.h>

/* Returns true the first time that it is asked about a subject, so that the caller warns only once. It returns false
 * while the log discards warnings, as during the dry run before a job starts. */
bool log_once_is_due(const char *subject);

#endif
