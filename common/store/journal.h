/* The journal of a job that follows a log (docs/serve/follow.md): a write-ahead log of every
 * decision, so that training can be repeated bit for bit.
 *
 *   RUN_DIR/journal/000000000001.jsonl ...    each file is named by its first record
 *
 * A record (records.h) is a JSON object on one line, which ends with a hash of the line. Every
 * file but the first begins with a snapshot, so that older files can be deleted.
 *
 * There is one writer, which holds the run directory's lock and uses one thread. Any
 * process may read meanwhile. */
#ifndef MTPS_STORE_JOURNAL_H
#define MTPS_STORE_JOURNAL_H

#include "common/store/records.h"

/* ---- reading ---- */

bool journal_exists(const char *run_dir);

/* A callback that gets each record of the journal, which is valid during the call. */
typedef enum status journal_visit(void *arg, const struct journal_record *record, struct error *err);
/* Visits all records in order. A broken last line is left out, because its writer was
 * killed or is still at work. Other damage is ST_NOINPUT. A missing journal is empty. */
enum status journal_read(const char *run_dir, journal_visit *visit, void *arg, struct error *err) MUST_USE;

/* ---- writing ---- */

struct journal;
/* Opens the journal for writing. It checks all records, and removes a broken last line. */
enum status journal_open(const char *run_dir, struct journal **out, struct error *err) MUST_USE;
void journal_close(struct journal *j);

/* Appends a record, and returns once it is on the disk. The record gets its number and, unless it has one, the time. */
enum status journal_add(struct journal *j, const struct journal_record *record, struct error *err) MUST_USE;
/* The number of the newest record; 0 if there is none. */
uint64_t journal_end(const struct journal *j);
/* The newest record of a kind, even if its file has been deleted; or NULL. Valid until
 * the next one is added. */
const struct journal_record *journal_last(const struct journal *j, enum record_kind kind);
/* The number of the newest pass; 0 if there is none. */
uint64_t journal_last_pass(const struct journal *j);

/* Whether the newest file is large enough to be rotated, in a journal of at most max_bytes. */
bool journal_is_full(const struct journal *j, uint64_t max_bytes);
/* Begins a new file of the journal with a snapshot of what must outlive the older files. Then deletes the oldest
 * files while the journal is larger than max_bytes, but no record after number `covered`. */
enum status journal_rotate(struct journal *j, struct snapshot_record snapshot, uint64_t max_bytes, uint64_t covered,
                           struct error *err) MUST_USE;

/* A callback of journal_copy(). It may change the record, and returns false to leave it out. */
typedef bool journal_edit(void *arg, struct journal_record *record);
/* Gives a run directory without a journal a copy of another one's, complete or not at all. */
enum status journal_copy(const char *from, const char *to, journal_edit *edit, void *arg, struct error *err) MUST_USE;

#endif
