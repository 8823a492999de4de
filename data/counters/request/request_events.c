/* Sorts the events of a request, so that those of a group are found by bisection. */
#include "data/counters/request/request_events.h"

#include <math.h>
#include <stdlib.h>

#include "common/base/containers/array.h"

struct added_event {
    struct event_group group; /* the event's group, with its own list of events empty */
    struct counter_event event;
};

void request_events_clear(struct request_events *e)
{
    e->latest = -(double)INFINITY;
    e->n_added = e->n_groups = 0;
    arena_close(&e->ids);
}

void request_events_close(struct request_events *e)
{
    mem_free(e->groups);
    mem_free(e->added);
    mem_free(e->sorted);
    arena_close(&e->ids);
}

void request_events_see_time(struct request_events *e, double time)
{
    if (time > e->latest) e->latest = time;
}

enum status request_events_add(struct request_events *e, size_t counter, uint64_t key,
                               const struct counter_event *event, struct error *err)
{
    struct added_event added = {{.counter = counter, .key = key}, *event};
    if (event->id.n) added.event.id.s = arena_strndup(&e->ids, event->id.s, event->id.n);
    TRY(arena_status(&e->ids, "events", err));
    TRY(ARRAY_NEED(e->added, e->max_added, e->n_added + 1, "events", err));
    e->added[e->n_added++] = added;
    return ST_OK;
}

static int compare_groups(const void *a, const void *b)
{
    const struct event_group *x = a, *y = b;
    if (x->counter != y->counter) return x->counter < y->counter ? -1 : 1;
    return (x->key > y->key) - (x->key < y->key);
}

static int compare_added(const void *a, const void *b)
{
    const struct added_event *x = a, *y = b;
    int order = compare_groups(&x->group, &y->group);
    return order ? order : counter_events_compare(&x->event, &y->event);
}

enum status request_events_group(struct request_events *e, struct error *err)
{
    if (!e->n_added) return ST_OK;
    TRY(ARRAY_NEED(e->sorted, e->max_sorted, e->n_added, "events", err));
    TRY(ARRAY_NEED(e->groups, e->max_groups, e->n_added, "events", err));
    qsort(e->added, e->n_added, sizeof *e->added, compare_added);
    for (size_t i = 0; i < e->n_added; i++) {
        if (!i || compare_groups(&e->added[i - 1].group, &e->added[i].group)) {
            e->groups[e->n_groups] = e->added[i].group;
            e->groups[e->n_groups++].events = &e->sorted[i];
        }
        e->sorted[i] = e->added[i].event;
        e->groups[e->n_groups - 1].n++;
    }
    return ST_OK;
}

const struct counter_event *request_events_of(const struct request_events *e, size_t counter, uint64_t key, size_t *n)
{
    const struct event_group wanted = {.counter = counter, .key = key}, *found = NULL;
    if (e->n_groups) found = bsearch(&wanted, e->groups, e->n_groups, sizeof wanted, compare_groups);
    *n = found ? found->n : 0;
    return found ? found->events : NULL;
}

void request_events_visit_from(const struct request_events *e, size_t counter, uint64_t key, double time,
                               event_id_visitor *visit, void *arg)
{
    for (const struct added_event *a = e->added; a < e->added + e->n_added; a++)
        if (a->group.counter == counter && a->group.key == key && a->event.known >= time) visit(arg, a->event.id);
}
