/* Runs a set of rows (data/counters/arithmetic/rows.h) that may be larger than memory.
 *
 * Such a set is cut into *pieces* in the order of key and time. Only one group can then reach from
 * a piece into the next, and its states are carried over. The values and states are those of the
 * whole set, and each group's states are taken once. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_PIECES_H
#define MTPS_DATA_COUNTERS_FINISHED_PIECES_H

#include "data/counters/arithmetic/rows.h"
#include "data/counters/finished/spool.h"

/* Computes counter values and states, as counter_rows_run() does, for the rows in one bin of the spool, and frees
 * the bin. If the rows exceed `memory`, they are sorted on disk and counted piece by piece. */
enum status counter_pieces_run(const struct counter_rows_spec *spec, struct spool *spool, size_t bin, uint64_t memory,
                               struct error *err) MUST_USE;
/* Whether row records of so many bytes must be counted in pieces. Otherwise they are counted in memory, all at once. */
bool counter_pieces_are_needed(uint64_t bytes, uint64_t memory);

#endif
