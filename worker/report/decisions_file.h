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

/* Completes a resumed run's decisions from decisions.json; call it after the run has made its own. It adds those
 * that only a run's first start makes, and restores the original reason of each value that has not changed. A
 * missing or damaged file is ignored. */
void decisions_file_recall(const struct settings *s);
/* Replaces the decisions that were just made by those in decisions.json, for a resume that changes nothing in the
 * run. */
void decisions_file_restore(const struct settings *s);
/* Writes RUN/decisions.json. A failure is a warning, as with all reports. */
void decisions_file_write(const struct settings *s);

/* Returns the member "decisions" of decisions.json: a new reference, or NULL when out of memory. */
json_t *decisions_file_json(const struct settings *s);
/* Prints the decisions as a table on stdout. `heading` stands above the names. */
void decisions_file_print(const struct settings *s, const char *heading);

#endif
