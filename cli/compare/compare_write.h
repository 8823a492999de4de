/* A comparison as text, CSV, JSON and one HTML page. */
#ifndef MTPS_CLI_COMPARE_WRITE_H
#define MTPS_CLI_COMPARE_WRITE_H

#include "cli/compare/compare_summary.h"
#include "common/base/containers/buffer.h"

/* {"runs":[{"set":…,"seed":…,"params":…,"eval":…}…],"cells":[…]}. New reference. */
enum status compare_json(const struct compare *c, json_t **out,
                         struct error *err) MUST_USE;
/* The details, as pipes and -v get them: cells, then each task's metrics. */
enum status compare_text(const struct compare *c, struct buffer *out,
                         struct error *err) MUST_USE;
/* The cells alone: what --dry-run prints. */
void compare_text_cells(const struct compare *c, struct buffer *out);
/* A line per run, rows, task and metric. */
enum status compare_csv(const struct compare *c, struct buffer *out,
                        struct error *err) MUST_USE;
/* The data of compare.html (cli/report/run_page.h): doc, of compare_json, under "lines" the
 * curves of each run, and the "verdict". New reference. */
enum status compare_page(const struct compare *c, const json_t *doc, json_t **out,
                         struct error *err) MUST_USE;

/* Before the runs start: writes a compare.json in which all of them wait, unless all have finished. So a comparison
 * that is killed is known as unfinished, and does not keep the winner of an earlier one in its folder. */
enum status compare_write_unfinished(struct compare *c, struct error *err) MUST_USE;

/* compare.json, compare.csv, compare.svg and curves.svg (compare_plots.h), and compare.html in
 * the comparison's folder. */
enum status compare_write(const struct compare *c, const json_t *doc,
                          struct error *err) MUST_USE;

/* 0.042 s, 4.20 s, 42.0 s: decimals. */
int compare_decimals_of_seconds(double s);

#endif
