#include "common/base/text/csv_quote.h"

#include <stdbool.h>
#include <string.h>

static bool is_one_of(struct text t, size_t i, const char *set)
{
    return i < t.n && t.s[i] && strchr(set, t.s[i]);
}

/* Moves *i past the digits there, and returns their number. */
static size_t skip_digits(struct text t, size_t *i)
{
    size_t first = *i;
    while (is_one_of(t, *i, "0123456789")) ++*i;
    return *i - first;
}

static bool is_negative_number(struct text t)
{
    size_t i = 1;
    if (!is_one_of(t, 0, "-")) return false;
    size_t digits = skip_digits(t, &i);
    if (is_one_of(t, i, ".")) {
        i++;
        digits += skip_digits(t, &i);
    }
    if (is_one_of(t, i, "eE")) {
        i += is_one_of(t, i + 1, "+-") ? 2 : 1;
        if (!skip_digits(t, &i)) return false;
    }
    return digits && i == t.n;
}

bool csv_could_run(struct text t)
{
    size_t i = 0;
    while (is_one_of(t, i, "' \t\r\n")) i++;
    if (!is_one_of(t, i, "+-@")) return is_one_of(t, i, "=");
    while (i < t.n && !is_one_of(t, i, "(!|")) i++;
    return i < t.n;
}

struct text csv_unescape(struct text t)
{
    return is_one_of(t, 0, "'") && csv_could_run(t) ? (struct text){t.s + 1, t.n - 1} : t;
}

static bool needs_apostrophe(struct text t, enum csv_quote_mode mode)
{
    if (mode == CSV_QUOTE_NO_FORMULA) return is_one_of(t, 0, "=+-@\t\r") && !is_negative_number(t);
    return mode == CSV_QUOTE_SAFE && csv_could_run(t);
}

static bool needs_quotes(struct text t, char separator)
{
    for (size_t i = 0; i < t.n; i++)
        if (t.s[i] == separator || t.s[i] == '"' || t.s[i] == '\n' || t.s[i] == '\r') return true;
    return false;
}

void csv_quote(struct text t, char separator, enum csv_quote_mode mode,
               void (*put)(void *arg, const char *bytes, size_t n), void *arg)
{
    if (!t.n) return;
    bool quoted = needs_quotes(t, separator);
    if (quoted) put(arg, "\"", 1);
    if (needs_apostrophe(t, mode)) put(arg, "'", 1);
    size_t from = 0;
    if (quoted)
        for (size_t i = 0; i < t.n; i++) {
            if (t.s[i] != '"') continue;
            put(arg, t.s + from, i + 1 - from);
            from = i; /* the next output begins at this quote again, which doubles it */
        }
    put(arg, t.s + from, t.n - from);
    if (quoted) put(arg, "\"", 1);
}
