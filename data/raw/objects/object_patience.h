/* How long the requests to an object store are retried. While a job follows a store they outlast any outage, since a
 * reader that gave up would take its file for a broken one. A failing request ends with ST_STOPPED once the job
 * stops following, or the process is asked to stop. Thread-safe. */
#ifndef MTPS_DATA_RAW_OBJECTS_OBJECT_PATIENCE_H
#define MTPS_DATA_RAW_OBJECTS_OBJECT_PATIENCE_H

#include <stdbool.h>

#include "common/base/status.h"

enum object_follower { FOLLOWER_NONE, FOLLOWER_ACTIVE, FOLLOWER_LEAVING };
void object_follower_change(enum object_follower from, enum object_follower to);
/* Sets the function that tells whether this process was asked to stop. */
void object_stop_when(bool (*stopping)(void));

/* Calls request(arg, err), and sets how long its failed requests are retried. While a job follows an object store,
 * they are retried without a time limit, unless the calling thread has set one. */
enum status object_request(enum status (*request)(void *arg, struct error *err), void *arg, struct error *err) MUST_USE;

#endif
