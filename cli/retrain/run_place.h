/* The place to which a run of `mtps retrain` publishes. Its note `settings` has that as it was typed (runs.h). */
#ifndef MTPS_CLI_RETRAIN_RUN_PLACE_H
#define MTPS_CLI_RETRAIN_RUN_PLACE_H

#include <stdbool.h>

/* Whether the text of that note names this folder or address, under any spelling. */
bool run_place_is(const char *run, const char *note, const char *place);

#endif
