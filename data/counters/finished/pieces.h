/* Counts a set of rows (data/counters/arithmetic/rows.h) that may be larger than memory.
 *
 * The set is sorted by group and time, and cut into *pieces* that fit. Only one group can then reach from a piece
 * into the next, and its states are carried over. The results are the same as for the whole set at once, and
 * take_state() gets each group's states only once. */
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
