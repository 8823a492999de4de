/* Chooses the columns by which a hot start's counters tell a repeated row from a new one. A counter stores its
 * latest events together with a fingerprint of these columns in their rows (data/counters/snapshots.h). */
#ifndef MTPS_DATA_PREPARED_FIT_MARK_COLUMNS_H
#define MTPS_DATA_PREPARED_FIT_MARK_COLUMNS_H

#include "data/counters/finished/finished_counts.h"

/* Collective. Chooses the columns whose hash identifies a row, so that the counters of a later hot start can
 * recognise rows that they have counted. `out` gets their names, each ending with a 0. If this run is itself a hot
 * start, it keeps the earlier run's columns, provided that its training files have them all. spec->data must be the
 * data settings of `s`. */
enum status mark_columns_find(const struct settings *s, const struct finished_counts_states *spec, struct buffer *out,
                              struct error *err) MUST_USE;

#endif
