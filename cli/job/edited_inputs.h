/* A command that scores takes its counters and side tables from -c and --set, so an edit for the next
 * experiment feeds other values to the old weights. These functions warn of that in one line.
 *
 * Only what the model reads is compared. Keys that name files or describe their layout may change
 * freely, because new rows come in other files. A warning never ends a command, so a comparison that
 * fails says nothing. */
#ifndef MTPS_CLI_JOB_EDITED_INPUTS_H
#define MTPS_CLI_JOB_EDITED_INPUTS_H

#include "cli/options.h"
#include "common/store/ckpt/ckpt.h"
#include "data/feature/schema.h"

/* Warn if the command's settings change the counters or side tables that a bundle or a checkpoint reads. `now` are
 * the settings of the command, and `then` those of the checkpoint. */
void edited_inputs_warn_of_bundle(const struct common_args *args, const struct schema *bundle,
                                  const struct settings *now);
void edited_inputs_warn_of_ckpt(const struct common_args *args, struct ckpt *ckpt, const struct settings *then,
                                const struct settings *now);
/* Warns if the command's settings `now` name other files for the side table `join` than the model's settings `then`.
 * Call it if the bundle contains a copy of that table, since its features then ignore those files. */
void edited_inputs_warn_of_own_table(const struct settings *then, size_t join, const struct settings *now);

#endif
