/* Drops the events of a request that the bundle's counter state for the group has counted already. Events that have
 * the same time as the latest stored one are compared with the stored events one by one. A plain count of rows
 * stores only how many there were at that time, so that many are dropped. */
#include "data/counters/request/held.h"

#include "common/base/text/raw_text.h"
#include "data/counters/arithmetic/layout.h"

/* The stored events of a group that no event of the request has matched yet. They are visited in sorted order, to
 * find the request's events that were counted already. */
struct unmatched {
    double n_folded; /* events at the latest stored time, of which only the count was kept */
    struct counter_walk *walk;
    struct counter_event next; /* the next of the events that are stored one by one */
    bool has_next;
};

/* Returns how many events with the latest time in a group's stored state are only part of its total, and so cannot
 * be compared with a request's events. It is 0 unless the counter counts rows. Counters of seconds, sessions or age
 * do not need it, since a repeated row does not change their value. */
static double n_folded_last(const struct counter_cfg *cfg, struct text state)
{
    const struct counter_head *head = counter_layout_of(cfg, state).head;
    bool counts_rows = counter_remembers_value(cfg) && cfg->gives == COUNTER_ROWS;
    return counts_rows && head->last == head->latest + cfg->delay ? head->n - head->sum : 0;
}

static void advance(struct unmatched *u)
{
    u->has_next = counter_walk_next(u->walk, INFINITY, &u->next);
}

/* Returns whether the stored counter state already has this event of the request. The stored event is then used up,
 * so that it matches only once. */
static bool match(struct unmatched *u, const struct counter_event *event)
{
    if (u->n_folded >= 1) {
        u->n_folded -= 1;
        return true;
    }
    while (u->has_next && counter_events_compare(&u->next, event) < 0) advance(u);
    bool is_equal = u->has_next && counter_events_compare(&u->next, event) == 0;
    if (is_equal) advance(u);
    return is_equal;
}

/* Returns the time at which the last event in a group's stored counter state became known. */
static double last_known(const struct counter_holding *h)
{
    const struct counter_layout l = counter_layout_of(h->cfg, h->state);
    size_t n = l.head->n_pending;
    return n ? fmax(l.head->last, l.pending[n - 1].known) : l.head->last;
}

/* Whether a request's event is a late one, such as a conversion, whose row the stored counter state has not counted
 * yet. That happens for the last rows of a log. A row is counted when its late event happens, or without one when
 * the join's `wait` has passed. So the stored state must end before both times, or the row would count twice. */
static bool is_new_late_event(const struct counter_holding *h, const struct counter_event *event)
{
    double absence_known = event->time + h->wait + h->cfg->delay;
    bool has_happened = h->reads_event_log && event->known != absence_known;
    return has_happened && last_known(h) < fmin(event->known, absence_known);
}

static bool lists(const struct counter_holding *h, struct text id)
{
    const struct counter_layout l = counter_layout_of(h->cfg, h->state);
    struct text ids = l.ids;
    for (size_t i = 0; i < l.head->n_folded; i++)
        if (raw_text_equal(counter_items_next(&ids), id)) return true;
    return false;
}

/* Removes the events whose ids are already in a stored list without times, since such a list has each id once. Equal
 * events are neighbours, because they are sorted. */
static size_t drop_listed(const struct counter_holding *h, struct counter_event *events, size_t n)
{
    size_t kept = 0;
    for (size_t i = 0; i < n; i++) {
        bool is_repeated = kept && raw_text_equal(events[kept - 1].id, events[i].id);
        if (!is_repeated && !lists(h, events[i].id)) events[kept++] = events[i];
    }
    return kept;
}

size_t counter_drop_held(struct counter_walk *w, const struct counter_holding *h, struct counter_event *events,
                         size_t n)
{
    if (counter_is_untimed(h->cfg)) return drop_listed(h, events, n);
    struct unmatched u = {.n_folded = n_folded_last(h->cfg, h->state), .walk = w};
    counter_walk_begin(w, h->cfg, h->state, NULL, 0);
    advance(&u);
    double latest = fmin(counter_state_latest(h->state), h->until);
    size_t kept = 0;
    for (size_t i = 0; i < n; i++) {
        bool is_held = events[i].time < latest;
        if (events[i].time == latest) is_held = h->reads_event_log || match(&u, &events[i]);
        if (!is_held || is_new_late_event(h, &events[i])) events[kept++] = events[i];
    }
    return kept;
}
