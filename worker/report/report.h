/* What a run leaves for people and programs: the run directory's config.yaml,
 * environment.json, status.json (rewritten atomically), metrics.jsonl (one
 * object a line), the same for TensorBoard (worker/report/tensorboard.h) and result.json; and progress lines in the log. Only the leader
 * has a report; every call accepts NULL and then does nothing. Problems with
 * these files are warnings: a full log disk does not stop training. Only a result
 * that cannot be stored is an error. */
#ifndef MTPS_WORKER_REPORT_REPORT_H
#define MTPS_WORKER_REPORT_REPORT_H

#include <jansson.h>

#include "common/config/settings.h"
#include "common/net/wire.h"
#include "model/metrics/health.h"
#include "model/metrics/metric.h"
#include "worker/step/stage_times.h"

struct progress {
    uint64_t step, total_steps, updates, skipped; /* a followed log has no total_steps or epoch: 0 */
    uint64_t rows; /* trained so far, with those before a resume */
    uint64_t epoch_steps; /* at the present batch size */
    double epoch, seconds, rows_per_s;
    const double *loss; /* [n_tasks] mean since the last report */
    const double *weight; /* [n_tasks] of balance dwa; NULL: another one */
    struct stage_times times;
    uint64_t rows_lag, network_lag; /* updates that the last step's rows and dense part lacked */
    const struct wire_stats *servers; /* of all */
    json_t *ranks; /* more keys for metrics.jsonl (wait_times.h), borrowed; NULL in one process */
};

struct report;
enum status report_open(const char *run_dir, const struct settings *s, struct report **out,
                        struct error *err) MUST_USE;
/* The same for a stored run, whose command may still be refused. Until report_accept() it writes only
 * the state "preparing", which report_end() takes back after a refusal. Neither writes config.yaml. */
enum status report_open_on_trial(const char *run_dir, const struct settings *s, struct report **out,
                                 struct error *err) MUST_USE;
void report_accept(struct report *r);
/* Opens a report that writes only metrics.jsonl. */
enum status report_open_metrics(const char *run_dir, const struct settings *s, struct report **out,
                                struct error *err) MUST_USE;
void report_close(struct report *r);
/* Writes config.yaml again, after the settings have changed. r must not be NULL. */
enum status report_settings(struct report *r, struct error *err) MUST_USE;

/* status.json: state is preparing, running, idle, saving, stopped, done or failed; with the last
 * three, code is the exit code. From the first progress on it has total_steps, and while the
 * run goes on left_s: the seconds until its last step, at the speed so far. A process that
 * was killed leaves the state it was in: see whether `pid` lives. */
void report_state(struct report *r, const char *state, uint64_t step, const char *message);
/* Training has come to this step; for report_end. */
void report_at(struct report *r, uint64_t step);
/* The run ends early: stopped or failed, at the step where it is. */
void report_end(struct report *r, enum status st, const char *message);
/* The same from a rank that is not the leader and ends the whole job: the step
 * is that of the leader's last report. Does nothing before there is one. */
void report_failed(const char *run_dir, enum status st, const char *message);
void report_progress(struct report *r, const struct progress *p);
struct measured_rows {
    const char *kind;
    const char *note; /* says that the model has learnt some of them, or is NULL */
};
/* kind: "valid" or "eval". results[n_scores], then those of n_members; health of the same rows. */
void report_metrics(struct report *r, struct measured_rows rows, uint64_t step,
                    const struct metric_result *results, size_t n_members,
                    const struct health_result *health);
void report_commit(struct report *r, uint64_t step, const char *path, double seconds);
/* Appends any other line to metrics.jsonl and TensorBoard, and releases it. It may be NULL. */
void report_line(struct report *r, const char *kind, uint64_t step, json_t *line);
/* For a job that never ends: metrics.jsonl and the event files each lose their oldest records when they
 * exceed this size. */
void report_trim(struct report *r, uint64_t max_bytes);

/* One result as JSON: {"auc":…,"logloss":…,…}; absent metrics are left out. New reference. */
json_t *report_metric_json(const struct metric_result *m);
/* The same for results[n_scores], by the names of the scores. */
json_t *report_scores_json(const struct settings *s, const struct metric_result *results);
/* {"click": [{"auc":…}, …], …}: metrics of each member. New reference. */
json_t *report_members_json(const struct settings *s, const struct metric_result *results, size_t n);
/* What it says for people, a line per score: "click  members auc 0.7481 0.7479". NULL: out of
 * memory. Caller frees (mem_free). */
char *report_members_line(const struct settings *s, const struct metric_result *results, size_t n,
                          size_t score);
/* {"click": [[mean prediction, mean label] of each tenth of the rows], ...} of probabilities, by
 * the order of predictions; result.json has it. New reference. */
json_t *report_calibration_json(const struct settings *s, const struct metric_result *results);
/* Health as keys of a line of metrics.jsonl (docs/reference/metrics.md), and as a line for people;
 * the text is empty when there is nothing to say. */
void report_health_json(const struct settings *s, const struct health_result *h, json_t *line);
void report_health_line(const struct settings *s, const struct health_result *h, char *out,
                        size_t size);
/* A sentence about the values that are bad, with what to try; empty for a healthy model, and if the
 * rows of results[n_scores] are too few to tell. */
enum { HEALTH_FAULTS_SIZE = 1024 };
void report_health_faults(const struct settings *s, const struct health_result *h,
                          const struct metric_result *results, char out[HEALTH_FAULTS_SIZE]);
/* One line per task for people: "click  auc 0.7481  logloss ...". Caller frees (mem_free). */
char *report_metric_line(const char *task, const struct metric_result *m);
/* Keep the final JSON in result.json, read it back (NULL when there is none). */
enum status report_result(struct report *r, const json_t *result, struct error *err) MUST_USE;
json_t *report_last_result(const char *run_dir);

#endif
