/* Warns of the rows that a hot start learns a second time. new_rows.h finds them. */
#ifndef MTPS_WORKER_LEARNT_REPEATED_ROWS_H
#define MTPS_WORKER_LEARNT_REPEATED_ROWS_H

#include "common/config/settings.h"

/* The training rows that a hot start learns again although nobody has asked for that. */
struct repeated_rows {
    uint64_t n_learnt, n_rows;
    bool is_all;
    bool is_for_change;   /* an unchanged model would have skipped the repeated rows */
    bool is_unknown;      /* the change of the model has made rewritten files unrecognisable */
    uint64_t n_unchecked; /* skipped rows in which the model's change may hide corrected labels */
};

/* Warns if the repeated rows are most of the rows, or are repeated because the model has changed. It also warns of
 * the unchecked rows. */
void repeated_rows_warn(const struct settings *s, struct repeated_rows repeats);

#endif
