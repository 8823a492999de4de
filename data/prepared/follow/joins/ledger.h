/* What the rows of a followed log are joined with, as the journal's records have left it.
 *
 * The record of a pass lists *changes* under "joins". Each has "at", the index of the pass's file
 * before which it was made, and a "kind":
 *
 *   side      "id" of a side table, and its new "version": a copy (copies.h), with the "state" of
 *             the originals and its "rows"
 *   events    "id" of an event log, the "batches" that it gains, and the period "from" to
 *             "until" of which it has all events. A batch is a copy of one "file" (log_file.h),
 *             with its "n" events and the "last" time. Batches that end before "from" are dropped
 *   begin     the "files" of a delivery, each with its "path" and the row it is read "from"
 *   end       of that delivery; "used" has the events that rows took, by the hash of the batch
 *
 * A ledger is a JSON object, and belongs to one thread. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_LEDGER_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_LEDGER_H

#include <jansson.h>

#include "common/base/mem.h"
#include "common/config/settings.h"
#include "data/prepared/follow/log_file.h"

/* Earlier than all times; JSON has no infinity. */
#define LEDGER_NEVER (-1e18)

/* NULL when memory is short. */
json_t *ledger_create(void);
/* The last pass whose changes it has. */
uint64_t ledger_pass(const json_t *ledger);

/* Applies one change of the next pass. Adds the events that it drops unused to *expired. */
enum status ledger_change(json_t *ledger, const json_t *change, uint64_t *expired,
                          struct error *err) MUST_USE;
enum status ledger_end_pass(json_t *ledger, uint64_t pass, struct error *err) MUST_USE;
/* Both of these for a whole record, unless the ledger is past it. */
enum status ledger_apply(json_t *ledger, const json_t *record,
                         struct error *err) MUST_USE;

/* Names a join across changes of the configuration. It covers the files and, of an event log,
 * whatever decides which events a row needs. */
struct join_id {
    char text[17];
};
struct join_id ledger_id(const struct join_cfg *join);
/* These give borrowed objects, or NULL. The first is the version of a side table. The second has
 * "from", "until", "batches", and "read", the entries of all files so far by their paths. */
json_t *ledger_side(const json_t *ledger, const struct join_cfg *join);
json_t *ledger_events(const json_t *ledger, const struct join_cfg *join);
/* The file of an entry of "read". */
struct log_file ledger_file(const char *path, const json_t *entry);
/* The files of the delivery that has begun and not ended, or NULL. */
json_t *ledger_delivery(const json_t *ledger);
/* A time in a change or in the ledger; LEDGER_NEVER if it is not there. */
double ledger_time(const json_t *object, const char *key);

/* Makes a configuration whose side tables are the ledger's copies, where these exist. */
enum status ledger_data(const json_t *ledger, const struct settings *settings,
                        struct arena *arena, struct data_cfg *out,
                        struct error *err) MUST_USE;

/* ST_NOINPUT if a side table or a batch that the record brings can no longer be read. */
enum status ledger_check_record(const char *run_dir, const json_t *record,
                                struct error *err) MUST_USE;

/* Forgets what only passes up to `covered` need, the joins that are not configured, and the event
 * files that have been deleted. */
void ledger_forget(json_t *ledger, const struct data_cfg *data, uint64_t covered);
/* An object whose keys are the hashes of the copies that are still needed; NULL when memory is
 * short. */
json_t *ledger_copies(const json_t *ledger);

#endif
