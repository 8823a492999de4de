/* Finds a date without quotes in an expression: 2024-03-09 would be computed as a subtraction, and give 2012.
 *
 * The parser of expressions cannot refuse it, because a model that was stored with such an expression must still
 * give the same scores. So call this check wherever an expression comes from the user. */
#ifndef MTPS_CONFIG_UNQUOTED_DATE_H
#define MTPS_CONFIG_UNQUOTED_DATE_H

#include "common/config/settings.h"

/* Returns ST_USAGE if an expression, which may be NULL, has a date without quotes. */
enum status unquoted_date_refuse(const char *text, struct origin at, struct error *err) MUST_USE;

#endif
