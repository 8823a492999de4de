/* The latest positive rows of a log, which tell what is *popular lately* (popularity.h).
 *
 * The rows of one item and one time are one entry. About LATEST_ENTRIES are kept, and those of one
 * time stay or leave together. So the result does not depend on the order in which rows are added,
 * or on how they were divided. */
#ifndef MTPS_DATA_PREPARED_RETRIEVAL_LATEST_ROWS_H
#define MTPS_DATA_PREPARED_RETRIEVAL_LATEST_ROWS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"
#include "data/prepared/retrieval/latest_users.h"

enum { LATEST_ENTRIES = 1 << 16 };

struct latest_entry {
    double time;
    uint32_t place, rows; /* the item's index in the catalogue, and its positive rows at this time */
};

/* The latest positive rows, by item and time. A zeroed struct is empty. */
struct latest_rows {
    struct latest_entry *v;
    size_t n, capacity;
    size_t n_sorted; /* v[0..n_sorted) is sorted, newest first, and has no duplicates */
    /* The users to whom these rows belong, so that a crawler or one user's repeats do not make an item popular. The
     * caller adds to this record itself. latest_rows_sort(), latest_rows_unite() and latest_rows_limit_time() update
     * it together with the rows. */
    struct latest_users users;
};
void latest_rows_close(struct latest_rows *l);

/* Adds an item's positive rows of one time, unless that time is not finite. */
enum status latest_rows_add(struct latest_rows *l, struct latest_entry entry, struct error *err) MUST_USE;
/* Sorts the latest positive rows by time, and drops the oldest beyond about LATEST_ENTRIES entries. The functions
 * below need sorted entries, and leave them sorted. */
void latest_rows_sort(struct latest_rows *l);

/* Whether there are rows of this item and time. */
bool latest_rows_have(const struct latest_rows *l, double time, uint32_t place);
/* Whether the list of recent positive rows is complete for this time. It is not for an early time whose rows it has
 * dropped to make room. */
bool latest_rows_reach(const struct latest_rows *l, double time);

/* Merges another list of latest positive rows into `l`. The two may come from the same log, so a row that both have
 * counts once. */
enum status latest_rows_unite(struct latest_rows *l, const struct latest_rows *other, struct error *err) MUST_USE;
/* Moves all entries that are later than `time` back to it, to undo wrong times in the future. With -INFINITY, it
 * removes all entries. */
void latest_rows_limit_time(struct latest_rows *l, double time);
/* Subtracts entry.rows from the rows that `l` has of that item and time, at most down to 0. The entry in `l` stays. */
void latest_rows_subtract(struct latest_rows *l, struct latest_entry entry);

#endif
