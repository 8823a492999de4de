/* Finds a number in `missing` that the routes to a score read in different ways.
 *
 * A marker is compared as a text. A text file may spell a number as -999.0, but a number of a request, a data frame,
 * Parquet or JSON has its shortest spelling, -999. So the list needs both. Stored models may have learnt either one as
 * a value, and the comparison must stay exact for them. */
#ifndef MTPS_WORKER_SESSION_MARKER_WARNINGS_H
#define MTPS_WORKER_SESSION_MARKER_WARNINGS_H

#include "data/feature/fit.h"

/* Gives at most one warning, because the features usually share one list. Only the leader should call it. */
void warn_markers(const struct schema *schema);
/* ST_DATA if the training rows spell a marker in a way that the list lacks. */
enum status check_markers(const struct fit *fit, const struct schema *schema, struct error *err) MUST_USE;

#endif
