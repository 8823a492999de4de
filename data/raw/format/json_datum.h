/* Reads JSON values as typed values. Private to raw_json.c. */
#ifndef MTPS_DATA_RAW_FORMAT_JSON_DATUM_H
#define MTPS_DATA_RAW_FORMAT_JSON_DATUM_H

#include "common/base/text/jsonin.h"
#include "data/feature/values/datum.h"

struct json_reading {
    const struct values_cfg *values;
    struct arena *arena; /* holds the results, and remembers a failed allocation */
    bool has_ids;        /* the values are ids: long fractions are rounded to doubles, as in requests */
};

/* Reads the next value. The result is missing if the JSON is invalid. */
struct datum json_datum(const struct json_reading *how, struct jsonin *r);
/* Returns a valid JSON array or object as one text that keeps the file's spacing, since a stored model may have
 * learnt that text as an id. Its numbers and letters are spelt as by datum_text(). The text may be in `room`, which
 * remembers a failed allocation. */
struct datum json_datum_as_written(const struct json_reading *how, struct text json, struct buffer *room);

#endif
