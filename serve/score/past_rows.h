/* Reads given users' past rows from the files that a bundle's run was trained on, as far as the bundle knows those
 * rows. Internal to serve/score. */
#ifndef MTPS_SERVE_SCORE_PAST_ROWS_H
#define MTPS_SERVE_SCORE_PAST_ROWS_H

#include "common/base/containers/sets.h"
#include "serve/score/list_recall.h"

struct past_row {
    uint32_t user; /* the user's index in `users` */
    struct text item;
    double time;      /* NaN if the row has no time */
    bool is_positive; /* the row is positive for the first retrieval task */
};

struct past_rows_spec {
    const struct list_recall_spec *lists; /* must have `trained`, and a model that has a user */
    const struct key_set *users;          /* the users whose rows are wanted, by list_item_key() */
    enum status (*take)(void *arg, const struct past_row *row, struct error *err);
    void *arg;
};

/* Passes the users' past rows to take(). It leaves out those of the run's data.eval, those that are later than the
 * bundle, and those that were never shown. */
enum status past_rows_read(const struct past_rows_spec *spec, struct error *err) MUST_USE;

#endif
