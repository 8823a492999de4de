/* The curves of a run, from the metrics.jsonl that worker/report/report.h writes. */
#ifndef MTPS_WORKER_REPORT_CURVES_H
#define MTPS_WORKER_REPORT_CURVES_H

#include <jansson.h>

#include "common/base/status.h"

/* An array of the lines of kinds train, valid and eval, in order of steps (an evaluation
 * stands at the step of the checkpoint that it measured); empty without the file. A run that was killed repeats steps after its last checkpoint: what it had
 * written of them before is left out. So is a line that is cut off or no JSON. */
enum status curves_read(const char *run_dir, json_t **out, struct error *err) MUST_USE;

/* The same for validation lines alone, with those of steps that the run has since gone back
 * behind: they stay true while the configuration is the same. */
enum status curves_read_valid(const char *run_dir, json_t **out,
                              struct error *err) MUST_USE;

#endif
