/* Warns of the rows that a hot start learns a second time. new_rows.h finds them. */
#ifndef MTPS_WORKER_LEARNT_REPEATED_ROWS_H
#define MTPS_WORKER_LEARNT_REPEATED_ROWS_H

#include "common/config/settings.h"

/* Counts the training rows of a hot start that the old model has already learnt, and that are learnt again although
 * the user has not asked for that. */
struct repeated_rows {
    uint64_t n_learnt, n_rows;
    bool is_all;
    bool is_for_change;   /* the rows are learnt again only because the model has changed */
    bool is_unknown;      /* repeats may go unnoticed: a feature that identified learnt rows was removed */
    uint64_t n_unchecked; /* skipped rows whose labels could not be checked for changes, as the model has changed */
};

/* Warns if rows that were learnt before are most of the training rows, or are learnt again only because the model
 * has changed. It also warns of skipped rows whose labels may have been corrected unnoticed (n_unchecked). */
void repeated_rows_warn(const struct settings *s, struct repeated_rows repeats);

#endif
