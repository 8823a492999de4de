/* RUN/decisions.json, and the table of the same decisions (common/config/decisions.h). The file has a
 * line for each, so that a shell script can read it:
 *
 *   {"format": 1, "decisions": {
 *     "train.lanes": {"value": 8, "key": "train.lanes", "reason": "..."}
 *   }} */
#ifndef MTPS_WORKER_REPORT_DECISIONS_FILE_H
#define MTPS_WORKER_REPORT_DECISIONS_FILE_H

#include <jansson.h>

#include "common/config/settings.h"

enum { DECISIONS_DIGITS = 12 }; /* digits of a number; enough for a time in seconds */

/* For a run that resumes, after it has made its decisions: takes from decisions.json those that only the run's first
 * start makes, and the original reasons for the values that have stayed. A missing or damaged file gives nothing. */
void decisions_file_recall(const struct settings *s);
/* Replaces every new decision by the stored one, for a resume that leaves the run as it is. */
void decisions_file_restore(const struct settings *s);
/* Writes RUN/decisions.json. A failure is a warning, as with all reports. */
void decisions_file_write(const struct settings *s);

/* Returns the member "decisions" of decisions.json: a new reference, or NULL when out of memory. */
json_t *decisions_file_json(const struct settings *s);
/* Prints the decisions as a table on stdout. `heading` stands above the names. */
void decisions_file_print(const struct settings *s, const char *heading);

#endif
