/* A side table that is cut off or has lost a column may harm the model too little for the comparison, and would then
 * be served. So a retraining makes the checks of a followed job: that of a table's size (side_watch.h), and the
 * guard's rule `empty_feature`. Both apply only if the current test rows find clearly less in the table than the
 * last test's did. So a lasting change costs one retraining, and is then left to the comparison.
 *
 * A *sparse* table, such as today's offers, lists only some keys, and may shrink or be empty on any day. So a fall
 * is a fault only if the earlier tests have shown that the table's share is steady or mostly above a half, or that
 * the column is complete or a steady majority. */
#ifndef MTPS_CLI_RETRAIN_BROKEN_TABLES_H
#define MTPS_CLI_RETRAIN_BROKEN_TABLES_H

#include <jansson.h>

#include "data/prepared/dataset.h"

/* Adds to the JSON description of a retraining's test (survey.h) which share of its rows each side table has
 * matched, and each of their features has filled. */
void broken_tables_describe(const struct dataset *test, json_t *description);
/* Whether a side table looks broken, which *why then describes. The current test's description is the last of
 * `tests`, and `versions` is the served folder. */
bool broken_tables_find(const struct settings *s, const json_t *tests, const char *versions, struct error *why);

#endif
