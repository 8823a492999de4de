/* Decides whether a counter's states still mean the same under another configuration. Every way of
 * going on asks here: a hot start, a followed job that is changed, and the plans of both.
 *
 * Keys that say how the files are spelt change no state, and neither do those that choose the rows
 * for training (docs/spec/counter-rules.md). */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_CONTINUED_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_CONTINUED_H

#include "data/feature/schema.h"

struct counter_fate {
    const struct counter_cfg *earlier; /* the counter whose states are taken over; NULL: it starts empty */
    const char *changed_key;           /* the key that makes it start empty; NULL if the counter is new */
    bool may_be_declared;              /* hot_start.rename could excuse the change (common/config/same_meaning.h) */
};

/* Decides whether `cfg`, a counter of `now`, continues one of `then`. `columns` are those of the earlier run; if it
 * has none, the sources of columns are not compared. */
struct counter_fate counter_fate_of(const struct settings *now, const struct counter_cfg *cfg,
                                    const struct settings *then, const struct raw_columns *columns);

#endif
