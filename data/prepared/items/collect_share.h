/* Collects the catalogue's items and the users' histories from one *share*, a stretch of consecutive rows of a data
 * set. The results of all shares are merged later. Private to data/prepared/items. */
#ifndef MTPS_DATA_PREPARED_ITEMS_COLLECT_SHARE_H
#define MTPS_DATA_PREPARED_ITEMS_COLLECT_SHARE_H

#include "data/prepared/items/collect.h"
#include "data/prepared/rows/filter.h"
#include "data/prepared/rows/kept_counter.h"

/* The parts of what is collected from a stretch of consecutive rows, each packed as bytes: the catalogues of the
 * rows that are not trained on (by enum rest_kind), the main catalogue, and the histories. A catalogue that is not
 * wanted is empty. */
enum share_part { SHARE_CATALOGUE = N_RESTS, SHARE_HISTORIES, SHARE_PARTS };

/* What the run does with a row. */
enum row_role {
    ROW_LEARNT,
    ROW_VALID,
    ROW_EVAL,
    ROW_LEFT_OUT,      /* neither training, validation nor testing selects the row */
    ROW_UNUSED,        /* training does not select the row, but data.eval may */
    ROW_OF_EVAL_FILES, /* the row is in a file of data.eval, but its filter rejects the row */
    ROW_SEEN_ONLY      /* a followed job does not train on the row, but its user has seen its item */
};

/* Builds a partial catalogue and partial histories from a *share*, a stretch of consecutive rows. One thread uses
 * it, for one share after another. */
struct share_maker {
    const struct layout *layout;
    const struct collection *into;
    bool collects_rests;
    double eval_time;              /* the time of the first row of data.eval, or INFINITY */
    const char **names;            /* [n_columns] the catalogue's columns that the rows have */
    size_t *columns, n_columns;    /* the indices of `names` in a page */
    size_t user_column;            /* the index of data.user in a page, or SIZE_MAX */
    struct kept_counter *counters; /* [into->histories->n] reads each history's group and value from a row */
    struct row_expr time;
    /* The catalogue entries and the users' histories that have been collected from the current stretch of rows,
     * since share_begin(). */
    struct catalogue *catalogues[SHARE_CATALOGUE + 1];
    struct histories histories;
    struct arena arena;
};

/* Opens a builder that collects catalogue items and users' histories from stretches of the rows of `d`. If the log
 * has times and is not followed, the items of rows that are not trained on are collected too, in separate
 * catalogues. Close the builder also after a failure. */
enum status share_maker_open(struct share_maker *m, const struct dataset *d, const struct collection *into,
                             double eval_time, struct error *err) MUST_USE;
void share_maker_close(struct share_maker *m);

enum status share_begin(struct share_maker *m, struct error *err) MUST_USE;
/* Adds some rows of a page to the partial catalogue and histories. roles[PAGE_ROWS] tell what the run does with each
 * row of the page. */
enum status share_add(struct share_maker *m, const struct page_slice *s, const enum row_role *roles,
                      struct error *err) MUST_USE;
/* Ends the current stretch of rows. It appends `position` to `out`, and then the stretch's catalogues and histories,
 * each with pack_text(), in the order of enum share_part. The stretches are later merged in the order of `position`. */
enum status share_end(struct share_maker *m, uint64_t position, struct buffer *out, struct error *err) MUST_USE;

#endif
