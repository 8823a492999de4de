/* Resolves newest(TIME, SHARE[, LIST]) in the `where` conditions that split the rows. A call selects the newest
 * SHARE of the rows. It is replaced by a comparison of TIME with a cutoff, which is found by reading the training
 * files.
 *
 * In data.train.where and data.eval.where, SHARE refers to the rows that pass the other terms of data.train.where,
 * so both get the same cutoff. In data.valid.where it refers to the training rows that remain after that split. The
 * cutoff does not depend on the workers or threads. */
#ifndef MTPS_DATA_PREPARED_READ_NEWEST_H
#define MTPS_DATA_PREPARED_READ_NEWEST_H

#include "data/prepared/dataset.h"

/* Replaces each call of newest() in the settings of the spec's schema by a comparison with a cutoff time
 * (common/config/check/splits.h). The cutoffs are computed from data.train, whatever source the spec names. Those
 * that come from a checkpoint stay, unless `again` is set. Collective. */
enum status newest_resolve(const struct dataset_spec *spec, bool again, struct error *err) MUST_USE;

#endif
