/* What can be said of a configuration before rows are read. */
#ifndef MTPS_RAW_SCHEMA_CHECK_H
#define MTPS_RAW_SCHEMA_CHECK_H

#include "common/base/status.h"
#include "common/config/settings.h"

/* All that can be checked without reading rows: every expression, and every column and
 * feature against the header lines of all sources. *unread (mem_free): NULL, or which
 * file is not there, so that its columns were not checked. */
enum status schema_check(const struct settings *s, char **unread,
                         struct error *err) MUST_USE;

/* ST_USAGE when a pretraining reads a side table made of its own files. The configuration leaves
 * out those that are written alike; other names of a file show only where the files are. */
struct schema;
enum status schema_check_pretrain(const struct schema *schema,
                                  struct error *err) MUST_USE;

#endif
