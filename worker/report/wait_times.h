/* Finds what the workers of a job mostly wait for, and how loaded each server is. It uses
 * the times and counters that the leader collects for every progress report. */
#ifndef MTPS_WORKER_REPORT_WAIT_TIMES_H
#define MTPS_WORKER_REPORT_WAIT_TIMES_H

#include <jansson.h>

#include "common/base/lane_table.h"
#include "common/config/settings.h"
#include "worker/client/client.h"
#include "worker/client/crew.h"
#include "worker/step/stage_times.h"

enum wait_cause { WAIT_NOTHING, WAIT_READING, WAIT_WORKER, WAIT_SERVER, WAIT_NETWORK, WAIT_CAUSES };

struct wait_diagnosis {
    enum wait_cause cause; /* WAIT_NOTHING: no cause takes a tenth of the time */
    double share;          /* the cause's share of the workers' time */
    size_t index;          /* the slowest worker, or the busiest server */
};

/* Finds what the workers waited for between two progress reports. Any time that the other workers wait longer than
 * the slowest one is blamed on that worker. Its own wait is blamed on the busiest server, up to that server's busy
 * time, and the rest on the network. */
struct wait_diagnosis wait_times_diagnose(const struct stage_times *workers, size_t n_workers,
                                          const struct wire_stats *servers, size_t n_servers);

/* Estimates how many times as fast one host would have been. It does the work of all workers,
 * `per_host` at a time, and `serving_s` of the servers' work, but waits for nobody. */
double wait_times_one_host(const struct stage_times *workers, size_t n_workers, size_t per_host, double serving_s);

/* The leader's record of where the time goes, in a job with several ranks. The arguments of wait_times_create() are
 * borrowed. */
struct wait_times;
enum status wait_times_create(const struct settings *s, const struct crew *crew, struct lane_table lane_table,
                              struct wait_times **out, struct error *err) MUST_USE;
void wait_times_destroy(struct wait_times *w);

/* Records a worker's times since the start. Call it for every worker at each progress report. */
void wait_times_record(struct wait_times *w, size_t worker, const struct stage_times *total);
/* Ends the interval of a progress report, after all workers' times are recorded: fetches the servers' statistics,
 * and finds what the workers waited for. *all is the sum of those statistics, as from client_stats(). */
enum status wait_times_end_period(struct wait_times *w, struct client *c, struct wire_stats *all,
                                  struct error *err) MUST_USE;

/* The next two functions describe the last period. The line names the cause and the settings that would help. The
 * JSON is a new reference to {"waits_for": {"cause", "share"}, "servers": [{"bytes_per_s", "keys_per_s", "busy",
 * "rows", "resident"}], "workers": [{"lanes", "busy"}]}. */
enum { WAIT_TIMES_LINE = 1024 };
void wait_times_line(const struct wait_times *w, char out[WAIT_TIMES_LINE]);
json_t *wait_times_json(const struct wait_times *w);
/* Logs wait_times_line() when two progress reports in a row agree on a new cause of waiting, or after the last one
 * if nothing has been logged. */
void wait_times_log(struct wait_times *w, bool last);

#endif
