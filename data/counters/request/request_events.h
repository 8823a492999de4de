/* The events that a request has brought, by counter and group. They are added in any order, then
 * grouped, and then looked up. They are copies, and belong to one scorer.
 * serve/infer/row_history.h joins them with the states of its bundle. */
#ifndef MTPS_DATA_COUNTERS_REQUEST_REQUEST_EVENTS_H
#define MTPS_DATA_COUNTERS_REQUEST_REQUEST_EVENTS_H

#include "common/base/mem.h"
#include "data/counters/arithmetic/state.h"

struct event_group {
    size_t counter;
    uint64_t key;
    struct counter_event *events; /* [n] sorted by counter_events_compare() */
    size_t n;
};

/* The events of one request. A zeroed struct is ready after request_events_clear(). */
struct request_events {
    double latest;              /* the latest time of the request's rows; -INFINITY: there is none */
    struct event_group *groups; /* [n_groups] in the order of counter and key */
    size_t n_groups, max_groups;
    /* The members from here on are private. */
    struct added_event *added;
    size_t n_added, max_added;
    struct counter_event *sorted;
    size_t max_sorted;
    struct arena ids;
};
void request_events_clear(struct request_events *e);
void request_events_close(struct request_events *e);

/* Raises e->latest to the time of one of the request's rows. Rows that give no event count too. */
void request_events_see_time(struct request_events *e, double time);
enum status request_events_add(struct request_events *e, size_t counter, uint64_t key,
                               const struct counter_event *event, struct error *err) MUST_USE;
/* Sorts the added events by counter and group key, and lists the groups in e->groups. The caller may then remove
 * events from a group. */
enum status request_events_group(struct request_events *e, struct error *err) MUST_USE;

/* The *n events of a group. */
const struct counter_event *request_events_of(const struct request_events *e, size_t counter, uint64_t key, size_t *n);
/* request_events_visit_from() calls an event_id_visitor with the id of each event of one counter group that became
 * known at `time` or later. That includes events that the caller has removed from the group. */
typedef void event_id_visitor(void *arg, struct text id);
void request_events_visit_from(const struct request_events *e, size_t counter, uint64_t key, double time,
                               event_id_visitor *visit, void *arg);

#endif
