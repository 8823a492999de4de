/* Detects lines above the header line: titles, or the "sep=," line that spreadsheets
 * write. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"

enum { MAX_TITLES = 5, ROWS = 3 };

static const char separators[] = "\t,;";

/* A title is a single value. A spreadsheet may have padded it with empty cells. */
static bool is_title(struct text line, char separator)
{
    while (line.n && line.s[line.n - 1] == separator) line.n--;
    for (const char *s = "\t,;|:"; *s; s++)
        if (guess_count_char(line, *s)) return false;
    return line.n > 0;
}

/* Counts the titles above rows that the separator splits into equally many values. */
static size_t count_titles(const struct first_lines *l, char separator)
{
    size_t n = 0;
    while (n < l->n && n < MAX_TITLES && is_title(l->v[n], separator)) n++;
    if (!n || n + ROWS > l->n) return 0;
    size_t values = guess_count_char(l->v[n], separator),
           spaces = guess_count_char(l->v[0], ' ');
    if (spaces && spaces == guess_count_char(l->v[n], ' '))
        return 0; /* a table separated by spaces */
    for (size_t i = 1; i < ROWS; i++)
        if (guess_count_char(l->v[n + i], separator) != values) return 0;
    return values ? n : 0;
}

static bool is_sep_line(struct text line)
{
    return line.n >= 5 && line.n <= 6 && !memcmp(line.s, "sep=", 4);
}

void guess_title_lines(struct first_lines *l, struct source_cfg *source)
{
    size_t n = l->n > 1 && is_sep_line(l->v[0]);
    for (const char *s = separators; *s && !n; s++) n = count_titles(l, *s);
    source->skip_lines = n ? l->number[n - 1] : 0;
    if (!n) return;
    l->n -= n;
    memmove(l->v, l->v + n, l->n * sizeof *l->v);
    memmove(l->number, l->number + n, l->n * sizeof *l->number);
}
