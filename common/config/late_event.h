/* The two rules of a late event (data.joins.events): which rows have it as their outcome, and
 * which rows see it in their counters. No row may do both. Times are in seconds. */
#ifndef MTPS_CONFIG_LATE_EVENT_H
#define MTPS_CONFIG_LATE_EVENT_H

#include "common/config/settings.h"

/* The interval of time in which an event must happen to belong to a row, as a purchase belongs to a click. It
 * includes both ends. */
struct event_window {
    double first, last;
};

/* Returns the window of a row's events, with a tolerance: timestamps with fractions are inexact, which must not
 * decide at its ends. */
static inline struct event_window late_event_window(const struct events_cfg *cfg, double row_time)
{
    const double tolerance = 1e-6;
    return (struct event_window){row_time - cfg->early - tolerance, row_time + cfg->wait + tolerance};
}

/* Returns the time after which a row's counters may include a late event, such as a purchase. That is cfg->early
 * seconds after the event. An earlier row may have this very event as its label, which its counters would leak.
 *
 * A margin of about two microseconds covers the tolerance and rounding of late_event_window(). The margin is a power
 * of two, so adding it causes no rounding, and the intervals between events stay the same. */
static inline double late_event_known(const struct events_cfg *cfg, double happened)
{
    const double margin = 0x1p-19;
    return happened + cfg->early + margin;
}

#endif
