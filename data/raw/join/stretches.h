/* Finds the periods in which an event log was being written.
 *
 * A row without an event is a true negative only if the log was being written at that time. The log is assumed to
 * have been down during a *long silence*: more than an hour without events, in which it would usually have had
 * twenty. The same goes for the time before its first event and after its last. Rows of such times get no label.
 * Fewer rows lose theirs around silences that recur, such as nights and weekends (docs/spec/follow-rules.md). */
#ifndef MTPS_DATA_RAW_JOIN_STRETCHES_H
#define MTPS_DATA_RAW_JOIN_STRETCHES_H

#include "common/base/log_clock.h"
#include "common/base/mem.h"

/* Ends the warnings about rows without a label. */
#define STRETCHES_ADVICE "if the log was only quiet, give it hourly heartbeats (rows with a time but no key)"
/* The end of the warnings about rows in a possible outage of an event log (stretches_doubtful()). It comes right
 * after the log's name. */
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
/* Removes stray periods from those that a file's events cover. A period with very few events probably comes from
 * wrong clocks, and must not count as the time that the log has reached. One that lies up to a day before a large
 * period is kept, since its events have only arrived late. */
void stretches_drop_strays(struct time_stretches *s);
bool stretches_overlap(struct time_stretches s, struct time_span period);

/* Returns the time spans whose rows can get no label, because the event log was not being written. A row's events
 * lie up to `early` seconds before it and `wait` after it. `s` has all periods that the log covers, and is sorted
 * here. The first span is the time before the log; the others may overlap or be empty. The arena owns the result,
 * and remembers a failure. */
struct time_spans stretches_unlabelled(struct time_stretches s, double early, double wait, struct arena *arena);
/* Returns the event log's silences that count as weekly closing hours, although a nearby week has events at that
 * time. They may be outages, but their rows keep their labels. The spans are in order and apart. `s` has the periods
 * that the log covers, and is sorted here. The arena owns the result, and remembers a failure. */
struct time_spans stretches_doubtful(struct time_stretches s, struct arena *arena);
/* Sorts and unites the spans, and keeps those that overlap the period. */
void stretches_unite(struct time_spans *s, struct time_span period);

#endif
