/* Warns if the filters that split one log by a hash are still in force although the test has other files. */
#ifndef MTPS_CONFIG_STRAY_SPLIT_H
#define MTPS_CONFIG_STRAY_SPLIT_H

#include "common/config/settings.h"

/* Warns if data.eval.where still splits by a hash although the test has other files. It has kept `kept` of `all`
 * rows. Only the leader calls it. */
void stray_split_warn(const struct data_cfg *data, uint64_t kept, uint64_t all);

#endif
