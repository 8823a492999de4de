/* The delays of event logs, which are measured on all files of a source when its parsers are opened. A range's labels
 * depend on them, and on nothing else in the other ranges. */
#ifndef MTPS_DATA_PREPARED_ROWS_PARSER_DELAYS_H
#define MTPS_DATA_PREPARED_ROWS_PARSER_DELAYS_H

#include "data/prepared/rows/parser.h"

/* Packs the delay of each join (raw_events_delay()). */
void parsers_pack_delays(const struct parsers *all, struct buffer *out);

#endif
