/* Reads the values of record batches as typed values. */
#ifndef MTPS_DATA_RAW_PARQUET_ARROW_DATUM_H
#define MTPS_DATA_RAW_PARQUET_ARROW_DATUM_H

#include "data/feature/values/datum.h"
#include "data/raw/parquet/arrow_batch.h"

struct arrow_reading {
    const struct values_cfg *values;
    struct arena *arena; /* holds the results, and remembers a failed allocation */
    bool from_frame;     /* converts like the Python client: true to 1, 5.0 to 5, midnight to a date */
    bool has_weights;    /* the value holds ids with weights, so a struct's null members are skipped */
    /* `bytes` and `why` are outputs of arrow_datum(). The caller resets them. */
    size_t bytes;    /* the least size that the lists would have as texts */
    const char *why; /* why the row is a bad one, or NULL */
};

/* Reads a value as a datum. A struct becomes a map. Types that a datum lacks, such as a UUID, become texts. */
struct datum arrow_datum(struct arrow_reading *r, struct arrow_value v);

#endif
