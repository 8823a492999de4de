/* Choices that rows decide, not rules: the drafted model and some others are trained for
 * seconds on a part of the rows and measured on rows kept apart, for half a minute in all. */
#ifndef MTPS_CLI_INIT_TUNE_GUESS_SEARCH_H
#define MTPS_CLI_INIT_TUNE_GUESS_SEARCH_H

#include "cli/init/guess.h"

/* Choose g->plan by training this program (/proc/self/exe) as a child, in a folder below
 * TMPDIR that is removed. Leaves the plan as it is, with a warning, when a run fails; says
 * in g->trial_note what was measured. Too few rows, very large files: nothing is tried.
 * ST_STOPPED after Ctrl-C. Not thread-safe. */
enum status guess_trial(struct guess *g, struct error *err) MUST_USE;

#endif
