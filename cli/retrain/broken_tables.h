/* Detects a side table that is cut off or has lost a column. That may harm the model too little to fail the
 * comparison with the served one, and would then be published.
 *
 * So a retraining applies two checks of followed jobs: that of a table's size (side_watch.h), and the guard's rule
 * `empty_feature`. Both apply only if clearly fewer test rows get values from the table than in the previous
 * retraining. A lasting change is thus refused once, and then left to the comparison.
 *
 * A *sparse* table, such as today's offers, matches only some rows, and may shrink or be empty on any day. So a fall
 * counts as a fault only if, in the earlier tests, the table matched a steady share of the rows or mostly over half,
 * or the column was filled in all rows or in a steady majority. */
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
