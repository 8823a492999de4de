/* How to read the values of publish.with_counters and data.eval_counters that an earlier release has stored. */
#ifndef MTPS_UPGRADE_STORED_COUNTERS_H
#define MTPS_UPGRADE_STORED_COUNTERS_H

#include "common/upgrade/release.h"

/* Whether this build's defaults were `publish.with_counters: false` and `data.eval_counters: separate`. If it has
 * stored those values, they are then taken for defaults and not for the user's choice, and today's defaults apply. */
static inline bool stored_counters_were_opt_in(const char *build)
{
    return release_is_before(build, 15);
}

#endif
