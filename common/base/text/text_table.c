#include "common/base/text/text_table.h"

#include <assert.h>
#include <string.h>
#include <unistd.h>

#include "common/base/os/terminal.h"
#include "common/base/text/utf8.h"

enum { GAP = 2, MIN_WIDTH = 20, CELL_BYTES = 2048 };

static const char NO_MEMORY[] = "the table cannot be shown for lack of memory";

void text_table_row(struct text_table *t)
{
    buffer_puts(&t->cells, "\n");
}

void text_table_cell(struct text_table *t, const char *fmt, ...)
{
    assert(t->cells.n || t->cells.failed); /* a row has begun */
    char raw[CELL_BYTES], text[CELL_BYTES];
    va_list args;
    va_start(args, fmt);
    vsnprintf(raw, sizeof raw, fmt, args);
    va_end(args);
    terminal_escape(raw, text, sizeof text);
    for (char *c = text; (c = strpbrk(c, "\t\n"));) *c = ' ';
    buffer_printf(&t->cells, "\t%s", text);
}

void text_table_free(struct text_table *t)
{
    buffer_close(&t->cells);
    t->cells = (struct buffer){0};
}

static const char *next_row(const char *row)
{
    return strchr(row + 1, '\n');
}

/* Copies one cell of a row. Returns false, with an empty text, if the row ends before that column. */
static bool get_cell(const char *row, size_t column, char out[CELL_BYTES])
{
    const char *at = row + 1;
    for (; column && *at == '\t'; column--) at += 1 + strcspn(at + 1, "\t\n");
    *out = '\0';
    if (*at != '\t') return false;
    snprintf(out, CELL_BYTES, "%.*s", (int)strcspn(at + 1, "\t\n"), at + 1);
    return true;
}

/* Returns the width of a column's widest cell. It is 0 only if no row has that column. */
static size_t widest_cell(const struct text_table *t, size_t column)
{
    size_t widest = 0;
    for (const char *row = t->cells.text; row; row = next_row(row)) {
        char cell[CELL_BYTES];
        if (!get_cell(row, column, cell)) continue;
        size_t n = utf8_columns(cell);
        if (n >= widest) widest = n ? n : 1;
    }
    return widest;
}

/* Returns the width of the first column, which has the rows' names. If the table is too wide, this column is
 * narrowed first, but to no less than a third of the line. */
static size_t width_of_names(const struct text_table *t, size_t width)
{
    size_t names = widest_cell(t, 0), others = 0;
    for (size_t c = 1, n; (n = widest_cell(t, c)); c++) others += GAP + n;
    size_t room = others + width / 3 < width ? width - others : width / 3;
    return names < room ? names : room;
}

enum { MAX_BLOCK_COLUMNS = 64 };

/* One of the blocks into which a table that is too wide is split: the columns that are printed side by side. The
 * first always has the rows' names. */
struct column_block {
    size_t n;
    size_t column[MAX_BLOCK_COLUMNS], width[MAX_BLOCK_COLUMNS];
};

static struct column_block block_from(const struct text_table *t, size_t first, size_t width)
{
    struct column_block b = {.n = 1, .width = {width_of_names(t, width)}};
    size_t used = b.width[0];
    for (size_t c = first, n; b.n < MAX_BLOCK_COLUMNS && (n = widest_cell(t, c)); c++) {
        if (used + GAP + n > width) {
            if (c > first) break;
            n = width - used - GAP;
        }
        b.column[b.n] = c;
        b.width[b.n++] = n;
        used += GAP + n;
    }
    assert(used <= width);
    return b;
}

static void add_row(const struct text_table *t, const struct column_block *b, const char *row, struct buffer *out)
{
    size_t done[MAX_BLOCK_COLUMNS] = {0};
    for (bool continues = true; continues;) {
        size_t spaces = 0; /* spaces are written only before a text, so that no line ends with them */
        continues = false;
        for (size_t i = 0; i < b->n; i++) {
            char cell[CELL_BYTES], *rest = cell + done[i];
            get_cell(row, b->column[i], cell);
            size_t n = utf8_fit(rest, b->width[i]);
            assert(n || !*rest);
            const char *space = rest[n] ? memrchr(rest + 1, ' ', n) : NULL;
            if (space) n = (size_t)(space - rest);
            done[i] += n + (space != NULL);
            continues |= cell[done[i]] != '\0';
            rest[n] = '\0';
            size_t pad = b->width[i] - utf8_columns(rest);
            bool is_left = !i || (b->column[i] < 64 && (t->left >> b->column[i] & 1));
            spaces += is_left ? 0 : pad;
            if (n) buffer_printf(out, "%*s%s", (int)spaces, "", rest);
            spaces = (n ? 0 : spaces) + (is_left ? pad : 0) + GAP;
        }
        buffer_puts(out, "\n");
    }
}

static struct buffer lay_out(const struct text_table *t, size_t usual_width)
{
    struct buffer out = {.failed = t->cells.failed};
    size_t width = t->width ? t->width : usual_width;
    if (width < MIN_WIDTH) width = MIN_WIDTH;
    size_t first = 1;
    do {
        const struct column_block b = block_from(t, first, width);
        if (first > 1) buffer_puts(&out, "\n");
        for (const char *row = t->cells.text; row; row = next_row(row)) add_row(t, &b, row, &out);
        first += b.n - 1;
    } while (widest_cell(t, first));
    return out;
}

void text_table_print(const struct text_table *t, FILE *out)
{
    struct buffer lines = lay_out(t, out == stdout ? terminal_text_columns(STDOUT_FILENO) : TERMINAL_TEXT_COLUMNS);
    if (lines.failed)
        fprintf(out, "%s\n", NO_MEMORY);
    else if (lines.n)
        fputs(lines.text, out);
    buffer_close(&lines);
}

void text_table_log(const struct text_table *t, enum log_level level, const char *topic)
{
    struct buffer lines = lay_out(t, terminal_text_columns(STDERR_FILENO));
    if (lines.failed) log_line(level, topic, "%s", NO_MEMORY);
    for (char *rest = lines.text; !lines.failed && rest && *rest;) log_line(level, topic, "%s", strsep(&rest, "\n"));
    buffer_close(&lines);
}
