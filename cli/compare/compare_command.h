/* The command that trains a run of a comparison. */
#ifndef MTPS_CLI_COMPARE_COMPARE_COMMAND_H
#define MTPS_CLI_COMPARE_COMPARE_COMMAND_H

#include "cli/compare/compare.h"

/* Writes the run's configuration to cell.yaml, and appends the arguments of `mtps train` to `words`. `threads`
 * applies unless the cell sets its own number. The command trains from that file. With `compare --from` it is
 * instead the command of a hot start (compare_starts.h). */
enum status compare_command_train(struct compare *c, const struct compare_run *r, size_t threads,
                                  struct key_changes *words, struct error *err) MUST_USE;

/* Appends one word to a command line. NULL stands for a failed allocation. */
static inline void compare_command_add(struct key_changes *words, const char *word)
{
    key_changes_add(words, &word, 1);
}

#endif
