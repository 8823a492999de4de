/* Decides whether a counter's stored states still mean the same under a new configuration, so that it can continue
 * from them. Hot starts and followed jobs with changed settings use this, and so does planning them.
 *
 * Settings that only describe the files' format change no state, and neither do those that choose the rows for
 * training (docs/spec/counter-rules.md). */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_CONTINUED_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_CONTINUED_H

#include "data/feature/schema.h"

struct counter_fate {
    const struct counter_cfg *earlier; /* the old counter whose states it takes; NULL: it starts empty */
    const char *changed_key; /* the changed setting that makes the counter start empty; NULL if the counter is new */
    bool may_be_declared;    /* the user could keep the states anyway, by hot_start.rename (same_meaning.h) */
};

/* Decides whether `cfg`, a counter of the settings `now`, can continue from the stored states of a counter of the
 * earlier settings `then`. `columns` are the earlier run's data columns. If that list is empty, it is not checked
 * whether each column still comes from the same side table. */
struct counter_fate counter_fate_of(const struct settings *now, const struct counter_cfg *cfg,
                                    const struct settings *then, const struct raw_columns *columns);

#endif
