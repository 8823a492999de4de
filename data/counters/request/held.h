/* Finds the events of a request that a group's counter state in the bundle has counted already. A client may thus
 * send more history than the bundle lacks, without anything counting twice.
 *
 * The state has the events of all rows before its latest row. Rows of exactly that time may have been divided
 * between two deliveries, so their events are matched one by one. An older row's event is new only if it comes from
 * an event log, and has happened since the state was made. */
#ifndef MTPS_DATA_COUNTERS_REQUEST_HELD_H
#define MTPS_DATA_COUNTERS_REQUEST_HELD_H

#include "data/counters/arithmetic/state.h"

struct counter_holding {
    const struct counter_cfg *cfg;
    struct text state;
    /* The latest time that the log is believed to have reached when the counter state was stored. A request's events
     * after it always count as new, even if a row with a wrong time has put the state's own latest time further
     * ahead. */
    double until;
    /* Whether the counter reads an event log. Its stored events then cannot be matched with rows, so a request's
     * rows of the state's latest time are all taken to be counted already. */
    bool reads_event_log;
    double wait; /* the shortest `wait` of the event logs that the counter reads */
};

/* Removes from a request's events[n] those that the group's stored state has already, and returns how many are left.
 * They stay in the order of counter_events_compare(). `w` is only used for its memory. */
size_t counter_drop_held(struct counter_walk *w, const struct counter_holding *h, struct counter_event *events,
                         size_t n);

#endif
