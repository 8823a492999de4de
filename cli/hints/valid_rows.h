/* Hints for a command that needs validation rows, when the configuration has none, as in
 * many drafts. Each hint adds a command to the error in *err, and gives ST_USAGE. */
#ifndef MTPS_CLI_HINTS_VALID_ROWS_H
#define MTPS_CLI_HINTS_VALID_ROWS_H

#include "cli/hints/shell_command.h"
#include "cli/options.h"
#include "common/config/settings.h"

/* Whether some training rows can be set aside for validation. In a hot start, that needs enough rows that the old
 * model has not learnt. */
bool valid_rows_can_be_held_out(const struct settings *s);

/* Adds a hint to *err that shows how to repeat the user's `mtps compare` command with validation rows. `typed` is
 * that command, as shell_put_typed() writes it. `is_held_out` says whether every variant can split validation rows
 * off its training rows (valid_rows_can_be_held_out()). If not, the hint asks for separate files. */
enum status valid_rows_hint_comparison(const char *typed, const struct settings *s, bool is_held_out,
                                       struct error *err);

/* A command that reads a trained model. */
struct model_command {
    struct typed_command typed;
    const struct common_args *common;
    const char *model; /* the path on the command line */
};

/* The model at `checkpoint` has learnt all its training rows, so none can validate it. This suggests, in the hint of
 * *err, a command that trains the run again with validation rows left out. *err must already have a hint on how to
 * name other rows. Nothing is added if the run cannot be repeated, or if it was hot-started from a model that has
 * learnt those rows too. */
enum status valid_rows_hint_training(const struct model_command *c, const char *checkpoint, const struct settings *s,
                                     struct error *err);

#endif
