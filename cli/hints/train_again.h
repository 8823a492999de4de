/* The advice that ends a warning about an out-of-date result: what to change in the command, and the whole new command. */
#ifndef MTPS_CLI_HINTS_TRAIN_AGAIN_H
#define MTPS_CLI_HINTS_TRAIN_AGAIN_H

#include <stdint.h>

#include "cli/hints/shell_command.h"

struct train_again {
    char text[1200];
};

/* In all three, `typed` is the user's command from shell_put_typed(). It is NULL if a launcher has started the job, and
 * the advice then only names the change. So it does if the command is too long for a line of the log. */
struct train_again train_again_fresh(const char *typed);
/* For `mtps retrain`, whose present seed this is. */
struct train_again train_again_with_seed(const char *typed, uint64_t seed, bool is_hot);
/* For `mtps compare`, whose present folder this is. */
struct train_again train_again_elsewhere(const char *typed, const char *out);

/* Appends the command without --hot. */
void train_again_put_retrain(struct buffer *typed, int argc, char **argv);

#endif
