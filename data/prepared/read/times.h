/* The period that the selected rows of a data set cover. */
#ifndef MTPS_DATA_PREPARED_READ_TIMES_H
#define MTPS_DATA_PREPARED_READ_TIMES_H

#include "data/prepared/dataset.h"

struct row_times {
    double first, last; /* the rows' range of times; INFINITY and -INFINITY if none has one */
};

/* Collective. Finds the first and the last time of the selected rows. */
enum status times_of_rows(const struct dataset *d, struct row_times *out, struct error *err) MUST_USE;

#endif
