/* Publishes the served model again without removed ids, since a removal must not wait for a better model.
 *
 * That is due if a retraining publishes nothing, and the served version still has ids that `mtps forget` has erased
 * from its run, or items that their side table no longer lists. The run is then exported again. This *reissue* has
 * the same weights, counter states and side tables, less those ids. */
#ifndef MTPS_CLI_RETRAIN_REISSUE_H
#define MTPS_CLI_RETRAIN_REISSUE_H

#include "cli/retrain/runs.h"

/* Publishes the served model again, without erased ids and unlisted items, if it has any. The leader calls it once
 * the folder of versions is free. *version is the new one, or 0 if none was due. A broken table of items is an
 * error, but the erasures are published all the same. */
enum status reissue_if_due(const struct run_series *r, uint64_t *version, struct error *err) MUST_USE;

/* Removes erased ids (`mtps forget`) from the published versions before `newest`. Each version that has such ids is
 * exported again under its own number, so that a rollback still finds it, or is deleted if its run is gone. The
 * leader calls it after publishing `newest`. */
void reissue_earlier(const struct run_series *r, uint64_t newest);

/* At the leader: exports the served run into `dir` without the test rows that --count-test added to its counters. A
 * retraining that is repeated on the same test rows compares its model with this export, since the served version's
 * counters would leak the labels. */
enum status reissue_without_test(const struct run_series *r, const char *dir, struct error *err) MUST_USE;

#endif
