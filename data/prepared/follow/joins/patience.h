/* How long the rows of a delivery wait for an event log whose watermark is still behind them.
 *
 * These are pure functions. A *moment* is a time by clock_seconds(), which does not jump. The host's time of day
 * only serves as a hint, so no wrong clock makes rows wait for longer than events.wait, delay and timeout together. */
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

/* Returns when the rows stop waiting for events, by clock_seconds(), or -INFINITY if they have no reason to wait. */
double patience_end(const struct waiting_rows *w);

#endif
