/* A copy-on-write snapshot of a table, for saving it while training continues. It is
 * taken between two steps. One thread reads its rows in (bucket, key) order while the
 * table's owner keeps updating them.
 *
 * Rows do not move until the snapshot ends. The owner copies a row before changing it,
 * unless the reader has already read it. A byte for each row records which of the two
 * came first, and is claimed by compare-and-swap. The reader needs four more bytes for
 * each row until it has read the last one.
 *
 * A copy is reused once it has been read. When the copies of all tables reach the budget,
 * the owner waits for the reader. */
#ifndef MTPS_PS_TABLE_SNAPSHOT_H
#define MTPS_PS_TABLE_SNAPSHOT_H

#include <pthread.h>

#include "ps/table/table.h"

/* The memory budget for copy-on-write copies of rows, shared by all snapshots of one checkpoint. */
struct snapshot_budget {
    pthread_mutex_t lock;
    pthread_cond_t freed;
    size_t used, peak, limit; /* bytes */
    bool cancelled;           /* the saving thread has stopped, so rows need no more copies */
};
void snapshot_budget_init(struct snapshot_budget *r, size_t limit);
/* Cancels the budget when the saving thread finishes or gives up. It wakes the updating threads that wait for
 * memory. */
void snapshot_budget_cancel(struct snapshot_budget *r);
void snapshot_budget_close(struct snapshot_budget *r);

struct snapshot;
/* Takes a snapshot of the table, which has one at a time. The thread that updates the table calls this and
 * snapshot_end(). The budget is borrowed. */
enum status snapshot_begin(struct table *t, struct snapshot_budget *budget, struct snapshot **out,
                           struct error *err) MUST_USE;
/* Restricts the snapshot to the rows changed and the keys removed since
 * table_mark(since). Call it right after snapshot_begin(). */
enum status snapshot_only_changes(struct snapshot *s, uint64_t since, struct error *err) MUST_USE;
/* Ends the table's snapshot, if it has one. Call it after the thread that reads the snapshot has stopped. */
void snapshot_end(struct table *t);
/* The number of rows that the table had at the snapshot, changed or not. */
size_t snapshot_table_rows(const struct snapshot *s);
/* The removed keys in (bucket, key) order, borrowed until snapshot_end(). */
const uint64_t *snapshot_removed(const struct snapshot *s, size_t *n);

/* Restricts snapshot_read() to these buckets (hash ranges of keys), and sets *most to an upper bound on their rows.
 * Ranges may be selected in any order, but one that is begun must be read to its end, and only once. Only one thread
 * at a time may read the snapshot, but several may take turns. */
enum status snapshot_select(struct snapshot *s, struct range buckets, size_t *most, struct error *err) MUST_USE;
/* Takes a row of the snapshot, and must copy what it needs. It may call table_read() on
 * the row, but not table_usage(). */
typedef void snapshot_put(void *arg, size_t i, const struct row *r, struct row_usage usage);
/* Calls put() for each of the snapshot's next n rows, with i counting from 0. *got is the number of calls, which is
 * below n once no rows are left. Only the thread that saves the snapshot may call it. */
enum status snapshot_read(struct snapshot *s, size_t n, snapshot_put *put, void *arg, size_t *got,
                          struct error *err) MUST_USE;

#endif
