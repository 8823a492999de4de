/* Parses the lines after an offset with and without an open quote. */
#include "data/raw/format/raw_boundary.h"

#include "data/raw/io/source_guard.h"

enum {
    /* An offset is taken to lie outside any quoted cell if this many bytes after it parse as ordinary rows. */
    NEAR = 24 << 10,
    /* Those bytes may include one bad row for every this many good ones. */
    ROWS_PER_BAD = 8
};

enum status raw_boundary_open(const struct source_cfg *source, const char *path, struct source_lines **out,
                              struct error *err)
{
    TRY(source_lines_open(path, source->encoding, out, err));
    if (source->values && source->values->matches_spelling) source_file_keep_encoding(source_lines_file(*out));
    return ST_OK;
}

enum status raw_boundary_header(const struct source_cfg *source, const char *path, struct source_lines *lines,
                                struct raw_csv *csv, enum source_line *kind, struct text *record, struct error *err)
{
    for (size_t i = 0; i < source->skip_lines; i++) {
        TRY(source_lines_next(lines, kind, record, err));
        if (*kind == LINE_END || *kind == LINE_DAMAGED) return ST_OK;
    }
    *kind = LINE_OK;
    return csv ? raw_csv_begin(csv, path, lines, kind, record, err) : ST_OK;
}

/* A parser that only finds out where records end. */
struct probe {
    struct source_lines *lines;
    struct raw_csv *csv;        /* NULL for other formats */
    uint64_t n_bad, n_one_line; /* records parsed so far: the bad ones, and the good ones of a single line */
    bool ended;
};

struct search {
    const struct source_cfg *source;
    const char *path;
    uint64_t rows;              /* the offset at which the rows begin, after the header */
    struct probe first, second; /* parsers that take the offset as inside and as outside a quoted cell */
};

static enum status open_probe(const struct search *s, struct probe *p, struct error *err)
{
    const struct raw_wanted nothing = {.source = s->source, .plain = true};
    enum source_line kind;
    struct text record;
    bool can_seek;
    TRY(raw_boundary_open(s->source, s->path, &p->lines, err));
    TRY(source_lines_can_seek(p->lines, &can_seek, err));
    if (!can_seek) return source_guard_error(s->path, err);
    if (!source_names_values(s->source->format)) TRY(raw_csv_create(&nothing, &p->csv, err));
    return raw_boundary_header(s->source, s->path, p->lines, p->csv, &kind, &record, err);
}

static void close_probe(struct probe *p)
{
    raw_csv_destroy(p->csv);
    source_lines_close(p->lines);
}

static void start_probe(struct probe *p, uint64_t offset, size_t bytes)
{
    *p = (struct probe){.lines = p->lines, .csv = p->csv};
    raw_csv_set_number(p->csv, false, SIZE_MAX);
    source_lines_seek(p->lines, offset, offset + bytes);
}

static enum status read_record(struct probe *p, struct error *err)
{
    enum source_line kind;
    enum raw_parsed parsed = PARSED_BAD;
    struct raw_fault fault;
    struct text record;
    TRY(source_lines_next(p->lines, &kind, &record, err));
    p->ended = kind == LINE_END;
    if (p->ended) return ST_OK;
    if (kind == LINE_OK) TRY(raw_csv_parse(p->csv, p->lines, &record, &parsed, &fault, err));
    p->n_bad += parsed == PARSED_BAD;
    p->n_one_line += parsed == PARSED_ROW && source_lines_number(p->lines) == source_lines_count(p->lines);
    return ST_OK;
}

/* Advances whichever of two parsers is behind, until both are at the same line (*met) or the one behind reaches its
 * end. */
static enum status meet(struct probe *a, struct probe *b, bool *met, struct error *err)
{
    for (;;) {
        uint64_t at_a = source_lines_count(a->lines), at_b = source_lines_count(b->lines);
        struct probe *behind = at_a < at_b ? a : b;
        *met = at_a == at_b;
        if (*met || behind->ended) return ST_OK;
        TRY(read_record(behind, err));
    }
}

/* Reads to the end of the record, assuming that the offset lies inside a quoted cell. It gives up early if the
 * following lines parse as ordinary rows. */
static enum status close_quote(struct probe *p, uint64_t offset, enum raw_split_end *end, struct error *err)
{
    start_probe(p, offset, SOURCE_LINE_MAX);
    TRY(raw_csv_skip_quoted(p->csv, p->lines, NEAR, end, err));
    if (*end != SPLIT_OPEN) return ST_OK;
    start_probe(p, offset, NEAR);
    while (!p->ended) TRY(read_record(p, err));
    if (p->n_bad * ROWS_PER_BAD <= p->n_one_line) return ST_OK;
    start_probe(p, offset, SOURCE_LINE_MAX);
    return raw_csv_skip_quoted(p->csv, p->lines, SOURCE_LINE_MAX, end, err);
}

/* Moves *offset from the start of a line to the start of a record. */
static enum status leave_quotes(struct search *s, uint64_t *offset, struct error *err)
{
    struct probe *inside = &s->first, *outside = &s->second;
    enum raw_split_end end;
    bool met;
    TRY(close_quote(inside, *offset, &end, err));
    if (end == SPLIT_OPEN) return ST_OK;
    uint64_t after_quote = source_lines_offset(inside->lines);
    if (!outside->lines) TRY(open_probe(s, outside, err));
    start_probe(outside, *offset, SOURCE_LINE_MAX);
    while (!outside->ended && source_lines_count(outside->lines) < source_lines_count(inside->lines))
        TRY(read_record(outside, err));
    /* Assuming that the offset lies inside a quoted cell may give a cell that is malformed, and that swallows a
     * whole valid row. The assumption is then rejected, and the offset stays. The CSV parser too would not take such
     * a quote for the start of a cell. */
    if (end == SPLIT_BROKEN && outside->n_one_line) return ST_OK;
    inside->n_bad = end == SPLIT_BROKEN;
    TRY(meet(outside, inside, &met, err));
    if (met)
        *offset = source_lines_offset(outside->lines);
    else if (inside->n_bad < outside->n_bad)
        *offset = after_quote;
    return ST_OK;
}

/* Moves *offset to the start of a line whose line break before it is not escaped. */
static enum status find_line(const struct search *s, uint64_t *offset, struct error *err)
{
    struct source_lines *lines = s->first.lines;
    bool escapes = s->first.csv && s->source->backslash;
    enum source_line kind;
    struct text line;
    source_lines_seek(lines, *offset - 1, UINT64_MAX);
    TRY(source_lines_next(lines, &kind, &line, err));
    /* In a format where a backslash escapes a line break, skips lines up to the first that does not end with a
     * backslash. The rest of the line at the offset is always skipped: its line break may be escaped by a backslash
     * just before the offset, which is not read here. */
    for (bool skip = escapes; skip;) {
        TRY(source_lines_next(lines, &kind, &line, err));
        skip = kind == LINE_OK && line.n && line.s[line.n - 1] == '\\';
    }
    *offset = source_lines_offset(lines);
    return ST_OK;
}

static enum status find_record(struct search *s, uint64_t offset, uint64_t *out, struct error *err)
{
    *out = offset > s->rows ? offset : s->rows;
    if (offset <= s->rows) return ST_OK;
    TRY(find_line(s, out, err));
    if (!s->first.csv || s->source->quotes == QUOTES_NONE) return ST_OK;
    return leave_quotes(s, out, err);
}

static enum status hash_header(const struct search *s, struct raw_bounds *out, struct error *err)
{
    struct source_file *file = source_lines_file(s->first.lines);
    const uint64_t offsets[] = {out->begin, out->end};
    uint64_t n;
    source_file_seek(file, 0, s->rows);
    TRY(source_file_hash(file, s->rows, err));
    TRY(source_file_hashed(file, &out->header, &n, err));
    source_hash_add(&out->header, offsets, sizeof offsets);
    return ST_OK;
}

static enum status find(struct search *s, const struct raw_range *range, struct raw_bounds *out, struct error *err)
{
    TRY(open_probe(s, &s->first, err));
    s->rows = source_lines_offset(s->first.lines);
    out->header_lines = source_lines_count(s->first.lines);
    TRY(find_record(s, range->begin, &out->begin, err));
    TRY(find_record(s, range->end, &out->end, err));
    return hash_header(s, out, err);
}

enum status raw_boundary_find(const struct source_cfg *source, const char *path, const struct raw_range *range,
                              struct raw_bounds *out, struct error *err)
{
    struct search s = {.source = source, .path = path};
    enum status st = find(&s, range, out, err);
    close_probe(&s.first);
    close_probe(&s.second);
    return st;
}
