/* How a session refuses a first training for which data.holdout leaves no rows. Only the status and
 * the text of an error reach all ranks, so the words are defined here for both sides. */
#ifndef MTPS_WORKER_SESSION_HOLDOUT_REFUSAL_H
#define MTPS_WORKER_SESSION_HOLDOUT_REFUSAL_H

#include <stdbool.h>
#include <string.h>

#include "common/base/status.h"

#define HOLDOUT_LEAVES_NO_TRAIN "leaves no row to train on"
#define HOLDOUT_LEAVES_NO_VALID "leaves no row for data.valid"

static inline bool holdout_left_no_rows(enum status st, const struct error *err)
{
    /* These are the words of data/prepared/fit/fit_compute.c. If the held-out rows have no better
     * labels, the run's own training fails with them. */
    bool lacks_labels =
        st == ST_DATA && !strncmp(err->text, "task ", strlen("task ")) &&
        (strstr(err->text, " has a label") || strstr(err->text, ": all training labels"));
    return st == ST_DATA && (lacks_labels || strstr(err->text, HOLDOUT_LEAVES_NO_TRAIN) ||
                             strstr(err->text, HOLDOUT_LEAVES_NO_VALID));
}

#endif
