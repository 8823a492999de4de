/* What the workers of a job wait for most, and how loaded each server is: from the times and
 * counters that the leader collects at every report. */
#ifndef MTPS_WORKER_REPORT_WAIT_TIMES_H
#define MTPS_WORKER_REPORT_WAIT_TIMES_H

#include <jansson.h>

#include "common/config/settings.h"
#include "worker/client/client.h"
#include "worker/client/crew.h"
#include "worker/step/stage_times.h"

enum wait_cause {
    WAIT_NOTHING,
    WAIT_READING,
    WAIT_WORKER,
    WAIT_SERVER,
    WAIT_NETWORK,
    WAIT_CAUSES
};

struct wait_verdict {
    enum wait_cause cause; /* nothing: no cause has a tenth of the time */
    double share;          /* of the workers' time */
    size_t who;            /* the slowest worker, or the busiest server */
};

/* From times and counters of one period. What the others wait longer than the slowest worker is
 * due to that one. Its own wait is due to the busiest server as far as that was busy, the rest
 * to the network. */
struct wait_verdict waits_judge(const struct stage_times *workers, size_t n_workers,
                                const struct wire_stats *servers, size_t n_servers);

/* A job of several ranks, at its leader. The arguments are borrowed. */
struct waits;
enum status waits_create(const struct settings *s, const struct crew *crew,
                         struct waits **out, struct error *err) MUST_USE;
void waits_destroy(struct waits *w);

/* Totals since the start, of every worker. */
void waits_note(struct waits *w, size_t worker, const struct stage_times *total);
/* Then asks the servers for theirs; *all: as of client_stats. */
enum status waits_end_period(struct waits *w, struct client *c, struct wire_stats *all,
                             struct error *err) MUST_USE;

/* Of the period that ended last. One line with the cause and the key that would help; and
 * {"waits_for": {"cause", "share"}, "servers": [{"bytes_per_s", "keys_per_s", "busy", "rows",
 * "resident"}]} (new reference). */
enum { WAITS_LINE = 512 };
void waits_line(const struct waits *w, char out[WAITS_LINE]);
json_t *waits_json(const struct waits *w);
/* Logs the line when two periods in a row have a new cause, and at the end if none has been. */
void waits_say(struct waits *w, bool last);

#endif
