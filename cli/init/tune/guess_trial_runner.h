/* Runs short trainings of a draft as child processes (common/base/os/fork_server.h), in a temporary folder
 * under TMPDIR. SIGINT, SIGTERM and SIGHUP take effect when trial_runner_close() has removed
 * that folder.
 * Not thread-safe. */
#ifndef MTPS_CLI_INIT_TUNE_GUESS_TRIAL_RUNNER_H
#define MTPS_CLI_INIT_TUNE_GUESS_TRIAL_RUNNER_H

#include <jansson.h>

#include "cli/init/guess.h"

/* The number of folds when a trial is cross-validated. They train in parallel. */
enum { TRIAL_FOLDS = 3 };

struct trial_fold {
    const char *valid_where;          /* chooses the validation rows; NULL: the draft's valid_fraction does */
    const struct guess_shape *shapes; /* bin edges of the numeric columns, fitted without this fold's validation rows */
};

/* A trial's metrics: means over the folds and tasks, after the last epoch. NaN if a run failed. */
struct trial_result {
    double auc;  /* within the lists of shown items, if any; XAUC for a regression task */
    double loss; /* log loss or RMSE, divided by that of always predicting the mean label */
    /* The `loss` that the best constant prediction has on the validation rows. As `loss` is relative to predicting
     * the mean label of all rows, this is 1 unless the validation rows have another mean, as with rare or drifting
     * labels. */
    double constant;
    double variance; /* of `auc`, from the chance in the validation rows */
    /* A retrieval task's result: recall@20, and the number of users that it is measured on. The struct's other
     * members do not apply to such a task. */
    double recall, users;
};

struct trial_runner;
/* Creates the runner and its temporary folder. Gives ST_CANTCREATE when that folder cannot be created. */
enum status trial_runner_open(struct guess *g, struct trial_runner **out, struct error *err) MUST_USE;
void trial_runner_close(struct trial_runner *r);
/* Copies about this share of the training rows to one file, which becomes the draft's data.train.
 * Rows with one value of the expression `hash` stay together; with NULL, each is drawn alone. */
enum status trial_runner_sample(struct trial_runner *r, const char *hash, double share, struct error *err) MUST_USE;
/* Trains the current draft on n folds. Gives ST_STOPPED after Ctrl-C. */
enum status trial_runner_train(struct trial_runner *r, const struct trial_fold *folds, size_t n,
                               struct trial_result *out, struct error *err) MUST_USE;

/* A trial that is scored after each third of its steps. */
enum { TRIAL_STAGES = 3 };
enum status trial_runner_begin(struct trial_runner *r, const struct trial_fold *fold, struct error *err) MUST_USE;
/* Waits for the score after the next third of the trial of trial_runner_begin(). Gives ST_STOPPED after Ctrl-C. */
enum status trial_runner_next(struct trial_runner *r, struct trial_result *out, struct error *err) MUST_USE;
/* Ends the trial of trial_runner_begin(), after any stage. */
void trial_runner_end(struct trial_runner *r);

/* Trains the current draft, which has data.eval, and gives the result of `mtps weights` for it: a new
 * reference, or NULL if either has failed. Gives ST_STOPPED after Ctrl-C. */
enum status trial_runner_fit_weights(struct trial_runner *r, json_t **out, struct error *err) MUST_USE;

#endif
