/* The positive rows that the catalogue of a hot start has counted already. Collecting counts all rows
 * and notes those that are repeated, which are subtracted at the end. So an item's count is at least
 * that of either run, even where rows are mistaken for each other. */
#ifndef MTPS_DATA_PREPARED_ITEMS_EARLIER_ROWS_H
#define MTPS_DATA_PREPARED_ITEMS_EARLIER_ROWS_H

#include "common/base/team.h"
#include "data/prepared/retrieval/catalogue.h"
#include "data/prepared/retrieval/histories.h"

/* Counts the positive rows that the catalogue of a hot start has from the earlier run already. Set the first four
 * members, and zero the rest. */
struct earlier_rows {
    struct catalogue *catalogue; /* the earlier run's; borrowed, like `seen` */
    /* The earlier run's seen items. This and the next two members judge rows without times: with seen items, a row
     * is repeated if its user and item have been learnt. */
    const struct counter_histories *seen;
    uint64_t *learnt; /* owned: a bit for each training row, set if it was learnt; or NULL */
    bool repeats_all; /* a guess that the earlier run had all rows, if that is not recorded */
    struct repeated_rows {
        uint64_t in[N_RESTS + 1]; /* repeated rows, by the catalogue that gets them (positive_row.part) */
    } * repeated;                 /* for each item of `catalogue`, among the rows of this worker */
};
/* Gets `e` ready for counting. Close it also after a failure. */
enum status earlier_rows_open(struct earlier_rows *e, struct error *err) MUST_USE;
void earlier_rows_close(struct earlier_rows *e);

struct positive_row {
    struct text item; /* the item's id, as catalogue_id() spells it */
    uint64_t number;  /* the row's number in its data set */
    double time;      /* the row's time, or NaN */
    uint64_t user;    /* the key of the row's user in the seen items; read only if e->seen is set */
    size_t part;      /* N_RESTS if the row is learnt; else its catalogue of unlearnt rows (enum rest_kind) */
};
void earlier_rows_note(struct earlier_rows *e, const struct positive_row *row);

/* Collective. Subtracts the repeated rows from the items' counts in `from`, which holds both the earlier run's
 * catalogue and this run's rows. */
enum status earlier_rows_subtract(struct earlier_rows *e, struct catalogue *from, const struct team *team,
                                  struct error *err) MUST_USE;

#endif
