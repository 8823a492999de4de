/* Selection and statistics of the training rows, made while the prepared file is written
 * and kept beside it (findings.h). Nothing here fails: fit_compute() counts what it does not
 * find, and reports what is wrong with the rows. A NULL feed does nothing. */
#ifndef MTPS_DATA_PREPARED_FIT_FIT_FEED_H
#define MTPS_DATA_PREPARED_FIT_FIT_FEED_H

#include "data/feature/schema.h"
#include "data/prepared/file/dataset_block.h"

struct fit_feed;
/* h5: the file at path, which has all but its rows; borrowed until the last are added. */
struct fit_feed *fit_feed_open(struct h5 *h5, const char *path, const struct schema *s,
                               size_t lane_rows);
/* The next rows, with all columns; by one thread at a time. */
void fit_feed_add(struct fit_feed *f, const struct block *rows);
/* The file is complete and closed. */
void fit_feed_finish(struct fit_feed *f);
void fit_feed_close(struct fit_feed *f);

#endif
