/* The training curves of a run, read from the metrics.jsonl that worker/report/report.h
 * writes. */
#ifndef MTPS_WORKER_REPORT_CURVES_H
#define MTPS_WORKER_REPORT_CURVES_H

#include <jansson.h>

#include "common/base/status.h"

/* Gives an array of the train, valid and eval lines in the order of steps; it is empty
 * without the file. An evaluation is listed at the step of the checkpoint that it
 * measured. A killed run repeats the steps after its last checkpoint, and only the
 * repetition is kept. Incomplete lines are skipped. */
enum status curves_read(const char *run_dir, json_t **out, struct error *err) MUST_USE;

/* Gives the validation lines alone, including those after the step from which the run was
 * resumed: they remain valid as long as the configuration is the same. */
enum status curves_read_valid(const char *run_dir, json_t **out, struct error *err) MUST_USE;

/* Gives the test curve from metrics.jsonl, in the order of steps: the metrics that validation_trace() has measured
 * during training (lines of the kind "curve"), and the final evaluation. */
enum status curves_read_traced(const char *run_dir, json_t **out, struct error *err) MUST_USE;

/* Gives the lines of the kind "pass" (pass_report.h) in their order. Those that a restart or a
 * rollback has undone are left out. */
enum status curves_read_passes(const char *run_dir, json_t **out, struct error *err) MUST_USE;

#endif
