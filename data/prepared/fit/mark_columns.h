/* The columns by which a hot start tells a repeated row from a new one. A snapshot of a counter marks
 * each of its latest events with a fingerprint of them (data/raw/join/counter_past.h). */
#ifndef MTPS_DATA_PREPARED_FIT_MARK_COLUMNS_H
#define MTPS_DATA_PREPARED_FIT_MARK_COLUMNS_H

#include "data/raw/join/raw_counters.h"

/* Collective. Fills `out` with their names, each with a closing 0. They are those of the earlier run if
 * the training files have them all. spec->data is that of the settings. */
enum status mark_columns_find(const struct settings *s,
                              const struct raw_counters_states *spec, struct buffer *out,
                              struct error *err) MUST_USE;

#endif
