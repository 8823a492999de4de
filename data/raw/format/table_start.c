#include "data/raw/format/table_start.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"
#include "common/config/source_settings.h"
#include "data/feature/values/values.h"

enum { LINES = 32, N_USUAL = 4 };
static const char *const usual[N_USUAL] = {"\t", ";", ",", "|"};

const char *table_start_other_delimiter(struct text line, const char *configured)
{
    if (memmem(line.s, line.n, configured, strlen(configured))) return NULL;
    for (size_t i = 0; i < N_USUAL; i++)
        if (memchr(line.s, *usual[i], line.n)) return usual[i];
    return NULL;
}

struct search {
    const struct named_columns *named;
    struct raw_split split; /* splits a line into cells, without overwriting those of the caller's splitter */
    struct text line[LINES];
    size_t n;
};

/* How a line splits into cells with one delimiter. */
struct shape {
    size_t cells; /* the line's cells; 0 if its quotes are broken */
    size_t filled, numbers, of_patterns;
    size_t names, exact_names; /* cells that name configured columns: in any capitals, and exactly */
    bool begins_with_number, has_open_quote;
};

static enum status shape_of(struct search *s, struct text line, const char *delimiter, bool in_any_case,
                            struct shape *out, struct error *err)
{
    struct raw_split *split = &s->split;
    split->delimiter = delimiter;
    split->n_delimiter = strlen(delimiter);
    enum raw_split_end end = raw_split(split, line);
    if (end == SPLIT_DONE && split->n > split->capacity) {
        TRY(ARRAY_NEED(split->cells, split->capacity, split->n, "csv cells", err));
        end = raw_split(split, line);
    }
    *out = (struct shape){.cells = end == SPLIT_DONE ? split->n : 0, .has_open_quote = end == SPLIT_OPEN};
    for (size_t i = 0; i < out->cells; i++) {
        const struct raw_cell *cell = &split->cells[i];
        const struct text t = raw_text_trim((struct text){line.s + cell->begin, cell->end - cell->begin});
        struct value number;
        const bool is_number = t.n && text_number(t, &number);
        out->filled += t.n > 0;
        out->numbers += is_number;
        out->begins_with_number |= !i && is_number;
        out->of_patterns += named_columns_has_pattern(s->named, t);
        out->exact_names += named_columns_has(s->named, t);
        out->names += in_any_case && !is_number && named_columns_has_in_any_case(s->named, t);
    }
    return ST_OK;
}

/* Whether a line above a possible header is a title, which may be skipped. Only lines that cannot be data rows
 * count, because a header below rows belongs to a second file that was appended. A title may have as many cells as
 * the header, since a spreadsheet pads it with empty ones. */
static bool is_title(struct text line, bool is_first, const struct shape *shape, const struct shape *header)
{
    if (shape->cells != header->cells || !line.n || *line.s == '#') return true;
    if (line.n >= 4 && !memcmp(line.s, "sep=", 4)) return true;
    if (2 * shape->filled <= shape->cells) return !shape->begins_with_number;
    return is_first && !shape->numbers && (header->names > 1 || !shape->of_patterns);
}

struct start {
    const char *delimiter;
    size_t line;
    size_t evidence; /* 0: no header was found; else 1 + how many configured columns the line names */
    bool is_in_doubt;
};

static enum status has_titles_above(struct search *s, const char *delimiter, size_t line, const struct shape *header,
                                    bool *out, struct error *err)
{
    struct shape above;
    *out = true;
    for (size_t i = 0; *out && i < line; i++) {
        TRY(shape_of(s, s->line[i], delimiter, false, &above, err));
        *out = is_title(s->line[i], i == 0, &above, header);
    }
    return ST_OK;
}

static void propose(struct start *best, struct start start, size_t cells)
{
    if (start.evidence > best->evidence)
        *best = start;
    else if (start.evidence == best->evidence && start.line == best->line && cells > 1)
        best->is_in_doubt = true;
}

/* Looks for a header line with this delimiter, and updates *best. A header is recognised by the configured column
 * names. A configuration may have only name patterns, so as a last resort the first line counts if the second has as
 * many cells. */
static enum status try_delimiter(struct search *s, const char *delimiter, struct start *best, struct error *err)
{
    const size_t n = s->named->source->skip_lines ? 1 : s->n;
    struct shape shape, second = {0};
    bool is_header;
    if (s->n > 1) TRY(shape_of(s, s->line[1], delimiter, false, &second, err));
    for (size_t i = 0; i < n; i++) {
        TRY(shape_of(s, s->line[i], delimiter, true, &shape, err));
        if (!shape.names && (i || shape.cells < 2 || shape.cells != second.cells)) continue;
        TRY(has_titles_above(s, delimiter, i, &shape, &is_header, err));
        if (is_header) propose(best, (struct start){delimiter, i, 1 + shape.names, false}, shape.cells);
        if (is_header && shape.names > 1) break;
    }
    return ST_OK;
}

/* Copies the file's first lines to s->line, and leaves the reader's position as it was. */
static enum status look_ahead(struct search *s, struct source_lines *lines, struct text *record, struct error *err)
{
    const size_t first = record->n;
    enum source_line kind = LINE_OK;
    for (size_t i = 1; i < LINES && kind == LINE_OK; i++) TRY(source_lines_extend(lines, &kind, record, err));
    for (struct text rest = *record; rest.s && s->n < LINES; s->n++) {
        const char *end = memchr(rest.s, '\n', rest.n);
        struct text line = {rest.s, end ? (size_t)(end - rest.s) : rest.n};
        rest = end ? (struct text){end + 1, rest.n - line.n - 1} : (struct text){NULL, 0};
        if (line.n && line.s[line.n - 1] == '\r') line.n--;
        s->line[s->n] = line;
    }
    source_lines_cut_back(lines);
    record->n = first;
    return ST_OK;
}

static enum status search(struct search *s, const char *configured, struct source_lines *lines, struct text *record,
                          struct start *best, struct error *err)
{
    struct shape first;
    TRY(ARRAY_NEED(s->split.cells, s->split.capacity, 1, "csv cells", err));
    TRY(shape_of(s, *record, configured, false, &first, err));
    if (first.exact_names || first.of_patterns > 1 || first.has_open_quote) return ST_OK;
    *best = (struct start){configured, 0, first.cells > 1, false};
    TRY(look_ahead(s, lines, record, err));
    TRY(try_delimiter(s, configured, best, err));
    if (!source_delimiter_is_open(s->named->source)) return ST_OK;
    for (size_t i = 0; i < N_USUAL; i++)
        if (strcmp(usual[i], configured) != 0) TRY(try_delimiter(s, usual[i], best, err));
    return ST_OK;
}

enum status table_start_find(const struct named_columns *named, struct source_lines *lines, struct raw_split *split,
                             struct text *record, struct error *err)
{
    if (!named->settings) return ST_OK;
    struct search s = {.named = named,
                       .split = {.trim = split->trim, .plain = split->plain, .backslash = split->backslash}};
    struct start best = {0};
    enum source_line kind;
    enum status st = search(&s, split->delimiter, lines, record, &best, err);
    mem_free(s.split.cells);
    if (st != ST_OK || !best.evidence || best.is_in_doubt) return st;
    split->delimiter = best.delimiter;
    split->n_delimiter = strlen(best.delimiter);
    for (size_t i = 0; i < best.line; i++) TRY(source_lines_next(lines, &kind, record, err));
    return ST_OK;
}
