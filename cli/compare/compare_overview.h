/* Prints the final summary of a comparison: a table of variants by tasks, and the verdict. */
#ifndef MTPS_CLI_COMPARE_OVERVIEW_H
#define MTPS_CLI_COMPARE_OVERVIEW_H

#include <stdio.h>

#include "cli/compare/compare.h"

/* Prints a table for each set of rows in c->on, such as the test rows. The first set decides the verdict, so its
 * table comes last, with the verdict below it. Without a finished run, nothing is printed. */
enum status compare_overview(const struct compare *c, FILE *out, struct error *err) MUST_USE;

#endif
