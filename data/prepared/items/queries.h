/* Groups the held-out rows of a retrieval task into *queries*, each of which gets one list of recommendations. A
 * query is the positive rows of one user that have the same inputs to the user's tower, and the same seen items.
 * Their distinct items are its *targets*, which the list should contain.
 *
 * A row's user is its data.user, or else its group in the counter retrieve.seen. Rows without either count as one
 * user if they have the same inputs to the user's tower. */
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

/* What the evaluation queries of a retrieval task are made from. Everything that this points to is borrowed. */
struct queries_spec {
    const struct dataset *data;
    size_t task; /* the task whose positive rows count, as an index among all tasks */
    const struct fit *fit;
    const struct catalogue *catalogue;
    const struct item_rows *items;
    const struct histories *histories;
    const bool *user_side; /* [n_features] whether each feature is an input of the user's tower */
    /* Only the users in part number `part` of n_parts get queries. Users are assigned to the parts by their hash. */
    uint64_t part, n_parts;
    const struct row_choice *choice; /* NULL: all rows are measured */
};

struct query {
    uint32_t user;      /* the query's user, numbered from 0 */
    uint32_t n_targets; /* the query's distinct positive items, even those that the catalogue lacks */
    /* queries.places has n_known entries for this query, from `first` on: the ascending catalogue indices of its
     * positive items, without those that the catalogue lacks. */
    size_t first, n_known;
    /* queries.listed has n_listed entries for this query, from `listed` on: the items in its row's history of seen
     * items (retrieve.seen). */
    size_t listed, n_listed;
    uint64_t group; /* the query's group in the counter of retrieve.seen */
    double moment;  /* the query's time; only items seen before it are left out (histories.h) */
    uint64_t row;   /* the number of the query's first row */
};

struct queries {
    struct query *v; /* [n] in the order of their first rows */
    size_t n;
    struct key_set users; /* the hashes of the queries' users */
    uint64_t n_rows;      /* positive rows */
    struct record record;
    struct store *store; /* the features of one row for each query: the first of that query's rows */
    uint32_t *places, *listed;
    struct seen_places seen;
    size_t most_seen; /* the largest result of queries_seen() */
};

/* Groups the positive held-out rows into queries, for evaluating retrieval. Not collective. Close the result also
 * after a failure. */
enum status queries_open(const struct queries_spec *spec, struct queries *out, struct error *err) MUST_USE;
void queries_close(struct queries *q);

/* Writes the catalogue indices of the items that the user of query i has seen, in any order and perhaps repeated,
 * and returns their number. If retrieve.seen names a list with times, these are the items of the group's training
 * rows, and those in the row's own value of the list if a feature reads it. With retrieve.keep_seen there are none.
 * Thread-safe. */
size_t queries_seen(const struct queries *q, size_t i, uint32_t *out);

#endif
