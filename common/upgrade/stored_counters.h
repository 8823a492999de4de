/* How to read the values of publish.with_counters and data.eval_counters that an earlier release has stored. */
#ifndef MTPS_UPGRADE_STORED_COUNTERS_H
#define MTPS_UPGRADE_STORED_COUNTERS_H

#include "common/upgrade/release.h"

/* Whether `build` is from a release whose defaults were `publish.with_counters: false` and `data.eval_counters:
 * separate`. These values in its stored configuration are then not taken for the user's choice, and today's defaults
 * replace them. */
static inline bool stored_counters_were_opt_in(const char *build)
{
    return release_is_before(build, 15);
}

#endif
