/* Counters that keep their states in a hot start although their expressions have changed, as when a
 * job goes from a log of events to a log of impressions. Only the user can know that the new
 * expressions mean the same, and declares it in hot_start.rename. */
#ifndef MTPS_DATA_COUNTERS_ARITHMETIC_CONTINUED_H
#define MTPS_DATA_COUNTERS_ARITHMETIC_CONTINUED_H

#include "common/config/settings.h"

/* Whether hot_start.rename has an entry {KIND/PATTERN: KIND/PATTERN} that fits this name. `kind` ends
 * with its slash. */
bool declares_same_meaning(const struct hot_start_cfg *h, const char *kind,
                           const char *name);

/* The counter of the earlier run whose states `cfg` takes over, or NULL. It has the same name and
 * definition. If the counter is declared, its `where`, `time`, `sum`, `mean` and `value` may differ. */
const struct counter_cfg *counter_continued(const struct hot_start_cfg *h,
                                            const struct counter_cfg *cfg,
                                            const struct data_cfg *earlier);

#endif
