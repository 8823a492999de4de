/* The advice that ends a warning about an out-of-date result: what to change in the command, and the whole new command. */
#ifndef MTPS_CLI_HINTS_TRAIN_AGAIN_H
#define MTPS_CLI_HINTS_TRAIN_AGAIN_H

#include <stdint.h>

#include "cli/hints/shell_command.h"

struct train_again {
    char text[1200];
};

/* Advises to train again with --fresh. Here and in the other advising functions, `typed` is the user's command from
 * shell_put_typed(), or NULL if a launcher has started the job. If it is NULL or too long for a line of the log, the
 * advice names only the change, and not the whole new command. */
struct train_again train_again_fresh(const char *typed);
/* Advises to run `mtps retrain` once with another seed than the present `seed`, and without --hot if `is_hot`. The
 * changed setting makes it train again instead of reusing its last run. */
struct train_again train_again_with_seed(const char *typed, uint64_t seed, bool is_hot);
/* Advises to run `mtps compare` in another folder than the present `out`. */
struct train_again train_again_elsewhere(const char *typed, const char *out);

/* Appends the user's `mtps retrain` command to `typed`, without --hot. */
void train_again_put_retrain(struct buffer *typed, int argc, char **argv);

#endif
