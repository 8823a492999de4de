/* Keeps a hot start from counting a positive row twice in the catalogue that it inherits. All rows are counted,
 * those that the earlier run had too are noted, and these are subtracted at the end. An item's count never falls
 * below that of either run alone, even if new rows are mistaken for repeats. */
#ifndef MTPS_DATA_PREPARED_ITEMS_EARLIER_ROWS_H
#define MTPS_DATA_PREPARED_ITEMS_EARLIER_ROWS_H

#include "common/base/team.h"
#include "data/prepared/retrieval/catalogue.h"
#include "data/prepared/retrieval/histories.h"

/* Counts the positive rows of a hot start that the earlier run has already counted in the inherited catalogue. Set
 * the first four members, and zero the rest. */
struct earlier_rows {
    struct catalogue *catalogue; /* the earlier run's catalogue; borrowed, like `seen` */
    /* The items that each user has seen in the earlier run, or NULL. With them, a row without a time counts as
     * already counted if the earlier run has learnt a row with the same user and item. `learnt` and `repeats_all`
     * below are other ways to recognise such rows. */
    const struct counter_histories *seen;
    uint64_t *learnt; /* owned: a bit for each training row, set if it was learnt; or NULL */
    /* Whether a row without a time is assumed to have been counted by the earlier run, when `seen` is NULL. */
    bool repeats_all;
    struct repeated_rows {
        uint64_t in[N_RESTS + 1]; /* the repeated rows, by the set that they belong to (positive_row.part) */
    } * repeated; /* for each item of `catalogue`: this worker's rows that the earlier run has counted too */
};
/* Prepares `e` to count the rows of a hot start that the earlier run has counted too. Close it also after a failure. */
enum status earlier_rows_open(struct earlier_rows *e, struct error *err) MUST_USE;
void earlier_rows_close(struct earlier_rows *e);

struct positive_row {
    struct text item; /* the item's id, as catalogue_id() spells it */
    uint64_t number;  /* the row's number in its data set */
    double time;      /* the row's time, or NaN */
    uint64_t user;    /* the key of the row's user in the seen items; read only if e->seen is set */
    /* The set of rows that this row belongs to: N_RESTS for the training rows, or else the enum rest_kind of its
     * held-out rows. */
    size_t part;
};
void earlier_rows_note(struct earlier_rows *e, const struct positive_row *row);

/* Collective. Subtracts the repeated rows from the items' counts in `from`, which holds both the earlier run's
 * catalogue and this run's rows. */
enum status earlier_rows_subtract(struct earlier_rows *e, struct catalogue *from, const struct team *team,
                                  struct error *err) MUST_USE;

#endif
