/* Warns of a leftover split. A configuration may split one log into training and test rows by a hash in each
 * `where`. If the user then gives the test its own files, those conditions still drop rows. */
#ifndef MTPS_CONFIG_STRAY_SPLIT_H
#define MTPS_CONFIG_STRAY_SPLIT_H

#include "common/config/settings.h"

/* Warns if data.eval.where still selects a share of the rows by a hash, as for splitting one log, although the test
 * now has files of its own. That condition has kept `kept` of `all` rows. Only the leader calls it. */
void stray_split_warn(const struct data_cfg *data, uint64_t kept, uint64_t all);

#endif
