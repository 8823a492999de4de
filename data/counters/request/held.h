/* Tells which of a group's latest events its state has taken in already, so that a request may
 * send more events than the bundle lacks.
 *
 * A state holds the events of all rows before its latest one. The rows of that last moment may
 * have been divided between two deliveries, so their events are matched one by one. The
 * exception is a late event that has happened since the state was made. */
#ifndef MTPS_DATA_COUNTERS_REQUEST_HELD_H
#define MTPS_DATA_COUNTERS_REQUEST_HELD_H

#include "data/counters/arithmetic/state.h"

struct counter_holding {
    const struct counter_cfg *cfg;
    struct text state;
    /* The latest time of the log that is believed. If the state has a row with a wrong time in the future, events
     * between the two times still count as new. */
    double until;
    /* Whether the counter reads an event log. Its state then does not tell which row an event came from, and is
     * taken to have all rows of its latest time. */
    bool reads_event_log;
    double wait; /* the shortest `wait` of the event logs that the counter reads */
};

/* Removes from a request's events[n] those that the group's stored state has already, and returns how many are left.
 * They stay in the order of counter_events_compare(). `w` is only used for its memory. */
size_t counter_drop_held(struct counter_walk *w, const struct counter_holding *h, struct counter_event *events,
                         size_t n);

#endif
