/* One page about one run or several: curves, metrics, experts, times, tables, settings and
 * warnings, from what their run directories hold. The page loads nothing, and works from a
 * disk, in a mail and behind a firewall. */
#ifndef MTPS_CLI_REPORT_RUN_PAGE_H
#define MTPS_CLI_REPORT_RUN_PAGE_H

#include <jansson.h>
#include <stddef.h>

#include "common/base/status.h"

/* Write it to path, as common/store/output.h writes files. program: who made it, "mtps 1.0".
 * by: an array with what run_slices.h says of each run, or NULL.
 * ST_NOINPUT when one of the folders is no run directory. */
enum status run_page_write(const char *const *run_dirs, size_t n, const json_t *by,
                           const char *program, const char *path,
                           struct error *err) MUST_USE;

/* Write a page with these data: {"program", "runs": [of run_summary.h]}, or {"runs": [], "compare":
 * of cli/compare/compare_write.h}. */
enum status run_page_put(const json_t *data, const char *path,
                         struct error *err) MUST_USE;

/* run_page.html, which the build puts into the program: its script draws the data that
 * stand where the template says @DATA@. */
extern const unsigned char run_page_html[];
extern const size_t run_page_html_bytes;

#endif
