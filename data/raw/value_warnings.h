/* Passes the warnings of expr_watch() to read_warn(), so that each is logged once and a cache keeps it. */
#ifndef MTPS_DATA_RAW_VALUE_WARNINGS_H
#define MTPS_DATA_RAW_VALUE_WARNINGS_H

#include "common/base/read_warnings.h"
#include "data/feature/expr/expr_watch.h"

static inline void value_warnings_give(UNUSED void *arg, const char *line)
{
    read_warn((struct read_warning){.subject = line}, "%s", line);
}

/* Makes expressions that are evaluated with the scratch memory `s`, which may be NULL, warn of values that they
 * probably misread. The warnings are given when `s` is flushed or destroyed. */
static inline void value_warnings_watch(struct expr_scratch *s)
{
    expr_watch(s, value_warnings_give, NULL);
}

#endif
