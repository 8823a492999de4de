/* The delays that a reader of raw rows has measured for its event logs (data/raw/join/events.h). */
#ifndef MTPS_DATA_RAW_RAW_DELAYS_H
#define MTPS_DATA_RAW_RAW_DELAYS_H

#include "data/raw/raw.h"

/* Returns events_delay() for a join that is an event log, and 0 for any other. */
double raw_events_delay(const struct raw *r, size_t join);

#endif
