/* Makes a small catalogue and small histories of a *share*: consecutive rows of a data set. Inside
 * data/prepared/items. */
#ifndef MTPS_DATA_PREPARED_ITEMS_COLLECT_SHARE_H
#define MTPS_DATA_PREPARED_ITEMS_COLLECT_SHARE_H

#include "data/prepared/items/collect.h"
#include "data/prepared/rows/filter.h"
#include "data/prepared/rows/kept_counter.h"

/* The parts that a share of rows gives, each as packed bytes. The first are the catalogue's rests, by their kinds. A
 * catalogue that nobody collects is empty. */
enum share_part { SHARE_CATALOGUE = N_RESTS, SHARE_HISTORIES, SHARE_PARTS };

/* What the run does with a row. */
enum row_role {
    ROW_LEARNT,
    ROW_VALID,
    ROW_EVAL,
    ROW_LEFT_OUT,      /* no source selects the row */
    ROW_UNUSED,        /* training does not select the row, but data.eval may */
    ROW_OF_EVAL_FILES, /* in the files of data.eval, but not selected */
    ROW_SEEN_ONLY      /* a followed job's pass has left the row out */
};

/* Collects the items and histories of consecutive rows. One thread uses it, for one such share after another. */
struct share_maker {
    const struct layout *layout;
    const struct collection *into;
    bool collects_rests;
    double eval_time;              /* the time of the first row of data.eval, or INFINITY */
    const char **names;            /* [n_columns] the catalogue's columns that the rows have */
    size_t *columns, n_columns;    /* the indices of `names` in a page */
    size_t user_column;            /* the index of data.user in a page, or SIZE_MAX */
    struct kept_counter *counters; /* [into->histories->n] */
    struct row_expr time;
    /* What has been collected of the current share. */
    struct catalogue *catalogues[SHARE_CATALOGUE + 1];
    struct histories histories;
    struct arena arena;
};

/* Opens a maker of shares. A finished log with times also gives the rests of its catalogue. Close the maker also
 * after a failure. */
enum status share_maker_open(struct share_maker *m, const struct dataset *d, const struct collection *into,
                             double eval_time, struct error *err) MUST_USE;
void share_maker_close(struct share_maker *m);

enum status share_begin(struct share_maker *m, struct error *err) MUST_USE;
/* Adds the rows of a slice to the current share. roles[PAGE_ROWS] are those of the page's rows. */
enum status share_add(struct share_maker *m, const struct page_slice *s, const enum row_role *roles,
                      struct error *err) MUST_USE;
/* Ends the share, and appends its position and then each part, with pack_text(). */
enum status share_end(struct share_maker *m, uint64_t position, struct buffer *out, struct error *err) MUST_USE;

#endif
