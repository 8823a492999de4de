/* Widens the ranges of a model's numbers (data/feature/number_ranges.h) to the rows of a followed job's pass. */
#ifndef MTPS_DATA_PREPARED_FIT_PASS_RANGES_H
#define MTPS_DATA_PREPARED_FIT_PASS_RANGES_H

#include "data/prepared/dataset.h"

/* Each worker calls it on its own, before it trains on the pass. */
enum status pass_ranges_widen(const struct dataset *pass, struct fit *fit, struct error *err) MUST_USE;

#endif
