/* Finds a date without quotes in an expression, where 2024-03-09 would be the number 2012.
 *
 * The parser of expressions accepts it, because a stored model must keep its scores. So this check
 * belongs wherever a user's own text comes in. */
#ifndef MTPS_CONFIG_UNQUOTED_DATE_H
#define MTPS_CONFIG_UNQUOTED_DATE_H

#include "common/config/settings.h"

/* Returns ST_USAGE if an expression, which may be NULL, has a date without quotes. */
enum status unquoted_date_refuse(const char *text, struct origin at, struct error *err) MUST_USE;

#endif
