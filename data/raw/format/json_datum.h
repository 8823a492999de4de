/* Reads JSON values as typed values. Private to raw_json.c. */
#ifndef MTPS_DATA_RAW_FORMAT_JSON_DATUM_H
#define MTPS_DATA_RAW_FORMAT_JSON_DATUM_H

#include "common/base/text/jsonin.h"
#include "data/feature/values/datum.h"

struct json_reading {
    const struct values_cfg *values;
    struct arena *arena; /* holds the results, and remembers a failed allocation */
    bool has_ids;        /* a long fraction is rounded to a double, as in a request */
};

/* Reads the next value. The result is missing if the JSON is invalid. */
struct datum json_datum(const struct json_reading *how, struct jsonin *r);
/* The text of a valid array or object with its own spacing, since stored models may have it as an id. Its numbers and
 * letters are those of datum_text(). It may be in `room`, which remembers a failure. */
struct datum json_datum_as_written(const struct json_reading *how, struct text json, struct buffer *room);

#endif
