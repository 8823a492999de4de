/* Records of csv and tsv: header, quoted cells over several lines, field counts. */
#include <stdio.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/base/containers/array.h"
#include "common/base/containers/buffer.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/read_warnings.h"
#include "common/base/text/nearest.h"
#include "common/base/text/raw_text.h"
#include "data/feature/task_columns.h"
#include "data/feature/values/values.h"
#include "data/raw/raw_reader.h"
#include "data/raw/format/plain_row.h"
#include "data/raw/format/raw_split.h"
#include "data/raw/format/table_start.h"
#include "data/raw/io/source_foreign.h"

enum { FIRST_CELLS = 64, HEADER_LINES = 256 };

struct raw_csv {
    struct arena arena; /* owns the arrays */
    struct raw_wanted want;
    struct named_columns named; /* empty unless the header names the columns */
    struct raw_split split; /* cells [n_fields + 1] while rows are read */
    struct text header;     /* line of the file just begun; empty without */
    struct buffer header_copy; /* outlives that line, to recognize it among the rows */
    const char *path;
    bool by_header;         /* its names say where columns are */
    size_t n_fields;        /* cells of a good row */
    size_t number;          /* a column that held a number on the first good row; SIZE_MAX: none */
    bool has_row;
    uint32_t *place;        /* [n] wanted column -> cell, or SET_NONE */
    bool lacks_columns;     /* some place is SET_NONE */
    const struct list_cfg **missing; /* [n] */
    struct values_screen screen;     /* for the source's list */
    struct text *texts;              /* [n] */
    struct raw_field *fields;        /* [n] */
    struct plain_row plain;
    size_t max_starts; /* of plain */
    bool is_plain;     /* the row just parsed */
};

static const char *delimiter_of(const struct source_cfg *s)
{
    if (s->delimiter && s->delimiter[0]) return s->delimiter;
    return s->format == SOURCE_TSV ? "\t" : ",";
}

enum status raw_csv_create(const struct raw_wanted *want, struct raw_csv **out,
                           struct error *err)
{
    size_t n = want->n;
    struct raw_csv *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "csv reader", sizeof *c);
    c->want = *want;
    c->split.delimiter = delimiter_of(want->source);
    c->split.n_delimiter = strlen(c->split.delimiter);
    c->split.trim = want->source->trim;
    c->split.plain = want->source->quotes == QUOTES_NONE;
    c->split.backslash = want->source->backslash;
    values_screen_init(&c->screen, want->source->values, &want->source->missing);
    ARENA_ARRAY(&c->arena, c->place, n);
    ARENA_ARRAY(&c->arena, c->missing, n);
    ARENA_ARRAY(&c->arena, c->texts, n);
    ARENA_ARRAY(&c->arena, c->fields, n);
    enum status st = arena_status(&c->arena, "csv columns", err);
    if (st == ST_OK && !want->source->columns.n) st = named_columns_open(&c->named, want->source, err);
    if (st != ST_OK) {
        raw_csv_destroy(c);
        return st;
    }
    for (size_t i = 0; i < n; i++) {
        c->fields[i].v = &c->texts[i];
        c->missing[i] =
            want->missing && want->missing[i] ? want->missing[i] : &want->source->missing;
    }
    c->want.plain &= c->split.n_delimiter == 1 && !c->split.trim && !c->split.backslash;
    c->plain = (struct plain_row){.cell = c->place,
                                  .missing = c->missing,
                                  .want = &c->want,
                                  .texts = c->texts,
                                  .fields = c->fields,
                                  .screen = &c->screen};
    if (c->want.plain) plain_row_init(&c->plain);
    *out = c;
    return ST_OK;
}

void raw_csv_destroy(struct raw_csv *c)
{
    if (!c) return;
    mem_free(c->split.cells);
    mem_free(c->plain.starts);
    buffer_close(&c->header_copy);
    named_columns_close(&c->named);
    arena_close(&c->arena);
    mem_free(c);
}

static enum status reserve_cells(struct raw_csv *c, size_t n, struct error *err)
{
    return ARRAY_NEED(c->split.cells, c->split.capacity, n, "csv cells", err);
}

/* Cells of the header line, however many there are. */
static enum status split_header(struct raw_csv *c, const char *path, uint64_t line,
                                struct error *err)
{
    TRY(reserve_cells(c, FIRST_CELLS, err));
    enum raw_split_end end = raw_split(&c->split, c->header);
    if (end == SPLIT_DONE && c->split.n > c->split.capacity) {
        TRY(reserve_cells(c, c->split.n, err));
        end = raw_split(&c->split, c->header);
    }
    if (end == SPLIT_DONE) return ST_OK;
    error_set(err, ST_DATA, "%s:%llu:%zu: malformed quotes in the header line", path,
              (unsigned long long)line, c->split.at + 1);
    if (*c->header.s != '{') return ST_DATA;
    return error_hint(
        err, ST_DATA,
        "the file looks like JSON Lines: set format: jsonl next to `files`");
}

/* Blank lines and a spreadsheet's empty rows may stand above the header line. */
static bool names_nothing(const struct raw_csv *c, struct text line)
{
    return !line.n || (memchr(line.s, c->split.delimiter[0], line.n) &&
                       raw_split_is_empty_row(line, c->split.delimiter));
}

/* Cells of the header line, 0 when its quotes are broken. */
static size_t count_header(struct raw_csv *c)
{
    return raw_split(&c->split, c->header) == SPLIT_DONE ? c->split.n : 0;
}

static struct text header_name(struct raw_csv *c, size_t i)
{
    struct text t = raw_split_text(&c->split, &c->split.cells[i], (char *)c->header.s);
    return values_normalized(c->want.source->values) ? values_trim(t) : t;
}

/* Whether `columns` names column i after its place, as a draft does for the index of a data frame. */
static bool is_listed_by_place(const struct raw_csv *c, size_t i)
{
    const struct list_cfg *listed = &c->want.source->columns;
    char name[32];
    snprintf(name, sizeof name, "col%zu", i + 1);
    return i < listed->n && !strcmp(listed->v[i], name);
}

static struct text name_of(struct raw_csv *c, size_t i)
{
    if (c->by_header) {
        const struct text name = header_name(c, i);
        if (name.n || !is_listed_by_place(c, i)) return name;
    }
    return raw_text_of(c->want.source->columns.v[i]);
}

static enum status respell_header(struct raw_csv *c, struct error *err)
{
    const struct list_cfg wanted = {.v = (const char **)c->want.names, .n = c->want.n};
    struct text *names = mem_array(c->split.n + 1, sizeof *names);
    if (!names) return mem_error(err, "header", c->split.n);
    for (size_t i = 0; i < c->split.n; i++) names[i] = header_name(c, i);
    const enum status st = named_columns_respell(&c->named, c->path, &wanted, names, c->split.n, err);
    mem_free(names);
    return st;
}

/* Is each name of the header one of `columns`, too? Then the file has its own order. A name
 * that is empty there says nothing, as that of the index that pandas writes. */
static bool header_has_order(struct raw_csv *c)
{
    const struct list_cfg *listed = &c->want.source->columns;
    bool moved = false;
    if (c->split.n != listed->n) return false;
    for (size_t i = 0; i < listed->n; i++) {
        struct text name = header_name(c, i);
        if (raw_text_equal(raw_text_of(listed->v[i]), name)) continue;
        size_t k = 0;
        while (k < listed->n && !raw_text_equal(raw_text_of(listed->v[k]), name)) k++;
        if (name.n && k == listed->n) return false;
        /* A name met twice is listed under another one: the places count. */
        if (name.n && k != i && raw_text_equal(header_name(c, k), name)) return false;
        moved |= name.n && k != i;
    }
    return moved;
}

/* `columns` may rename a header, but hardly means to give one column the name of another.
 * The header has no cells for the first n_unnamed columns. */
static void warn_of_moved_name(struct raw_csv *c, size_t n_unnamed)
{
    const struct list_cfg *listed = &c->want.source->columns;
    enum { MOST_SEARCHED = 64 };
    for (size_t k = n_unnamed, n_searched = 0; k < listed->n; k++) {
        const struct text name = raw_text_of(listed->v[k]);
        if (!name.n || raw_text_equal(name, header_name(c, k - n_unnamed))) continue;
        /* The limit keeps a renamed header of many thousand columns from costing their square. */
        if (n_searched++ == MOST_SEARCHED) return;
        for (size_t i = 0; i < c->split.n; i++) {
            if (!raw_text_equal(name, header_name(c, i))) continue;
            read_warn((struct read_warning){.path = c->path, .subject = listed->v[k]},
                      WARNED_PATH ": `columns` reads '%s' from column %zu, but the header has it in column %zu; "
                      "%swrite the file in the listed order",
                      listed->v[k], k + 1, n_unnamed + i + 1,
                      n_unnamed ? "" : "remove `columns` to find columns by name, or ");
            return;
        }
    }
}

enum status raw_csv_names(struct raw_csv *c, struct raw_names *out, struct error *err)
{
    size_t place;
    for (size_t i = 0; i < c->n_fields; i++) {
        struct text name = name_of(c, i);
        /* Nobody can ask for the others. */
        if (name.n && raw_text_is_utf8(name)) TRY(raw_names_add(out, name, &place, err));
    }
    return ST_OK;
}

bool raw_csv_header_fault(const struct raw_csv *c, struct raw_fault *fault)
{
    if (c->want.source->columns.n) return false;
    for (size_t i = 0; i < c->n_fields; i++) {
        const struct raw_cell *cell = &c->split.cells[i];
        struct text name = {c->header.s + cell->begin, cell->end - cell->begin};
        if (raw_text_is_utf8(name)) continue;
        snprintf(fault->why, sizeof fault->why, "invalid UTF-8 in a column's name");
        fault->offset = cell->begin;
        fault->excerpt = name;
        return true;
    }
    return false;
}

/* A file has many readers and a log has many files, so each task gets one line. A followed job
 * runs for long, and gets one for each file. */
static void warn_of_absent_column(const struct settings *s, const struct task_cfg *task,
                                  const char *path, const char *name)
{
    char subject[PATH_MAX];
    snprintf(subject, sizeof subject, "%s %s", task->name, s->follow.enabled ? path : "");
    read_warn((struct read_warning){.subject = subject, .path = path},
              WARNED_PATH " has no column '%s', which task %s reads: its values are missing in all rows without it",
              name, task->name);
}

static void warn_of_absent_feature(const char *path, const char *name)
{
    read_warn((struct read_warning){.subject = name, .path = path},
              WARNED_PATH " has no column '%s', which a feature reads: its values are missing in all rows without it",
              name);
}

/* Accepts that the file lacks a feature's column, or a task's if the rows can have the label of some task. */
static enum status no_column(struct raw_csv *c, const char *path, const char *name,
                             const struct list_cfg *absent, struct error *err)
{
    const struct settings *s = c->want.source->settings;
    if (task_columns_is_retired(c->want.source, name)) return ST_OK;
    const struct task_cfg *task = s ? task_columns_reader(s, name) : NULL;
    struct raw_names known = {0};
    enum status st = raw_csv_names(c, &known, err);
    for (size_t j = 0, place; task && st == ST_OK && j < s->data.n_joins; j++) {
        const char *flag = s->data.joins[j].events.flag;
        if (flag) st = raw_names_add(&known, raw_text_of(flag), &place, err);
    }
    if (st == ST_OK && task && task_columns_have_a_label(s, known.v, known.n)) {
        if (!task_columns_may_come_later(s, name, absent)) warn_of_absent_column(s, task, path, name);
    } else if (st == ST_OK && s && task_columns_only_features_read(s, name)) {
        warn_of_absent_feature(path, name);
    } else if (st == ST_OK) {
        st = error_set(err, ST_DATA, "%s: has no column '%s'", path, name);
        const char *near = nearest_word(name, known.v, known.n);
        const char *other = table_start_other_delimiter(c->header, c->split.delimiter);
        if (other && c->n_fields == 1)
            error_hint(err, st, "the file seems to be separated by '%s', which is not the configured delimiter",
                       *other == '\t' ? "\\t" : other);
        else if (near)
            error_hint(err, st, "did you mean '%s'?", near);
        else
            error_hint(err, st, "add the column, which may be empty, or leave the file out");
    }
    raw_names_close(&known);
    return st;
}

/* Numbers the distinct names of the file's cells. cell[i] is the cell with the i-th name, or
 * SET_NONE if several have it. */
static bool index_cells(struct raw_csv *c, struct text_set *names, uint32_t *cell)
{
    for (size_t k = 0; k < c->n_fields; k++) {
        size_t before = names->n;
        uint32_t i = text_set_add(names, name_of(c, k));
        if (i == SET_NONE) return false;
        cell[i] = i == before ? (uint32_t)k : SET_NONE;
    }
    return true;
}

/* Finds the cells of the wanted columns in this file. */
static enum status find_columns(struct raw_csv *c, const char *path, struct error *err)
{
    struct text_set names = {0};
    uint32_t *cell = mem_array(c->n_fields + 1, sizeof *cell);
    enum status st = ST_OK;
    struct list_cfg absent = {.v = mem_array(c->want.n + 1, sizeof *absent.v)};
    if (!cell || !absent.v || !index_cells(c, &names, cell)) st = mem_error(err, "header", c->n_fields);
    for (size_t i = 0; st == ST_OK && i < c->want.n; i++)
        if (text_set_find(&names, raw_text_of(c->want.names[i])) == SET_NONE) absent.v[absent.n++] = c->want.names[i];
    c->lacks_columns = absent.n > 0;
    for (size_t i = 0; st == ST_OK && i < c->want.n; i++) {
        const char *name = c->want.names[i];
        uint32_t found = text_set_find(&names, raw_text_of(name));
        c->place[i] = SET_NONE;
        c->fields[i].v = found == SET_NONE ? NULL : &c->texts[i];
        if (found == SET_NONE)
            st = no_column(c, path, name, &absent, err);
        else if (cell[found] == SET_NONE)
            st = error_set(err, ST_DATA, "%s: has two columns named '%s'", path, name);
        else
            c->place[i] = cell[found];
    }
    text_set_close(&names);
    mem_free(absent.v);
    mem_free(cell);
    return st;
}

static enum status binary_header(const char *path, uint64_t line, size_t column, struct error *err)
{
    error_set(
        err, ST_DATA,
        "%s:%llu:%zu: the header line contains a zero byte, so this is not a text file",
        path, (unsigned long long)line, column);
    return error_hint(err, ST_DATA, "%s", SOURCE_FOREIGN_BINARY_HINT);
}

/* A quoted name may contain line breaks, as spreadsheets write them. If the lines do not
 * make a header, the quote is a stray one and only the first line counts. */
static enum status extend_header(struct raw_csv *c, struct source_lines *lines,
                                 struct text *record, struct error *err)
{
    size_t first = record->n, listed = c->want.source->columns.n;
    enum source_line kind = LINE_OK;
    TRY(reserve_cells(c, FIRST_CELLS, err));
    enum raw_split_end end = raw_split(&c->split, *record);
    if (end != SPLIT_OPEN) return ST_OK;
    for (size_t n = 1; n < HEADER_LINES && end == SPLIT_OPEN && kind == LINE_OK; n++) {
        TRY(source_lines_extend(lines, &kind, record, err));
        if (kind == LINE_OK) end = raw_split_more(&c->split, *record);
    }
    bool fits = end == SPLIT_DONE && (!listed || c->split.n == listed);
    if (fits && !memchr(record->s, '\0', record->n)) return ST_OK;
    source_lines_cut_back(lines);
    record->n = first;
    return ST_OK;
}

/* A list that names an index does not fit a file whose header and first row agree on another
 * number of cells. Such a file is read by its header. */
static enum status check_listed_width(struct raw_csv *c, struct source_lines *lines,
                                      struct text *record, struct error *err)
{
    const struct source_cfg *source = c->want.source;
    if (!is_listed_by_place(c, 0) || source->short_rows || memchr(record->s, '\n', record->n))
        return ST_OK;
    const size_t n_names = count_header(c), n_bytes = record->n;
    if (!n_names || n_names == source->columns.n) return ST_OK;
    enum source_line kind;
    TRY(source_lines_extend(lines, &kind, record, err));
    const char *end = memchr(record->s, '\n', record->n);
    if (end) {
        const struct text row = {end + 1, (size_t)(record->s + record->n - end - 1)};
        c->by_header = raw_split(&c->split, row) == SPLIT_DONE && c->split.n == n_names;
    }
    source_lines_cut_back(lines);
    record->n = n_bytes;
    c->header = *record;
    /* R's write.table() writes no cell above the names of the rows. */
    if (c->by_header || n_names + 1 != source->columns.n) return ST_OK;
    TRY(split_header(c, c->path, source_lines_number(lines), err));
    if (header_name(c, 0).n) warn_of_moved_name(c, 1);
    return ST_OK;
}

enum status raw_csv_begin(struct raw_csv *c, const char *path, struct source_lines *lines,
                          enum source_line *kind, struct text *record, struct error *err)
{
    const struct source_cfg *source = c->want.source;
    *kind = LINE_OK;
    c->header = (struct text){"", 0};
    c->path = path;
    c->split.delimiter = delimiter_of(source);
    c->split.n_delimiter = strlen(c->split.delimiter);
    buffer_clear(&c->header_copy);
    if (!source->header && !source->columns.n)
        return error_hint(
            err,
            error_set(err, ST_USAGE,
                      "%s: the column names are unknown: `header` is false and `columns` "
                      "is not set",
                      path),
            "list the columns' names under `columns:`, or set `header: true`");
    if (source->header) {
        do TRY(source_lines_next(lines, kind, record, err));
        while (*kind == LINE_OK && names_nothing(c, *record));
        if (*kind == LINE_TOO_LONG)
            return error_set(err, ST_DATA,
                             "%s:%llu: the header line is longer than 1 MiB", path,
                             (unsigned long long)source_lines_number(lines));
        if (*kind != LINE_OK) return ST_OK;
        const char *zero = memchr(record->s, '\0', record->n);
        if (zero)
            return binary_header(path, source_lines_number(lines), (size_t)(zero - record->s) + 1,
                                 err);
        TRY(table_start_find(&c->named, lines, &c->split, record, err));
        TRY(extend_header(c, lines, record, err));
        c->header = *record;
        buffer_add(&c->header_copy, record->s, record->n);
        if (c->header_copy.failed) return mem_error(err, "header", record->n);
    }
    c->by_header = !source->columns.n;
    if (source->header) TRY(check_listed_width(c, lines, record, err));
    if (source->header && (c->by_header || source->columns.n == count_header(c))) {
        TRY(split_header(c, path, source_lines_number(lines), err));
        if (c->named.settings) TRY(respell_header(c, err));
        c->by_header |= header_has_order(c);
        if (!c->by_header) warn_of_moved_name(c, 0);
    }
    c->n_fields = c->by_header ? c->split.n : source->columns.n;
    TRY(find_columns(c, path, err));
    TRY(ARRAY_NEED(c->plain.starts, c->max_starts, c->n_fields + PLAIN_ROW_SPARE, "csv cells", err));
    return reserve_cells(c, c->n_fields + 1, err);
}

/* ---- quotes that are letters ---- */

static void look_at_row(struct raw_csv *c, struct text record)
{
    struct value v;
    c->has_row = true;
    c->number = SIZE_MAX;
    for (size_t i = 0; i < c->n_fields; i++) {
        const struct raw_cell *cell = &c->split.cells[i];
        if (text_number((struct text){record.s + cell->begin, cell->end - cell->begin}, &v)) c->number = i;
    }
}

/* Is the line a row when its quotes are letters? Commas stand in texts, too: a number must be
 * where other rows have one. Tabs do not. */
static bool is_plain_row(struct raw_csv *c, struct text line)
{
    struct value v;
    if (line.n && line.s[line.n - 1] == '\r') line.n--;
    if (raw_split(&c->split, line) != SPLIT_DONE || c->split.n != c->n_fields) return false;
    if (c->number == SIZE_MAX) return c->split.delimiter[0] == '\t';
    const struct raw_cell *cell = &c->split.cells[c->number];
    struct text t = {line.s + cell->begin, cell->end - cell->begin};
    return t.n == 0 || text_number(t, &v);
}

/* May the quotes of this record be letters? A blank behind a closing quote, and in csv any text
 * there, is rather a slip of the pen: such a row is refused. */
static bool may_be_letters(const struct raw_csv *c, struct text record, enum raw_split_end end)
{
    if (c->split.plain || c->split.backslash || c->n_fields < 2) return false;
    if (end == SPLIT_DONE) return memchr(record.s, '\n', record.n) != NULL;
    if (c->split.delimiter[0] != '\t') return false;
    size_t at = end == SPLIT_BROKEN ? c->split.at : 0;
    while (end == SPLIT_BROKEN && at < record.n && record.s[at] == ' ') at++;
    return end != SPLIT_BROKEN || (at < record.n && record.s[at] != '\t');
}

/* Each line that a quote took in is a row without it, or a line has text behind a quote: quotes
 * are letters. The record is then its first line, split as such. */
static bool take_plain(struct raw_csv *c, struct source_lines *lines, struct text *record, bool closed)
{
    if (!c->has_row) c->number = SIZE_MAX;
    struct text rest = *record, first = {NULL, 0};
    bool fits = true;
    c->split.plain = true;
    while (fits && rest.s) {
        const char *end = memchr(rest.s, '\n', rest.n);
        struct text line = {rest.s, end ? (size_t)(end - rest.s) : rest.n};
        fits = is_plain_row(c, line);
        if (!first.s) first = line;
        if (!closed) break;
        rest = end ? (struct text){end + 1, rest.n - line.n - 1} : (struct text){NULL, 0};
    }
    if (fits) {
        if (first.n < record->n) source_lines_cut_back(lines);
        if (first.n && first.n < record->n && first.s[first.n - 1] == '\r') first.n--;
        *record = first;
        raw_split(&c->split, first);
    }
    c->split.plain = false;
    return fits;
}

/* The record is bad. When one of its further lines is a whole row by itself,
 * the quote of the first line was never meant to reach that far: only the first
 * line is bad, and reading goes on behind it. False when none is. */
static bool give_up_quote(struct raw_csv *c, struct source_lines *lines,
                          struct text record)
{
    const char *at = memchr(record.s, '\n', record.n);
    while (at) {
        struct text line = {at + 1, record.n - (size_t)(at + 1 - record.s)};
        at = memchr(line.s, '\n', line.n);
        if (at) line.n = (size_t)(at - line.s);
        if (line.n && line.s[line.n - 1] == '\r') line.n--;
        if (raw_split(&c->split, line) == SPLIT_DONE && c->split.n == c->n_fields) {
            source_lines_cut_back(lines);
            return true;
        }
    }
    return false;
}

/* Split, taking in further lines while a quote is open. */
static enum status split_record(struct raw_csv *c, struct source_lines *lines,
                                struct text *record, enum raw_split_end *end,
                                struct error *err)
{
    *end = raw_split(&c->split, *record);
    while (*end == SPLIT_OPEN) {
        size_t before = record->n;
        enum source_line kind;
        TRY(source_lines_extend(lines, &kind, record, err));
        if (kind != LINE_OK) break;
        if (memchr(record->s + before, '\0', record->n - before)) break;
        *end = raw_split_more(&c->split, *record);
    }
    return ST_OK;
}

static void describe(const struct raw_csv *c, enum raw_split_end end, struct text record,
                     struct raw_fault *fault)
{
    fault->excerpt = record;
    if (end == SPLIT_OPEN) {
        snprintf(fault->why, sizeof fault->why, "the opening quote is never closed");
        fault->offset = c->split.open.begin - 1;
    } else if (end == SPLIT_BROKEN) {
        snprintf(fault->why, sizeof fault->why,
                 "unexpected text after the closing quote");
        fault->offset = c->split.at;
    } else {
        size_t n = c->split.n;
        int at = snprintf(fault->why, sizeof fault->why, "found %zu columns, expected %zu", n,
                          c->n_fields);
        /* Without a header, only the rows can show that the delimiter is wrong. */
        const char *other = c->by_header ? NULL : table_start_other_delimiter(record, c->split.delimiter);
        if (other)
            snprintf(fault->why + at, sizeof fault->why - (size_t)at, "; if '%s' separates them, set `delimiter`",
                     *other == '\t' ? "\\t" : other);
        fault->offset = n > c->n_fields ? c->split.cells[c->n_fields].begin : record.n;
    }
    if (c->split.backslash || c->split.plain || !memmem(record.s, record.n, "\\\"", 2)) return;
    const size_t at = strlen(fault->why);
    snprintf(fault->why + at, sizeof fault->why - at, "; if \\\" is a quote, set data.backslash: true");
}

static bool is_spaces(struct text t)
{
    size_t i = 0;
    while (i < t.n && t.s[i] == ' ') i++;
    return i == t.n;
}

/* `short_rows`: cells that were cut off at the end of a record of n bytes are empty. */
static void fill_up(struct raw_csv *c, size_t n)
{
    const struct raw_cell empty = {.begin = (uint32_t)n, .end = (uint32_t)n};
    while (c->split.n < c->n_fields) c->split.cells[c->split.n++] = empty;
}

/* The text of a cell that may need unescaping, trimming or composing. */
static struct text cell_text(struct raw_csv *c, struct raw_cell *cell, char *record, bool compose)
{
    struct text t = raw_split_text(&c->split, cell, record);
    if (!compose || !values_may_compose(t)) return t;
    /* In the record, where another wanted column may look for it. */
    cell->end = cell->begin + (uint32_t)values_compose(record + cell->begin, cell->end - cell->begin);
    return raw_split_text(&c->split, cell, record);
}

static void set_fields(struct raw_csv *c, struct text record)
{
    const struct values_screen *screen = &c->screen;
    bool compose = values_normalized(screen->cfg) && !raw_text_is_ascii(record);
    bool verbatim = !compose && !c->split.trim;
    for (size_t i = 0, n = c->want.n; i < n; i++) {
        if (UNLIKELY(c->place[i] == SET_NONE)) {
            c->fields[i].n = 0;
            continue;
        }
        struct raw_cell *cell = &c->split.cells[c->place[i]];
        struct text *t = &c->texts[i];
        if (LIKELY(verbatim && !cell->doubled))
            *t = (struct text){record.s + cell->begin, cell->end - cell->begin};
        else
            *t = cell_text(c, cell, (char *)record.s, compose);
        c->fields[i].n = LIKELY(c->missing[i] == screen->missing)
                             ? raw_wanted_screen(&c->want, i, screen, t)
                             : raw_wanted_present(&c->want, i, t);
    }
}

/* Concatenated files repeat their header line, possibly after a byte order mark. With one
 * column, the line could as well be a value. */
static bool repeats_header(const struct raw_csv *c, struct text record)
{
    static const char mark[] = "\xef\xbb\xbf";
    size_t n = c->header_copy.n, extra = record.n - n;
    if (LIKELY(extra != 0 && extra != sizeof mark - 1) || !n || c->n_fields < 2) return false;
    return !memcmp(record.s + extra, c->header_copy.text, n) && !memcmp(record.s, mark, extra);
}

/* Without data.typed_values the line stays a row, because checkpoints resume by row number. */
static bool refuse_header(const struct raw_csv *c, struct text record, struct raw_fault *fault)
{
    const struct values_cfg *values = c->want.source->values;
    if (values_normalized(values) && values->typed) {
        *fault = (struct raw_fault){
            .why = "the line repeats the header", .offset = SIZE_MAX, .excerpt = record};
        return true;
    }
    read_warn((struct read_warning){.path = c->path},
              WARNED_PATH ": a line repeats the header and is read like any other row; remove it, or "
              "set data.values: normalized and data.typed_values: true to make it a bad row");
    return false;
}

static bool split_as_plain(struct raw_csv *c, struct source_lines *lines, struct text record)
{
    if (c->lacks_columns) return false;
    return c->want.plain && c->has_row && source_lines_is_plain(lines) && !repeats_header(c, record) &&
           plain_row_split(&c->plain, record, c->split.delimiter[0], c->n_fields);
}

enum status raw_csv_parse(struct raw_csv *c, struct source_lines *lines,
                          struct text *record, enum raw_parsed *parsed,
                          struct raw_fault *fault, struct error *err)
{
    bool skipped = c->want.source->skip_empty_rows && raw_split_is_empty_row(*record, c->split.delimiter);
    if (c->n_fields > 1 && (skipped || record->n == 0 || is_spaces(*record))) {
        *parsed = PARSED_BLANK;
        return ST_OK;
    }
    c->is_plain = split_as_plain(c, lines, *record);
    if (c->is_plain) {
        *parsed = PARSED_ROW;
        return ST_OK;
    }
    enum raw_split_end end;
    TRY(split_record(c, lines, record, &end, err));
    if (UNLIKELY(may_be_letters(c, *record, end)))
        end = take_plain(c, lines, record, end == SPLIT_DONE) ? SPLIT_DONE : raw_split(&c->split, *record);
    if (end == SPLIT_DONE && c->want.source->short_rows) fill_up(c, record->n);
    if (repeats_header(c, *record) && refuse_header(c, *record, fault)) {
        *parsed = PARSED_BAD;
        return ST_OK;
    }
    if (!c->has_row && end == SPLIT_DONE && c->split.n == c->n_fields) look_at_row(c, *record);
    if (end != SPLIT_DONE || c->split.n != c->n_fields) {
        *parsed = PARSED_BAD;
        describe(c, end, *record, fault);
        /* What the damage behind it took away is reported as that, once. */
        bool cut = give_up_quote(c, lines, *record);
        if (!cut && end == SPLIT_OPEN && source_lines_damage(lines))
            *parsed = PARSED_BLANK;
        /* Nothing is lost with a line that has too few or too many separators, and no value. */
        if (end == SPLIT_DONE && raw_split_is_empty_row(*record, c->split.delimiter))
            *parsed = PARSED_BLANK;
        return ST_OK;
    }
    *parsed = PARSED_ROW;
    set_fields(c, *record);
    return ST_OK;
}

enum status raw_csv_skip_quoted(struct raw_csv *c, struct source_lines *lines, size_t limit,
                                enum raw_split_end *end, struct error *err)
{
    enum source_line kind;
    struct text record;
    TRY(source_lines_next(lines, &kind, &record, err));
    *end = kind == LINE_OK ? raw_split_inside(&c->split, record) : SPLIT_OPEN;
    while (*end == SPLIT_OPEN && kind == LINE_OK && record.n < limit) {
        TRY(source_lines_extend(lines, &kind, &record, err));
        if (kind == LINE_OK) *end = raw_split_more(&c->split, record);
    }
    return ST_OK;
}

void raw_csv_set_number(struct raw_csv *c, bool has_row, size_t number)
{
    c->has_row = has_row;
    c->number = number;
}

size_t raw_csv_number(const struct raw_csv *c)
{
    return c->number;
}

const struct raw_field *raw_csv_fields(const struct raw_csv *c)
{
    return c->fields;
}

const char *raw_csv_delimiter(const struct raw_csv *c)
{
    return c->split.delimiter;
}

const struct plain_row *raw_csv_plain(const struct raw_csv *c)
{
    return c->is_plain ? &c->plain : NULL;
}

/* It takes every delimiter for one, even within quotes. A cell far into a line costs more to find than a
 * guess can save. */
struct text raw_csv_peek(const struct raw_csv *c, struct source_lines *lines, size_t column)
{
    enum { MOST_CELLS = 16 };
    if (c->place[column] >= MOST_CELLS || c->split.n_delimiter != 1) return (struct text){0};
    struct text t = source_lines_peek(lines);
    for (size_t cell = 0;; cell++) {
        const char *end = memchr(t.s, c->split.delimiter[0], t.n);
        const size_t n = end ? (size_t)(end - t.s) : t.n;
        if (cell == c->place[column])
            return n > 1 && t.s[0] == '"' ? (struct text){t.s + 1, n - 2} : (struct text){t.s, n};
        if (!end) return (struct text){0};
        t = (struct text){end + 1, t.n - n - 1};
    }
}

size_t raw_csv_offset(const struct raw_csv *c, size_t column)
{
    if (c->place[column] == SET_NONE) return 0;
    if (c->is_plain) return c->plain.starts[c->place[column]];
    return c->split.cells[c->place[column]].begin;
}
