/* Saving a table while training goes on. A cut is the table as it is at one moment, between
 * two steps; one thread reads its rows, in (bucket, key) order, while the table's owner goes on.
 *
 * Protocol: until the cut ends rows keep their places, and whoever comes first takes a row as
 * the cut has it: the reader, or the owner, who copies it before changing it. The row's word
 * `cut` says who did, and is changed by compare-and-swap alone.
 *
 * Copies are freed once they are read. They take at most cut_room.limit bytes over all tables
 * of a server; then the owner waits for the reader. */
#ifndef MTPS_PS_TABLE_SNAPSHOT_H
#define MTPS_PS_TABLE_SNAPSHOT_H

#include <pthread.h>

#include "ps/table/table.h"

/* Of all cuts of one save. */
struct cut_room {
    pthread_mutex_t lock;
    pthread_cond_t freed;
    size_t used, most, limit; /* bytes of copies: now, at most so far, allowed */
    bool over;                /* nobody reads on: no copies are needed */
};
void cut_room_make(struct cut_room *r, size_t limit);
/* The reader gives up, or is through. */
void cut_room_over(struct cut_room *r);
void cut_room_close(struct cut_room *r);

struct cut;
/* By the table's owner, as cut_end. One cut of a table at a time; room is borrowed. */
enum status cut_begin(struct table *t, struct cut_room *room, struct cut **out,
                      struct error *err) MUST_USE;
/* Right behind cut_begin: the cut has the rows alone that were changed since table_mark(since), and
 * the keys removed since then. */
enum status cut_changes(struct cut *c, uint64_t since, struct error *err) MUST_USE;
/* When its reader has stopped. */
void cut_end(struct table *t);
/* Rows that the table has at this moment, changed or not. */
size_t cut_table_rows(const struct cut *c);
/* In (bucket, key) order; borrowed until cut_end. */
const uint64_t *cut_removed(const struct cut *c, size_t *n);

/* By the reader: cut_next stops before this bucket; from the last one on it goes to the end. */
void cut_until(struct cut *c, size_t bucket);
/* By the reader: the next rows, at most n; put gets each with its place among them, and must
 * copy what it needs. *got < n: there are no more. */
enum status cut_next(struct cut *c, size_t n,
                     void (*put)(void *arg, size_t i, const struct row *r), void *arg,
                     size_t *got, struct error *err) MUST_USE;

#endif
