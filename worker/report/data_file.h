/* What a training has read: two lines in the log, RUN/data_read.json for the report, and `data` in the result.
 *
 *   {"training": {"rows_read": 4000, "rows_bad": 2, "rows_kept": 3600, "is_sample": false,
 *              "first_time": "2026-01-05T00:00:00Z", "last_time": "2026-01-24T21:39:30Z",
 *              "labels": [{"task": "click", "labelled": 3600, "labelled_share": 1.0, "mean": 0.31}]},
 *    "validation": {"rows_read": 4000, "rows_bad": 2, "rows_kept": 398, "is_sample": false}, "testing": ...}
 *
 * Scripts search the result for texts such as "eval": and "click":, so these keys differ from its others.
 * A resumed run computes no statistics, so it takes the times and the tasks from that file.
 * Only the leader calls these functions. */
#ifndef MTPS_WORKER_REPORT_DATA_FILE_H
#define MTPS_WORKER_REPORT_DATA_FILE_H

#include <jansson.h>

struct session;

/* Returns what the training has read as JSON: a new reference, or NULL when memory is short. */
json_t *data_file_json(const struct session *s);
/* Logs what the training has read, and writes data_read.json for a new run. A failure is only a warning. */
void data_file_show(const struct session *s);

#endif
