/* How often ids repeat in a lane's batch: rows j * N / B of the N selected rows stand for
 * one of B rows. Apart from other statistics, which do not depend on B. */
#ifndef MTPS_DATA_PREPARED_FIT_FIT_SAMPLE_H
#define MTPS_DATA_PREPARED_FIT_FIT_SAMPLE_H

#include "data/prepared/read/dataset_impl.h"

struct lane_sample;
/* d is borrowed, and has its rows selected. */
enum status sample_create(const struct dataset *d, size_t lane_rows,
                          struct lane_sample **out, struct error *err) MUST_USE;
void sample_destroy(struct lane_sample *s);
/* The next rows of the file, which begin with row `first`. */
enum status sample_add(struct lane_sample *s, const struct block *rows, uint64_t first,
                       struct error *err) MUST_USE;
/* Unless all rows were added, reads the blocks that hold the sample: B at most.
 * share[n_ids]: fit_distinct_share(). */
enum status sample_finish(struct lane_sample *s, double *share,
                          struct error *err) MUST_USE;

#endif
