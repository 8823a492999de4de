/* Warnings in the log of counters (raw_counters.h) that are valid and probably not meant. They
 * concern those that the schema reads. */
#ifndef MTPS_DATA_RAW_JOIN_COUNTER_WARNINGS_H
#define MTPS_DATA_RAW_JOIN_COUNTER_WARNINGS_H

#include "data/feature/schema.h"

/* `of` or `time` reads a column that a label reads. No error: a label may also read what is
 * known beforehand, such as a video's length. */
void counter_warn_labels(const struct schema *schema);

/* A counter, or a statistic of lists, has the name of a column, which is read in its place. No
 * error: a log may hold the values that requests carried. */
void counter_warn_hidden(const struct schema *schema);

/* The source, which has these columns, has no file of data.train. */
void counter_warn_restart(const struct schema *schema, const struct source_cfg *source,
                          const struct raw_columns *columns);

#endif
