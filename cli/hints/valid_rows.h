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

/* Hints at an `mtps compare` command that has validation rows. `typed` is from shell_put_typed(). `is_held_out` says
 * whether valid_rows_can_be_held_out() holds for all variants. */
enum status valid_rows_hint_comparison(const char *typed, const struct settings *s, bool is_held_out,
                                       struct error *err);

/* A command that reads a trained model. */
struct model_command {
    struct typed_command typed;
    const struct common_args *common;
    const char *model; /* the path on the command line */
};

/* Hints at a command that first trains a copy of the run with validation rows, because the model at `checkpoint` has
 * learnt all training rows. *err must already have a hint on how to name other rows. Nothing is added if the run
 * cannot be repeated, or if the old model of its hot start has learnt the rows. */
enum status valid_rows_hint_training(const struct model_command *c, const char *checkpoint, const struct settings *s,
                                     struct error *err);

#endif
