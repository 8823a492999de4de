/* How to read the values of publish.with_counters and data.eval_counters that an earlier release has stored. */
#ifndef MTPS_UPGRADE_STORED_COUNTERS_H
#define MTPS_UPGRADE_STORED_COUNTERS_H

#include "common/upgrade/release.h"

/* Whether a stored `false` or `separate` of this build is only its default, and so stands for today's default. */
static inline bool stored_counters_were_opt_in(const char *build)
{
    return release_is_before(build, 15);
}

#endif
