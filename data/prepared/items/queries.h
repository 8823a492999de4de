/* The held-out rows of a retrieval task as *queries*. The positive rows of one user that have the
 * same values on the user's side and have seen the same items are one query, and their distinct items
 * are its *targets*.
 *
 * The user of a row is its data.user, or else its group of retrieve.seen. A row without either is
 * a user together with the rows that have the same values on the user's side. */
#ifndef MTPS_DATA_PREPARED_ITEMS_QUERIES_H
#define MTPS_DATA_PREPARED_ITEMS_QUERIES_H

#include "data/prepared/dataset.h"
#include "data/prepared/items/item_rows.h"
#include "data/prepared/items/seen_places.h"

/* Tells whether a selected row, by its number in the data set, is measured. */
struct row_choice {
    enum status (*chooses)(void *arg, uint64_t row, bool *out, struct error *err);
    void *arg;
};

/* What queries are made from. Everything that this points to is borrowed. */
struct queries_spec {
    const struct dataset *data;
    size_t task; /* the task whose positive rows count, as an index among all tasks */
    const struct fit *fit;
    const struct catalogue *catalogue;
    const struct item_rows *items;
    const struct histories *histories;
    const bool *user_side; /* [n_features] */
    /* The users are divided by their hash into n_parts, and only one part is read. */
    uint64_t part, n_parts;
    const struct row_choice *choice; /* NULL: all rows are measured */
};

struct query {
    uint32_t user;           /* the query's user, numbered from 0 */
    uint32_t n_targets;      /* including the targets that the catalogue lacks */
    size_t first, n_known;   /* the targets that the catalogue has: a range of `places`, ascending */
    size_t listed, n_listed; /* in `listed`: the items of the row's own list of retrieve.seen */
    uint64_t group;          /* the query's group in the counter of retrieve.seen */
    double moment;           /* which of the group's items it has seen (histories.h) */
    uint64_t row;            /* the number of the query's first row */
};

struct queries {
    struct query *v; /* [n] in the order of their first rows */
    size_t n;
    struct key_set users; /* the hashes of the queries' users */
    uint64_t n_rows;      /* positive rows */
    struct record record;
    struct store *store; /* row i is the first row of query i */
    uint32_t *places, *listed;
    struct seen_places seen;
    size_t most_seen; /* the largest result of queries_seen() */
};

/* Reads the rows into queries. Not collective. Close the result also after a failure. */
enum status queries_open(const struct queries_spec *spec, struct queries *out, struct error *err) MUST_USE;
void queries_close(struct queries *q);

/* Writes the places of the items that query i has seen, in any order and perhaps repeated, and
 * returns their number. If retrieve.seen names a list with times, they are those of the group's
 * training rows, and of the row's own value if a feature reads it. With retrieve.keep_seen there
 * are none. Thread-safe. */
size_t queries_seen(const struct queries *q, size_t i, uint32_t *out);

#endif
