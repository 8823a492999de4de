/* What a run directory holds, as data for the page. */
#ifndef MTPS_CLI_REPORT_RUN_SUMMARY_H
#define MTPS_CLI_REPORT_RUN_SUMMARY_H

#include <jansson.h>

#include "common/base/status.h"

enum { FACTS_MAX_LINES = 2000, FACTS_MAX_WARNINGS = 200 };

/* {"name": the folder as given,
 *  "status", "result", "environment": these files, or null,
 *  "lines": of metrics.jsonl (worker/report/curves.h). Of more than FACTS_MAX_LINES of a kind each
 *           stands for several; losses and speeds of training are their means,
 *  "checkpoints": [{"step": 12, "tables": [{"name": "user", "dim": 8, "rows": 60}]}],
 *  "config": [["train.epochs", "1"], ...], with defaults,
 *  "warnings": [{"level": "warning", "text": "data: ...", "times": 1}], of all ranks' logs}
 * ST_NOINPUT when the folder is no run directory. What is damaged in it is left out, with a
 * warning in the data. */
enum status run_summary(const char *run_dir, json_t **out, struct error *err) MUST_USE;

/* Keep at most max lines of a kind, as above; the last one always stays. */
enum status run_summary_thin(json_t *lines, const char *kind, size_t max,
                             struct error *err) MUST_USE;

#endif
