/* Converts the checksums of learnt labels (data/prepared/learnt/slots.h) that releases up to 0.16.0 stored for a task
 * with a row_weight. They cover the weights too, and the labels with the weight 0.
 *
 * A checksum cannot be taken apart, and a record does not say which kind it has. So today's rows are summed in both
 * ways, and each recorded checksum that equals one of the old kind is replaced with its counterpart. That needs the
 * rows with their old weights. The checksums of absent rows stay as they are, until a run has these rows again. */
#ifndef MTPS_DATA_UPGRADE_LEARNT_WEIGHTS_H
#define MTPS_DATA_UPGRADE_LEARNT_WEIGHTS_H

#include "data/prepared/learnt/verdict.h"

/* Whether a conversion could change the verdict `v`, which has compared the labels of all tasks. */
bool upgrade_weights_may_matter(const struct dataset *d, const struct learnt_verdict *v);

/* Collective. Reads the rows again, and converts `record`, for which the tally `now` has been taken. It sets a
 * learnt_task_bit() in *recounted for each task whose recorded counts had included labels with the weight 0. */
enum status upgrade_weighted_sums(const struct dataset *d, const struct tally *now, struct learnt_slots *record,
                                  uint64_t *recounted, struct error *err) MUST_USE;

#endif
