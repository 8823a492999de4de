/* Records the users of the latest positive rows, to find the *surplus* rows, which do not count
 * towards an item's popularity:
 *
 *   - A user counts once for an item, with the latest row.
 *   - A user with far more items than the other busy users, such as a crawler, does not count.
 *
 * About LATEST_USER_ENTRIES entries are kept. If more than that have the same time, as in a log
 * without times, a sample of their users is kept. The result does not depend on the order in which
 * rows are added. */
#ifndef MTPS_DATA_PREPARED_RETRIEVAL_LATEST_USERS_H
#define MTPS_DATA_PREPARED_RETRIEVAL_LATEST_USERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

enum { LATEST_USER_ENTRIES = 1 << 17 };

struct user_entry {
    double time;    /* the rows' time; -INFINITY if they have none */
    uint64_t user;  /* hash_id() of the user's id */
    uint32_t place; /* the item's index in the catalogue */
    uint32_t rows;  /* the user's positive rows with this item at this time; at least 1 */
};

/* The latest positive rows, by user. A zeroed struct is empty. It is a part of struct latest_rows, which frees it. */
struct latest_users {
    struct user_entry *v;
    size_t n, capacity;
    size_t n_sorted; /* the first so many entries are sorted, newest first, and distinct */
};

/* These functions add an entry, sort the entries newest first, merge another list into `l`, and move times later
 * than `time` back to it. They work like their namesakes in latest_rows.h, but also keep rows that have no time. */
enum status latest_users_add(struct latest_users *l, struct user_entry entry, struct error *err) MUST_USE;
void latest_users_sort(struct latest_users *l);
enum status latest_users_unite(struct latest_users *l, const struct latest_users *other, struct error *err) MUST_USE;
void latest_users_limit_time(struct latest_users *l, double time);

/* Fills surplus[l->n] with how many rows of each sorted entry do not count for popularity, because their user
 * repeats the item or is a crawler. */
enum status latest_users_surplus(const struct latest_users *l, uint32_t *surplus, struct error *err) MUST_USE;

#endif
