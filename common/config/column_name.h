/* A key that takes an expression may name a column as it is, or in backquotes. */
#ifndef MTPS_COMMON_CONFIG_COLUMN_NAME_H
#define MTPS_COMMON_CONFIG_COLUMN_NAME_H

#include <stdbool.h>
#include <string.h>

/* Whether the expression is just this column, in either spelling. */
static inline bool spells_column(const char *expression, const char *column)
{
    if (!strcmp(expression, column)) return true;
    if (*expression++ != '`') return false;
    for (; *column; column++) {
        if (*expression++ != *column) return false;
        if (*column != '`') continue;
        if (*expression++ != '`') return false; /* A backquote in a name is doubled. */
    }
    return !strcmp(expression, "`");
}

#endif
