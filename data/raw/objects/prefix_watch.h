/* Keeps object_tree.h up to date below a followed prefix, on a thread of its own, with the
 * requests that prefix_plan.h chooses. */
#ifndef MTPS_DATA_RAW_OBJECTS_PREFIX_WATCH_H
#define MTPS_DATA_RAW_OBJECTS_PREFIX_WATCH_H

#include "common/base/status.h"

struct prefix_watch;
/* Lists all objects under `prefix`, and starts a thread that polls it for changes, at most once in `poll_seconds`.
 * If that first listing fails, the statuses are those of common/remote/remote.h. The thread signals the eventfd
 * `changed` when it finds a change, and when its requests begin or cease to fail. */
enum status prefix_watch_start(const char *prefix, double poll_seconds, int changed, struct prefix_watch **out,
                               struct error *err) MUST_USE;
void prefix_watch_stop(struct prefix_watch *w);

const char *prefix_watch_prefix(const struct prefix_watch *w);
/* The outcome of the last request. The watch goes on after a failure. */
enum status prefix_watch_status(struct prefix_watch *w, struct error *err) MUST_USE;

#endif
