/* A command that makes the rows of a source (`data.command`): a list of arguments, which no
 * shell reads. With {file} among them it runs once for each file of the source, and the file's
 * name takes that place; without it the command is the source. */
#ifndef MTPS_CONFIG_CHECK_COMMAND_H
#define MTPS_CONFIG_CHECK_COMMAND_H

#include "common/base/mem.h"
#include "common/config/settings.h"

/* Cut one text into arguments: blanks separate, '...' keeps everything, in "..." a backslash
 * takes away the meaning of " and \, outside of quotes that of any character. What only a shell
 * would understand (| & ; < > $ `) is an error outside of quotes. key: for messages. */
enum status command_split(struct arena *a, const char *text, struct origin at,
                          const char *key, struct list_cfg *out,
                          struct error *err) MUST_USE;

/* Rules for the command of a source. name: "data.train". */
enum status command_check(const struct source_cfg *source, const char *name,
                          struct error *err) MUST_USE;

#endif
