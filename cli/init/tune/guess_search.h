/* Tunes the draft by short trial runs. Variants of the drafted model are trained on a sample
 * and scored on held-out rows, within about half a minute of processor time. */
#ifndef MTPS_CLI_INIT_TUNE_GUESS_SEARCH_H
#define MTPS_CLI_INIT_TUNE_GUESS_SEARCH_H

#include "cli/init/guess.h"

/* Replaces g->plan by the best variant and describes the result in g->trial_note. Nothing is
 * tried when there are too few rows or the files are very large. If no trial succeeds, the
 * plan stays and a warning is logged. Gives ST_STOPPED after Ctrl-C. Not thread-safe. */
enum status guess_search(struct guess *g, struct error *err) MUST_USE;

#endif
