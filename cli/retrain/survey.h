/* What the log itself says about a retraining's test: up to when the log goes, although some clocks are ahead, and
 * how complete the test's labels are. Both come from samples of the rows, and no model has a part in them.
 *
 * The file `tests` in the folder of runs has a line for each recent test, with its period and its mean labels. When
 * those rows have joined the log, their labels there show how many have arrived since. */
#ifndef MTPS_CLI_RETRAIN_SURVEY_H
#define MTPS_CLI_RETRAIN_SURVEY_H

#include "cli/eval/against.h"
#include "cli/retrain/runs.h"
#include "worker/session/session.h"

/* Describes the current test's period and labels, and adds it to the file `tests`. The leader calls it while s->eval
 * has the test rows. ST_DATA if the test cannot judge the model, because the test and the newest training rows have
 * both lost a task's labels (lost_labels.h), or if a side table looks broken (broken_tables.h). */
enum status survey_test(const struct session *s, const struct run_series *runs, struct test_facts *out,
                        struct error *err) MUST_USE;

/* Records with the current test how well the models order its labels (signals[FACTS_TASKS]). The leader calls it
 * once the new model has passed. ST_DATA if the labels seem to be on the wrong rows (misplaced_labels.h). */
enum status survey_signals(const struct settings *s, const struct run_series *runs, const struct label_signal *signals,
                           struct error *err) MUST_USE;

/* Gives the tasks in the file `tests` the names that hot_start.rename has given them. The leader calls it once the
 * new model is published, and before its run is marked as served. */
enum status survey_rename_tasks(const struct settings *s, const struct run_series *runs, struct error *err) MUST_USE;

#endif
