/* The digest of a data set (dataset_digest()), which names its schema and its files. */
#ifndef MTPS_DATA_PREPARED_CACHE_DIGEST_H
#define MTPS_DATA_PREPARED_CACHE_DIGEST_H

#include "data/prepared/dataset.h"

/* Sets it, once the data set has its segments or its sample. */
enum status digest_set(struct dataset *d, struct error *err) MUST_USE;

/* Leader. Gives the digest that the data set would have if it were opened again, after some of its
 * files or of its side tables' files have been left out (data/raw/listing/left_out.h). No row is parsed. */
enum status digest_of_listed(const struct dataset *d, char out[DATASET_DIGEST],
                             struct error *err) MUST_USE;

#endif
