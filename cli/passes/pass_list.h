/* Prints the passes in the journal of a run, with the guard's verdicts. */
#ifndef MTPS_CLI_PASSES_PASS_LIST_H
#define MTPS_CLI_PASSES_PASS_LIST_H

#include <stdbool.h>

#include "common/base/status.h"

/* Prints the run's passes. findings_only leaves out those that were learnt without any objection of the guard. */
enum status pass_list_print(const char *run_dir, bool findings_only, bool json, struct error *err) MUST_USE;

#endif
