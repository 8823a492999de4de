/* Detects lines above the table: titles, comments, the details of a report, or the "sep="
 * line that spreadsheets write.
 *
 * The later lines of the sample show how many cells a row has. The header is then a
 * line that could name so many columns, and what is above it is skipped. Where no line is
 * clearly a header, only lines that cannot be rows are skipped. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "common/base/text/raw_text.h"

/* The cells of a line when it is split at one delimiter. */
struct shape {
    size_t cells, filled, numbers; /* counts of cells; all 0 if the line's quotes are broken */
    size_t width;                  /* cells up to the last one that is filled */
    size_t end;                    /* the index of the next line; a quoted cell may span several */
    bool is_comment, has_given_name;
    bool is_prose; /* a space follows some delimiter */
};

/* The sampled lines when they are split at one delimiter. */
struct table {
    struct shape line[MAX_LINES];
    size_t n;
    size_t cells;     /* the cells of most rows; 0 if this is not the table's delimiter */
    size_t width;     /* the most cells of a data row, without trailing empty ones */
    bool has_numbers; /* most data rows contain a number, which tells them from a header */
};

enum { CELLS_LOOKED_AT = 256, NOT_FOUND = MAX_LINES };

static bool begins_with(struct text line, const char *start)
{
    return line.n >= strlen(start) && !memcmp(line.s, start, strlen(start));
}

/* Whether the line is a comment. A spreadsheet quotes one that contains its delimiter. */
static bool is_comment(struct text line)
{
    static const char *const marks[] = {"#", "\"#", "//", "-- ", "% ", "%%", "sep="};
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (begins_with(raw_text_trim(line), marks[i])) return true;
    return false;
}

static struct shape shape_of(const struct first_lines *l, size_t i, struct raw_split *s, const struct guess_request *q)
{
    struct shape shape = {.end = i, .is_comment = is_comment(l->v[i])};
    struct text record;
    if (!guess_next_record(s, l, &shape.end, &record)) {
        shape.end = i + 1;
        return shape;
    }
    shape.cells = s->n;
    for (size_t k = 0; k < s->n && k < s->capacity; k++) {
        const struct raw_cell *c = &s->cells[k];
        struct text t = raw_text_trim((struct text){record.s + c->begin, c->end - c->begin});
        struct value number;
        shape.filled += t.n > 0;
        if (t.n) shape.width = k + 1;
        shape.numbers += text_number(t, &number);
        shape.has_given_name |= !q->columns.n && guess_request_names(q, t);
        shape.is_prose |= k && t.n && record.s[c->begin] == ' ';
    }
    return shape;
}

/* Finds how many cells the data rows have: the commonest count in the second half of the sample. It is enough if a
 * third of those lines have it, because the others may be continuations of quoted cells. */
static void find_rows(struct table *t)
{
    size_t first = t->n / 2, most = 0;
    t->cells = t->width = 0;
    for (size_t i = first; i < t->n; i++) {
        size_t cells = t->line[i].cells, same = 0, with_numbers = 0, width = 0;
        for (size_t k = first; k < t->n; k++) {
            same += t->line[k].cells == cells;
            with_numbers += t->line[k].cells == cells && t->line[k].numbers;
            if (t->line[k].cells == cells && t->line[k].width > width) width = t->line[k].width;
        }
        if (cells < 2 || same <= most || 3 * same < t->n - first) continue;
        most = same;
        t->cells = cells;
        t->width = width;
        t->has_numbers = 2 * with_numbers > same;
    }
}

static void read_table(const struct first_lines *l, const char *delimiter, const struct guess_request *q,
                       struct table *t)
{
    struct raw_cell cells[CELLS_LOOKED_AT];
    struct raw_split split = {
        .delimiter = delimiter, .n_delimiter = strlen(delimiter), .cells = cells, .capacity = CELLS_LOOKED_AT};
    t->n = l->n;
    for (size_t i = 0; i < l->n; i++) t->line[i] = shape_of(l, i, &split, q);
    find_rows(t);
}

/* Whether the line is padded with empty cells to the width of the table, as spreadsheets pad a title. */
static bool is_padded(const struct table *t, const struct shape *s)
{
    return 2 * s->filled <= (s->cells < t->width ? s->cells : t->width);
}

/* Whether the line could name the table's columns. A header may lack one name, as R writes it, and be longer than
 * rows that omit cells. */
static bool could_be_header(const struct table *t, const struct shape *s)
{
    return !s->is_comment && !s->numbers && s->filled > 1 && s->cells + 1 >= t->cells && !is_padded(t, s);
}

static bool is_row(const struct table *t, const struct shape *s)
{
    return !s->is_comment && s->cells == t->cells && s->numbers && !is_padded(t, s);
}

static size_t find_given_name(const struct table *t)
{
    for (size_t i = 0; i + 1 < t->n; i = t->line[i].end)
        if (t->line[i].has_given_name && could_be_header(t, &t->line[i])) return i;
    return NOT_FOUND;
}

/* Whether line a is likelier the header than b. A title may happen to have as many commas as a row. */
static bool is_better_header(const struct shape *a, const struct shape *b)
{
    return a->filled != b->filled ? a->filled > b->filled : b->is_prose && !a->is_prose;
}

/* Finds the header: the line with a name that --label or another option gives. Otherwise, if numbers tell rows from
 * names, it is the best line of names above the first row. */
static size_t find_header(const struct table *t)
{
    size_t best = find_given_name(t);
    if (best != NOT_FOUND || !t->has_numbers) return best;
    for (size_t i = 0; i + 1 < t->n && !is_row(t, &t->line[i]); i = t->line[i].end) {
        const struct shape *s = &t->line[i];
        if (s->cells != t->cells || !could_be_header(t, s)) continue;
        if (best == NOT_FOUND || is_better_header(s, &t->line[best])) best = i;
    }
    return best;
}

/* Whether the line is a title or a comment above the table, and can be skipped. A comment with as many cells as a
 * row is kept if it has numbers, since rows may begin with a comment's mark. It is also kept if it is the last
 * comment, which may be the header, as in "#user,item". */
static bool is_above_rows(const struct table *t, const struct shape *s)
{
    if (s->end >= t->n) return false;
    if (s->cells && s->filled < 2) return !s->numbers;
    if (!s->is_comment) return false;
    if (s->cells != t->cells || is_padded(t, s)) return true;
    return !s->numbers && t->line[s->end].is_comment;
}

static size_t count_titles(const struct first_lines *l, const struct table *t)
{
    size_t n = 0, spaces = guess_count_char(l->v[0], ' ');
    while (is_above_rows(t, &t->line[n])) n = t->line[n].end;
    bool spaces_delimit =
        !t->line[0].is_comment && t->line[0].cells == 1 && spaces && spaces == guess_count_char(l->v[n], ' ');
    return spaces_delimit ? 0 : n;
}

static size_t count_comments(const struct first_lines *l)
{
    size_t n = 0;
    while (n + 1 < l->n && is_comment(l->v[n])) n++;
    return n;
}

static size_t find_start(const struct first_lines *l, const struct guess_request *q)
{
    struct table t;
    size_t titles = NOT_FOUND;
    for (size_t d = 0; d < N_DELIMITERS; d++) {
        read_table(l, guess_delimiters[d], q, &t);
        if (!t.cells) continue;
        size_t header = find_header(&t);
        if (header != NOT_FOUND) return header;
        if (titles == NOT_FOUND) titles = count_titles(l, &t);
    }
    return titles != NOT_FOUND ? titles : count_comments(l);
}

static void begin_at(struct first_lines *l, size_t start, struct source_cfg *source)
{
    source->skip_lines = start ? l->number[start - 1] : l->skipped;
    l->n -= start;
    memmove(l->v, l->v + start, l->n * sizeof *l->v);
    memmove(l->number, l->number + start, l->n * sizeof *l->number);
}

void guess_title_lines(struct first_lines *l, const struct guess_request *q, struct source_cfg *source)
{
    begin_at(l, find_start(l, q), source);
}

void guess_json_comments(struct first_lines *l, struct source_cfg *source)
{
    size_t n = count_comments(l);
    if (begins_with(l->v[n], "{")) begin_at(l, n, source);
}
