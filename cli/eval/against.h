/* mtps eval --against: is a bundle worse than the served one on the same test rows?
 *
 * Tasks are paired by name. A retrieval task is judged by each user's recall, and any other by each
 * row's loss. The two models share most of the noise of a test, so it is the differences that are averaged. */
#ifndef MTPS_CLI_EVAL_AGAINST_H
#define MTPS_CLI_EVAL_AGAINST_H

#include "cli/predict/from_bundle.h"

/* Prints the comparison with the newest version at `served`. If that folder has no version yet, nothing is
 * worse. ST_DATA if the rows cannot decide: they are too few, or a bundle's counters cover them. */
enum status against_compare(const struct from_bundle_spec *candidate, const char *served,
                            bool as_json, bool *is_worse, struct error *err) MUST_USE;

#endif
