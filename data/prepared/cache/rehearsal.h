/* Does a trial parse of a data set whose rows came from the cache, so that the memory which parsing needs is
 * allocated. An estimate of a job's peak memory can then include it. */
#ifndef MTPS_DATA_PREPARED_CACHE_REHEARSAL_H
#define MTPS_DATA_PREPARED_CACHE_REHEARSAL_H

#include "data/prepared/dataset.h"

/* Does a trial parse, so that its memory can be measured: reads the side tables, and lets each thread decode a page
 * of Parquet files. With `counts`, it also computes the counters, which reads all rows. It stores nothing, logs no
 * warning, and is not collective. It does nothing if this process has really parsed some of the data set. */
enum status rehearsal_run(const struct dataset *d, bool counts, struct error *err) MUST_USE;

#endif
