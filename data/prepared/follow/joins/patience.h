/* Decides how long a delivery's rows wait for their late labels, while the event log's watermark has not yet passed
 * them.
 *
 * These are pure functions. Waits are measured by clock_seconds(), which does not jump, and a *moment* is a time by
 * that clock. The host's time of day is only a hint. So even with a wrong clock, rows wait at most for the sum of
 * events.wait, events.delay and events.timeout. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_PATIENCE_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_PATIENCE_H

#include "common/base/log_clock.h"
#include "common/config/settings.h"

/* A time that is this far ahead of the host's clock, and also far from the log's, is wrong. */
enum { FUTURE_S = 24 * 3600 };

struct waiting_rows {
    const struct events_cfg *cfg;
    const struct log_clock *clock; /* of the training log, not of the event log */
    struct time_span rows;
    double watermark;
    double time_of_day, now; /* the same instant as a Unix time and by clock_seconds() */
    double since;            /* since when the rows have waited, by clock_seconds() */
    double advanced_at;      /* when the event log's time last advanced, by clock_seconds() */
};

/* Returns the time, by clock_seconds(), at which a delivery's rows give up waiting for the events that give their
 * labels. It is -INFINITY if they need not wait. */
double patience_end(const struct waiting_rows *w);

#endif
