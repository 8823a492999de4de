/* Finds the rows of data.eval on which a run's model and the served version can be compared fairly: those that
 * neither has trained on or added to its counters.
 *
 * The served version's checkpoint records the rows that it has learnt. If that checkpoint is gone, two kinds of rows
 * still count as unseen: those of the version's own test files, and those later than its newest row. */
#ifndef MTPS_CLI_JOB_TRAINING_UNSEEN_ROWS_H
#define MTPS_CLI_JOB_TRAINING_UNSEEN_ROWS_H

#include "data/prepared/read/times.h"
#include "serve/infer/loaded.h"
#include "worker/session/session.h"

struct unseen_rows {
    struct row_times times; /* the times of the rows of data.eval */
    bool is_new_to_served;  /* the served version has learnt no row of data.eval */
};

/* Surveys the times of the test rows, and whether the served version has learnt any. Collective, while s->eval is
 * open. Only the leader has that version, which may be NULL, and gets the result. */
enum status unseen_rows_survey(struct session *s, const struct mtps_model *served, struct unseen_rows *out,
                               struct error *err) MUST_USE;
/* Whether there may be test rows that neither the new model (`candidate`) nor the served one has learnt or counted.
 * They are the rows after the time *old_until, or all rows if that is NaN. Only the leader calls it. */
bool unseen_rows_find(const struct unseen_rows *u, const struct session *s, const struct mtps_model *candidate,
                      const struct mtps_model *served, double *old_until);

#endif
