/* A command whose output is a source's data (`data.command`). It is a list of arguments and no
 * shell runs it. If it contains {file}, it runs once for each file of the source, with the file
 * name substituted. Otherwise it runs once and the source has no files. */
#ifndef MTPS_CONFIG_CHECK_COMMAND_H
#define MTPS_CONFIG_CHECK_COMMAND_H

#include "common/base/mem.h"
#include "common/config/settings.h"

#define COMMAND_FILE "{file}"

/* Splits a string into arguments at whitespace. '...' is literal. In "..." a backslash escapes
 * " and \; outside quotes it escapes any character. Unquoted shell syntax (| & ; < > $ `) is
 * an error. `key` names the setting in messages. */
enum status command_split(struct arena *a, const char *text, struct origin at, const char *key, struct list_cfg *out,
                          struct error *err) MUST_USE;

/* Validates the command of a source. `name` is its key, such as "data.train". */
enum status command_check(const struct source_cfg *source, const char *name, struct error *err) MUST_USE;

#endif
