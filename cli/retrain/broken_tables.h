/* Detects a side table that is truncated or has lost a column. Such a fault may harm the new model too little to
 * fail the comparison with the served model, so the harmed model would be published.
 *
 * A retraining therefore borrows two checks from followed jobs: whether the table has shrunk (side_watch.h), and
 * whether a feature has gone empty (the guard's rule `empty_feature`). Both apply only if clearly fewer test rows
 * get values from the table than in the previous retraining. So a lasting change is refused only once, and
 * afterwards the comparison of the models decides.
 *
 * Some tables, such as today's offers, match only some rows, and may shrink or be empty on any day. So fewer matches
 * count as a fault only if, in earlier retrainings, the table matched a steady share of the test rows or mostly over
 * half. An emptier column counts only if it used to be filled in all rows or in a steady majority. */
#ifndef MTPS_CLI_RETRAIN_BROKEN_TABLES_H
#define MTPS_CLI_RETRAIN_BROKEN_TABLES_H

#include <jansson.h>

#include "data/prepared/dataset.h"

/* Adds two kinds of shares to the JSON description of a retraining's test (survey.h): for each side table, that of
 * the test rows with a match in it, and for each feature from a side table, that of the rows with a value. */
void broken_tables_describe(const struct dataset *test, json_t *description);
/* Whether a side table looks broken, which *why then describes. The current test's description is the last of
 * `tests`, and `versions` is the served folder. */
bool broken_tables_find(const struct settings *s, const json_t *tests, const char *versions, struct error *why);

#endif
