/* Finds counters (data/counters/finished/finished_counts.h) that are valid but probably mistakes.
 * Only counters that the schema reads are checked. */
#ifndef MTPS_DATA_COUNTERS_WARNINGS_H
#define MTPS_DATA_COUNTERS_WARNINGS_H

#include "data/feature/schema.h"

/* Warns if `of` or `time` reads a column that a label reads. This is not an error: a
 * label may also read something known in advance, such as a video's length. */
void counter_warn_labels(const struct schema *schema);

/* Returns ST_USAGE if a counter is computed from files that hold only a sample of the negative rows. Serving counts
 * all rows, so its values would differ from those of training.
 *
 * Two kinds of counter are allowed. One has a `sum` or `where` that reads a label, and so presumably counts only
 * positive rows. The other was already computed from sampled files under `then`, which is the settings of a hot
 * start's checkpoint, or NULL. */
enum status counter_check_sampling(const struct schema *schema, const struct settings *then,
                                   struct error *err) MUST_USE;

/* Warns if a column hides a counter or list statistic of the same name. This is not an
 * error: a log may hold the values that requests carried. */
void counter_warn_hidden(const struct schema *schema);

/* Warns that counters start from nothing if the source shares no file with data.train. Call it only with
 * `data.eval_counters: separate`. */
void counter_warn_restart(const struct schema *schema, const struct source_cfg *source,
                          const struct raw_columns *columns);

#endif
