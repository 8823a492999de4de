/* Files on the command line of a scoring command are read like the model's own, unless they plainly
 * have another format. The user of a bundle has no configuration in which to say so. */
#ifndef MTPS_CLI_JOB_INPUT_FORMAT_H
#define MTPS_CLI_JOB_INPUT_FORMAT_H

#include "common/config/settings.h"

/* Changes the source between JSON Lines and delimited text, or gives it another delimiter, if its
 * first file could not be read as configured. Pipes and addresses are judged by their names. */
void input_format_adapt(struct source_cfg *source);

#endif
