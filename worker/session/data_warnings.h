/* What is said about data that trains or scores without an error and still looks wrong: one
 * line each, with the column, the counts, and what to do. For the first rank to call. */
#ifndef MTPS_WORKER_SESSION_DATA_WARNINGS_H
#define MTPS_WORKER_SESSION_DATA_WARNINGS_H

#include "data/prepared/dataset.h"
#include "model/metrics/metric.h"

/* Rows that were left out because they cannot be read. */
void warn_bad_rows(const struct bad_rows *b);

/* Features without a value on any row, and side tables in which hardly any row finds its
 * key. what: "data.train". */
void warn_empty(const struct dataset *d, const char *what);

/* Tasks whose training rows say nothing of their base rate, and what they say against the
 * funnel. */
void warn_labels(const struct fit *fit, const struct settings *s);

/* Binary tasks of which the measured rows have no label, or one class alone: their metrics say
 * nothing. results[n_scores]. */
void warn_results(const struct settings *s, const struct metric_result *results,
                  const char *what);

#endif
