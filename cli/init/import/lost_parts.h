/* The parts of an imported model that the draft lacks. The draft lists them among all settings that
 * were not imported, but they change the results, so the terminal shows them too. */
#ifndef MTPS_CLI_INIT_IMPORT_LOST_PARTS_H
#define MTPS_CLI_INIT_IMPORT_LOST_PARTS_H

#include "cli/init/guess.h"

#define IMPORT_NO_BATCH_NORM "batch normalization is not supported; `norm: layer` gives layer normalization"
#define IMPORT_NO_DENSE_L2 "dense layers have no L2 penalty; use weight_decay in train.optimizer"
#define IMPORT_STANDARDIZED "the draft standardizes the numbers that it does not normalize"
#define IMPORT_STACKED_CROSS "the MLP is stacked on the cross layers, instead of standing beside them"
/* A suffix for the message that explains why the draft lacks part of an imported model. It gives the command that
 * prints the example configs/blocks/NAME.yaml, which also works in an installed mtps without the source tree. */
#define IMPORT_BLOCKS_OF(name)                                                                                         \
    "; `mtps config definition configs/blocks/" name ".yaml` prints the model.blocks to adapt"

/* Lists a part of the imported model that the draft lacks, as guess_unsupported() does, and remembers it for
 * import_tell_lost(). The name may be NULL. */
void import_lose(struct guess *g, const char *what, const char *name, const char *why);

/* Reports the setting `what` as not imported, with the reason `why`, in the draft and as a warning on the terminal.
 * If `why` begins with "not needed", mtps behaves that way anyway, and only the draft lists the setting. A
 * `minor_name` marks a setting that hardly affects the model; the terminal then shows only that name. */
void import_unread(struct guess *g, const char *what, const char *why, const char *minor_name);

/* Tells the user that the `layers` of the draft's network `key` are assumed, since the imported file does not give
 * them, and returns them. It says nothing of NULL or "", which stand for no layers. */
const char *import_assume_layers(struct guess *g, const char *key, const char *layers);

/* Warns of the parts of the imported model that the draft lacks, grouped by reason, and then names the minor
 * settings that it lacks. */
void import_tell_lost(const struct guess *g);

#endif
