/* Which periods a log covers.
 *
 * That a row has no event means "no" only while the event log was being written. A log is taken
 * to be away during a *long silence*: one of more than an hour, in which it would usually have had
 * twenty events. The same goes for the time before its first event and after its last.
 * Nights, weekends and other silences that recur cost fewer labels (docs/spec/follow-rules.md). */
#ifndef MTPS_DATA_RAW_JOIN_STRETCHES_H
#define MTPS_DATA_RAW_JOIN_STRETCHES_H

#include "common/base/log_clock.h"
#include "common/base/mem.h"

/* Ends the warnings about rows without a label. */
#define STRETCHES_ADVICE "if the log was only quiet, give it hourly heartbeats (rows with a time but no key)"
/* Follows the name of the event log in the warnings about rows in a possible outage (stretches_doubtful()). */
#define STRETCHES_DOUBT                                                                                                \
    ", which counts as weekly closing hours although only some weeks have it; "                                        \
    "if events were lost, these rows are false negatives, so restore the events or leave out the rows; " STRETCHES_ADVICE

struct time_list {
    double *v;
    size_t n, capacity;
};

/* Splits an event log's times at their long silences, into the periods that it covers. `heartbeats`, which may be
 * NULL, has the times of rows without a key; these are also among `times`. Both lists are sorted here. The arena
 * owns the result, and remembers a failure. */
struct time_stretches stretches_find(struct time_list *times, struct time_list *heartbeats, struct arena *arena);
/* Removes those of a file's covered periods that have too few events to show how far its log has come, since they
 * come from a few wrong clocks. Those up to a day before a large period are late arrivals, and stay. */
void stretches_drop_strays(struct time_stretches *s);
bool stretches_overlap(struct time_stretches s, struct time_span period);

/* Returns the times of the rows to which a whole event log can give no label, if a row's events lie up to `early`
 * before it and `wait` after it. `s` has the periods that the log covers, and is sorted here. The first span is that
 * before the log; the others may overlap or be empty. The arena owns the result, and remembers a failure. */
struct time_spans stretches_unlabelled(struct time_stretches s, double early, double wait, struct arena *arena);
/* Returns the event log's silences that count as weekly closing hours, although a nearby week has events at that
 * time. They may be outages, but their rows keep their labels. The spans are in order and apart. `s` has the periods
 * that the log covers, and is sorted here. The arena owns the result, and remembers a failure. */
struct time_spans stretches_doubtful(struct time_stretches s, struct arena *arena);
/* Sorts and unites the spans, and keeps those that overlap the period. */
void stretches_unite(struct time_spans *s, struct time_span period);

#endif
