/* Short trainings of a draft, as children of this process (/proc/self/exe), in a folder
 * below TMPDIR that is removed. SIGINT and SIGTERM wait until runner_close(). Not
 * thread-safe. */
#ifndef MTPS_CLI_INIT_TUNE_GUESS_TRIAL_RUNNER_H
#define MTPS_CLI_INIT_TUNE_GUESS_TRIAL_RUNNER_H

#include "cli/init/guess.h"

/* Parts that few rows are cut in: each is kept apart in turn, side by side. */
enum { RUN_FOLDS = 3 };

/* Means over the folds: AUC averaged over the tasks, or minus their error; NaN: none. */
struct run_outcome {
    double best, last; /* of all epochs; of the last, NaN when time was up before */
    size_t epoch;      /* the best one, from 1 */
};

struct runner;
/* hash: an expression that cuts rows in folds; NULL: the draft says which rows are kept
 * apart. ST_CANTCREATE when there is no folder to work in. */
enum status runner_open(struct guess *g, const char *hash, struct runner **out,
                        struct error *err) MUST_USE;
void runner_close(struct runner *r);
/* Train g as it stands, for so many seconds of computing at most. ST_STOPPED after
 * Ctrl-C. */
enum status runner_train(struct runner *r, double seconds, struct run_outcome *out,
                         struct error *err) MUST_USE;
/* Seconds that all children so far have computed. */
double runner_seconds(void);

#endif
