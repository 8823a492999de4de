/* Runs short trainings of a draft as child processes (/proc/self/exe), in a temporary folder
 * under TMPDIR. SIGINT and SIGTERM are blocked until trial_runner_close() has removed that folder.
 * Not thread-safe. */
#ifndef MTPS_CLI_INIT_TUNE_GUESS_TRIAL_RUNNER_H
#define MTPS_CLI_INIT_TUNE_GUESS_TRIAL_RUNNER_H

#include "cli/init/guess.h"

/* Folds of cross-validation. They train in parallel. */
enum { TRIAL_FOLDS = 3 };

/* Means over the folds. A score is the mean over the tasks of the validation AUC, or of
 * minus the RMSE for a regression task. It is NaN when a run gave none. */
struct trial_result {
    double best;  /* the score of the best epoch */
    double last;  /* the score of the last epoch; NaN if the run did not finish */
    size_t epoch; /* the best epoch, from 1 */
};

struct trial_runner;
/* `hash` is an integer expression that assigns rows to folds. If it is NULL, the draft's own
 * validation rows are used. Gives ST_CANTCREATE when the folder cannot be created. */
enum status trial_runner_open(struct guess *g, const char *hash,
                              struct trial_runner **out, struct error *err) MUST_USE;
void trial_runner_close(struct trial_runner *r);
/* Trains the current draft for at most so many seconds of processor time. Gives ST_STOPPED
 * after Ctrl-C. */
enum status trial_runner_train(struct trial_runner *r, double seconds,
                               struct trial_result *out, struct error *err) MUST_USE;
/* The processor time of all children that have ended. */
double trial_runner_seconds(void);

#endif
