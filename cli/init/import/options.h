/* Applies the command-line options of `mtps init` when it imports another tool's configuration that lists the data's
 * columns. If the columns must be guessed from the data instead, guess_read() applies the options. */
#ifndef MTPS_CLI_INIT_IMPORT_OPTIONS_H
#define MTPS_CLI_INIT_IMPORT_OPTIONS_H

#include "cli/init/guess.h"

/* Applies the options --data, --eval, --command, --dates and --encoding to the imported data settings. The first two
 * replace the files in g->data. */
enum status import_take_sources(struct guess *g, const struct guess_request *q, struct error *err) MUST_USE;

/* Warns that --label, --each-class, --ids, --columns, --join and --rows are ignored, if `q` has them. The caller
 * first clears those that it has applied. `why` ends the sentence "... has no effect, because". */
void import_warn_of_options(const struct guess_request *q, const char *why);

#endif
