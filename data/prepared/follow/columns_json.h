/* The columns of a source as JSON, for the journal and for other ranks. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_COLUMNS_JSON_H
#define MTPS_DATA_PREPARED_FOLLOW_COLUMNS_JSON_H

#include <jansson.h>

#include "data/feature/schema.h"

/* An array of the texts of raw_columns_pack(). NULL when memory is short. */
json_t *columns_json(const struct raw_columns *c);
/* The reverse (raw_columns_close). ST_DATA if it is no such array. */
enum status columns_of_json(const json_t *array, struct raw_columns *out,
                            struct error *err) MUST_USE;

#endif
