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
    /* The log's current time when the counter state was stored. A request's events after this time always count as
     * new. The time of the state's latest row is not enough to tell that, since a row with a wrong clock may have
     * put it into the future. */
    double until;
    /* Whether the counter reads a column of an event log. The stored events then cannot be compared with a request's
     * rows one by one. So a request's rows that have the same time as the latest stored row are all assumed to be
     * counted already. */
    bool reads_event_log;
    double wait; /* the shortest `wait` of the event logs that the counter reads */
};

/* Removes from a request's events[n] those that the bundle's counter state has counted already, and returns how many
 * are left. They stay in the order of counter_events_compare(). `w` is scratch. */
size_t counter_drop_held(struct counter_walk *w, const struct counter_holding *h, struct counter_event *events,
                         size_t n);

#endif
