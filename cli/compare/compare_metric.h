/* The checks of `mtps compare --metric`. That metric ranks the cells on each task that reports it, and the other
 * tasks keep their usual metric. */
#ifndef MTPS_CLI_COMPARE_COMPARE_METRIC_H
#define MTPS_CLI_COMPARE_COMPARE_METRIC_H

#include "cli/compare/compare.h"

/* Gives ST_USAGE if no task of the first cell's settings `s` will report the metric. `name` may be NULL. */
enum status compare_metric_expect(const char *name, const struct settings *s, struct error *err) MUST_USE;

/* Gives ST_USAGE if runs have finished, but none reports the metric of --metric. Some metrics depend on the rows. */
enum status compare_metric_check(const struct compare *c, struct error *err) MUST_USE;

#endif
