/* Resolves newest(TIME, SHARE[, LIST]) in the conditions that split the rows: it becomes a
 * comparison of TIME with a limit, which this finds in the training files.
 *
 * In data.train.where and data.eval.where, the share is of the rows that the rest of
 * data.train.where lets pass, so that both get the same limit. In data.valid.where it is of the rows
 * that data.train.where then selects. The limit does not depend on workers or threads. */
#ifndef MTPS_DATA_PREPARED_READ_NEWEST_H
#define MTPS_DATA_PREPARED_READ_NEWEST_H

#include "data/prepared/dataset.h"

/* Replaces each call of newest() in the settings of the spec's schema by a comparison with a cutoff time
 * (common/config/check/splits.h). The cutoffs are computed from data.train, whatever source the spec names. Those
 * that come from a checkpoint stay, unless `again` is set. Collective. */
enum status newest_resolve(const struct dataset_spec *spec, bool again, struct error *err) MUST_USE;

#endif
