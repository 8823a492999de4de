/* Checks of a configuration against its data that need no rows. */
#ifndef MTPS_RAW_SCHEMA_CHECK_H
#define MTPS_RAW_SCHEMA_CHECK_H

#include "common/base/status.h"
#include "common/config/settings.h"

/* Checks every expression, and every column and feature against the headers of all
 * sources. *unread (free it with mem_free) is NULL, or says why the columns of some
 * source could not be checked. */
enum status schema_check(const struct settings *s, char **unread, struct error *err) MUST_USE;

/* Checks an expression's syntax without knowing the data's columns, although its whole text might be the name of
 * one. */
enum status schema_check_syntax(const struct text_cfg *text, struct error *err) MUST_USE;

/* Whether the headers can be read for a check. False if the rows of the source, or of a side table, come from a
 * command or from standard input. */
bool schema_can_read_header(const struct settings *s, const struct source_cfg *source);

/* Checks the features, the tasks and the filters of one source against its columns. */
struct raw_columns;
enum status schema_check_header(const struct settings *s, const struct source_cfg *source, const struct raw_columns *c,
                                struct error *err) MUST_USE;

/* ST_USAGE if pretraining reads a side table built from its own files, which would
 * leak its labels. The configuration already excludes tables with the same path; this
 * finds the same file under another name. */
struct schema;
enum status schema_check_pretrain(const struct schema *schema, struct error *err) MUST_USE;

/* Checks what reading data.train for this schema needs: the columns of its counters, and the keys,
 * times and filters of its joins. */
enum status schema_check_reading(const struct schema *schema, struct error *err) MUST_USE;

#endif
