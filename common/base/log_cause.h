/* Errors, causes and remedies as JSON, for the Python package, which must not depend on their wording.
 *
 * With MTPS_CAUSES=json, a message follows such lines on stderr, though not always directly:
 *
 *   {"cause": "ABSENT_COLUMN", "subject": "price", "text": "...", "hint": "..."}
 *   {"cause": "HOT_START", "subject": "hot_start.mode", "text": "..."}
 *   {"remedy": "NEW_ROWS", "text": "list their files in data.train.files"}
 *
 * Only an error has a hint, which may be empty.
 * MTPS_PROGRESS=json does not bring these lines, because its readers would show them to the user. */
#ifndef MTPS_BASE_LOG_CAUSE_H
#define MTPS_BASE_LOG_CAUSE_H

#include "common/base/status.h"

void log_cause_of_error(const struct error *err, const char *text);
/* With MTPS_CAUSES=json, writes the JSON line that names the cause of a message that is no error. `text` is the
 * message, or its end. */
void log_cause(const char *cause, const char *subject, const char *text);
/* Labels a piece of advice in the next log message that makes sense only on the command line, such as an option to
 * add. Returns `text`. The Python package replaces that text by its own advice of the same `name`
 * (serve/python/mtps/advice.py). */
const char *log_remedy(const char *name, const char *text);

#endif
