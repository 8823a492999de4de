/* The journal of a job that follows a log (docs/follow.md): a write-ahead log of every
 * decision, so that training can be repeated bit for bit.
 *
 *   RUN_DIR/journal/000000000001.jsonl ...    each file is named by its first record
 *
 * A record is a JSON object on one line. The journal gives it "n" (1, 2, 3 ...), "kind",
 * "time" (Unix seconds) and "check" (a hash of the line). Every file but the first begins
 * with a `snapshot` record, so that older files can be deleted.
 *
 * There is one writer, which holds the run directory's lock and uses one thread. Any
 * process may read meanwhile. */
#ifndef MTPS_STORE_JOURNAL_H
#define MTPS_STORE_JOURNAL_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/status.h"
#include "common/base/text/text.h"

#define JOURNAL_FOLDER "journal"

/* ---- reading ---- */

bool journal_exists(const char *run_dir);

/* The record is borrowed; json_incref() keeps it. */
typedef enum status journal_visit(void *arg, json_t *record, struct error *err);
/* Visits all records in order. A broken last line is left out, because its writer was
 * killed or is still at work. Other damage is ST_NOINPUT. A missing journal is empty. */
enum status journal_read(const char *run_dir, journal_visit *visit, void *arg,
                         struct error *err) MUST_USE;

/* The record of a line without its line end, or NULL if it is damaged. */
json_t *journal_parse(struct text line);

/* A member that is a whole number of at least 0; otherwise 0. */
uint64_t journal_number(const json_t *record, const char *key);
/* A member that is a text; otherwise "". */
const char *journal_text(const json_t *record, const char *key);
bool journal_is(const json_t *record, const char *kind);

/* ---- writing ---- */

struct journal;
/* Checks all records, and removes a broken last line. */
enum status journal_open(const char *run_dir, struct journal **out,
                         struct error *err) MUST_USE;
void journal_close(struct journal *j);

/* Completes the record, which stays the caller's, and returns once it is on the disk. A
 * "time" that it has is kept. NULL is ST_NOMEM, so json_pack() needs no check. */
enum status journal_add(struct journal *j, const char *kind, json_t *record,
                        struct error *err) MUST_USE;
/* The number of the newest record; 0 if there is none. */
uint64_t journal_end(const struct journal *j);
/* The newest record of a kind, even if its file has been deleted; or NULL. Valid until
 * the next one is added. */
const json_t *journal_last(const struct journal *j, const char *kind);

/* Whether the newest file has had its share of a journal of this size. */
bool journal_is_full(const struct journal *j, uint64_t max_bytes);
/* Begins a new file with this record. Then deletes the oldest files while the journal is
 * larger than max_bytes, but no record after `covered`. */
enum status journal_rotate(struct journal *j, json_t *snapshot, uint64_t max_bytes,
                           uint64_t covered, struct error *err) MUST_USE;

/* Gives a run directory without a journal a copy of another one's, complete or not at
 * all. `edit` may change each record, and returns false to leave it out. */
enum status journal_copy(const char *from, const char *to,
                         bool (*edit)(void *arg, json_t *record), void *arg,
                         struct error *err) MUST_USE;

#endif
