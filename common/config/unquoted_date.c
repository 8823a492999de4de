#include "common/config/unquoted_date.h"

#include <stdlib.h>
#include <string.h>

static bool is_year(long x)
{
    return x >= 1900 && x < 2200;
}

static bool is_day(long month, long day)
{
    return month >= 1 && month <= 12 && day >= 1 && day <= 31;
}

/* The length of the date with which the text begins, or 0. */
static size_t date_length(const char *text)
{
    static const char digits[] = "0123456789";
    const char sign = text[strspn(text, digits)];
    long part[3] = {0};
    size_t n = 0, end = 0;
    if (!sign || !strchr("-/.", sign)) return 0;
    for (size_t at = 0; n < 3 && (!n || text[end] == sign); at = end + 1) {
        size_t length = strspn(text + at, digits);
        if (!length) break;
        part[n++] = strtol(text + at, NULL, 10);
        end = at + length;
    }
    /* Two numbers count as a date only if the month has a leading zero, as in 2024-03. 2024-11 may well be a
     * subtraction. */
    if (n == 2) return sign != '.' && is_year(part[0]) && text[5] == '0' && is_day(part[1], 1) ? end : 0;
    if (is_year(part[0]) && is_day(part[1], part[2])) return end;
    return is_year(part[2]) && (is_day(part[0], part[1]) || is_day(part[1], part[0])) ? end : 0;
}

enum status unquoted_date_refuse(const char *text, struct origin at, struct error *err)
{
    /* Without an operator or a bracket, the whole text may be the name of a column. */
    if (!text || !strpbrk(text, "<>=([")) return ST_OK;
    char quote = 0;
    bool begins_value = true;
    for (const char *c = text; *c; c++) {
        if (quote) {
            if (*c == quote) quote = 0;
            if (*c == '\\' && quote != '`' && c[1]) c++;
            continue;
        }
        int n = begins_value ? (int)date_length(c) : 0;
        if (n) {
            config_fail(err, at,
                        "in expression '%.120s': the date %.*s has no quotes, "
                        "so it would be read as numbers",
                        text, n, c);
            error_because(err, ST_USAGE, CAUSE_BAD_EXPRESSION, text);
            return error_hint(err, ST_USAGE,
                              "write '%.*s' in quotes, or put spaces around its signs "
                              "if you mean arithmetic",
                              n, c);
        }
        if (strchr("'\"`", *c)) quote = *c;
        begins_value = strchr(" \t\n<>=([,", *c) != NULL;
    }
    return ST_OK;
}
