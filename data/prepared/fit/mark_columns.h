/* Chooses the columns by which a hot start's counters tell a repeated row from a new one. A counter stores its
 * latest events together with a fingerprint of these columns in their rows (data/counters/snapshots.h). */
#ifndef MTPS_DATA_PREPARED_FIT_MARK_COLUMNS_H
#define MTPS_DATA_PREPARED_FIT_MARK_COLUMNS_H

#include "data/counters/finished/finished_counts.h"

/* Collective. Fills `out` with the names of the columns that fingerprint a row, so that a hot start's counters
 * recognise it. Each name has a closing 0. The columns are those of the run that this one starts from, if the
 * training files have them all. spec->data is that of the settings. */
enum status mark_columns_find(const struct settings *s, const struct finished_counts_states *spec, struct buffer *out,
                              struct error *err) MUST_USE;

#endif
