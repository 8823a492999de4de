/* mtps ckpt diff: what changed from one checkpoint to another. */
#ifndef MTPS_CLI_CMD_CKPT_DIFF_H
#define MTPS_CLI_CMD_CKPT_DIFF_H

#include "cli/cli.h"

/* Prints what differs between a and b. Each is the path of a checkpoint or of a run directory. */
enum status ckpt_diff(const char *a, const char *b, bool json, struct error *err) MUST_USE;

#endif
