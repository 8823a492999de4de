/* Lines above the header line: a title, or the separator for a spreadsheet. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"

enum { MAX_ABOVE = 5, ROWS = 3 };

static const char separators[] = "\t,;";

static size_t count(struct text line, char separator)
{
    size_t n = 0;
    for (size_t i = 0; i < line.n; i++) n += line.s[i] == separator;
    return n;
}

/* One value, perhaps filled up with empty ones, as spreadsheets save it. */
static bool is_title(struct text line, char separator)
{
    while (line.n && line.s[line.n - 1] == separator) line.n--;
    for (const char *s = "\t,;|:"; *s; s++)
        if (count(line, *s)) return false;
    return line.n > 0;
}

/* How many titles stand above lines that this separator parts alike. */
static size_t titles(const struct lines *l, char separator)
{
    size_t n = 0;
    while (n < l->n && n < MAX_ABOVE && is_title(l->v[n], separator)) n++;
    if (!n || n + ROWS > l->n) return 0;
    size_t values = count(l->v[n], separator), blanks = count(l->v[0], ' ');
    if (blanks && blanks == count(l->v[n], ' ')) return 0; /* blanks part the values */
    for (size_t i = 1; i < ROWS; i++)
        if (count(l->v[n + i], separator) != values) return 0;
    return values ? n : 0;
}

static bool names_separator(struct text line)
{
    return line.n >= 5 && line.n <= 6 && !memcmp(line.s, "sep=", 4);
}

void guess_above(struct lines *l, struct source_cfg *source)
{
    size_t n = l->n > 1 && names_separator(l->v[0]);
    for (const char *s = separators; *s && !n; s++) n = titles(l, *s);
    source->skip_lines = n ? l->number[n - 1] : 0;
    if (!n) return;
    l->n -= n;
    memmove(l->v, l->v + n, l->n * sizeof *l->v);
}
