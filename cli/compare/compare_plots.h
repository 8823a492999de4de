/* The plots of a comparison as SVG files, for documents. */
#ifndef MTPS_CLI_COMPARE_PLOTS_H
#define MTPS_CLI_COMPARE_PLOTS_H

#include "cli/compare/compare_summary.h"
#include "common/base/containers/buffer.h"

/* compare.svg: the mean, standard deviation and seeds of every task's main metric. */
enum status plot_bars_file(const struct compare *c, struct buffer *out,
                           struct error *err) MUST_USE;

/* Every task's main metric on validation rows over steps, side by side, with a legend: a
 * picture that stands alone, curves.svg. Nothing when there was no validation. */
enum status plot_curves_file(const struct compare *c, struct buffer *out,
                             struct error *err) MUST_USE;

#endif
