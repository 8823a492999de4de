/* Detects the dialect of CSV and TSV files: the delimiter, whether quotes are special,
 * and whether the first line is a header. */
#include <assert.h>
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "common/base/containers/sets.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "data/raw/format/raw_split.h"

enum { MAX_FIELDS = 65536 };

const char *const guess_delimiters[N_DELIMITERS] = {"\t", "\001", "::", ",", "|", ";", " "};
enum { N_OF_SHORT_ROWS = 2 };
static const double MOST_LINES = 0.9; /* the share of lines that must fit; others may be bad rows */

/* Which column lacks a name, if the header line has one cell fewer than the rows. */
enum unnamed { UNNAMED_NONE, UNNAMED_FIRST, UNNAMED_LAST };

/* The cells of the first lines. */
struct cell_grid {
    struct raw_split split;
    struct text *cells; /* [n, fields] the text of each cell, row by row */
    size_t fields, n;   /* cells of a record; records that have this many */
    bool short_rows;    /* lines omit their trailing empty cells */
    enum unnamed unnamed;
};

bool guess_next_record(struct raw_split *s, const struct first_lines *l, size_t *i, struct text *record)
{
    *record = l->v[*i];
    enum raw_split_end end = raw_split(s, *record);
    while (end == SPLIT_OPEN && *i + 1 < l->n) {
        ++*i;
        record->n = (size_t)(l->v[*i].s + l->v[*i].n - record->s);
        end = raw_split_more(s, *record);
    }
    ++*i;
    return end == SPLIT_DONE;
}

/* The most common number of fields in a record. *share is the fraction of records that
 * have it, and *first is the number of fields in the first record. */
static size_t usual_fields(const struct first_lines *l, struct raw_split *s, double *share, size_t *first)
{
    size_t counts[MAX_LINES] = {0}, n = 0, best = 0, most = 0;
    for (size_t i = 0; i < l->n;) {
        struct text record;
        bool good = guess_next_record(s, l, &i, &record);
        counts[n++] = good ? s->n : 0;
    }
    for (size_t i = 0; i < n; i++) {
        size_t same = 0;
        for (size_t k = 0; k < n; k++) same += counts[k] == counts[i];
        if (counts[i] && same > most) {
            most = same;
            best = counts[i];
        }
    }
    *share = (double)most / (double)n;
    *first = counts[0];
    return best;
}

/* Whether some quoted value spans lines. */
static bool joins_lines(const struct first_lines *l, struct raw_split *s)
{
    size_t records = 0;
    for (size_t i = 0; i < l->n; records++) {
        struct text record;
        (void)guess_next_record(s, l, &i, &record);
    }
    return records < l->n;
}

/* Whether quotes are ordinary characters, as Hive, MySQL and logs write them. All lines
 * then fit when quotes are ignored, and some do not when quotes are special. */
static bool quotes_are_literal(const struct first_lines *l, struct raw_split *s)
{
    double share, plain_share;
    size_t first;
    size_t fields = usual_fields(l, s, &share, &first);
    s->plain = true;
    size_t plain = usual_fields(l, s, &plain_share, &first);
    s->plain = false;
    return plain == fields && plain_share >= 1 && (share < 1 || joins_lines(l, s));
}

static void set_delimiter(struct raw_split *s, const char *delimiter)
{
    s->delimiter = delimiter;
    s->n_delimiter = strlen(delimiter);
}

static const char *find_delimiter(const struct first_lines *l, struct raw_split *s, size_t *fields)
{
    for (size_t d = 0; d < N_DELIMITERS; d++) {
        double share;
        size_t first;
        set_delimiter(s, guess_delimiters[d]);
        *fields = usual_fields(l, s, &share, &first);
        if (*fields > 1 && first == *fields && share >= MOST_LINES) return guess_delimiters[d];
    }
    return NULL;
}

static struct text raw_cell(const struct raw_split *s, struct text record, size_t k)
{
    return (struct text){record.s + s->cells[k].begin, s->cells[k].end - s->cells[k].begin};
}

/* Finds the unnamed column if the first line is one cell short: the rows may end with a delimiter, or begin with a
 * unique row name, as R's write.table() writes them. */
static enum unnamed find_unnamed(const struct first_lines *l, struct raw_split *s, size_t fields)
{
    struct text record, names[MAX_LINES];
    struct value number;
    size_t i = 0, n = 0;
    bool unique = true, trailing = true;
    (void)guess_next_record(s, l, &i, &record);
    for (size_t k = 0; k + 1 < fields; k++)
        if (text_number(raw_cell(s, record, k), &number)) return UNNAMED_NONE;
    while (i < l->n) {
        if (!guess_next_record(s, l, &i, &record) || s->n != fields) continue;
        trailing &= !raw_cell(s, record, fields - 1).n;
        names[n] = raw_cell(s, record, 0);
        for (size_t k = 0; k < n; k++) unique &= !raw_text_equal(names[k], names[n]);
        n++;
    }
    return trailing ? UNNAMED_LAST : unique ? UNNAMED_FIRST : UNNAMED_NONE;
}

/* Finds a delimiter that splits the lines after the first into the same number of cells, and
 * returns the number of cells in the first line, or 0. */
static size_t find_rows_delimiter(const struct first_lines *l, struct cell_grid *grid)
{
    for (size_t d = 0; d < N_DELIMITERS && l->n > 2; d++) {
        double share, rows = (double)(l->n - 1) / (double)l->n;
        size_t first;
        set_delimiter(&grid->split, guess_delimiters[d]);
        grid->fields = usual_fields(l, &grid->split, &share, &first);
        if (grid->fields > 1 && first > 1 && share >= MOST_LINES * rows) return first;
    }
    return 0;
}

/* Whether lines omit their trailing empty cells. Lines then differ in length, but none
 * ends in an empty cell. *fields becomes the length of the longest line. */
static bool has_short_rows(const struct first_lines *l, struct raw_split *s, const char *delimiter, size_t *fields)
{
    size_t most = 0, full = 0, records = 0, empty = 0, single = 0;
    set_delimiter(s, delimiter);
    for (size_t i = 0; i < l->n; records++) {
        struct text record;
        if (!guess_next_record(s, l, &i, &record)) continue;
        if (s->n > most) full = 0;
        if (s->n > most) most = s->n;
        full += s->n == most;
        single += s->n == 1;
        empty += !record.n || record.s[record.n - 1] == delimiter[0];
    }
    if (most <= 2 || empty || 2 * single >= records || 20 * (records - full) <= records) return false;
    *fields = most;
    return true;
}

/* Finds the delimiter. Free text contains commas and spaces, so lines of unequal length
 * count as a table only with tabs or Hive's \001. */
static bool find_cells(const struct first_lines *l, struct cell_grid *grid)
{
    const char *found = find_delimiter(l, &grid->split, &grid->fields);
    size_t first = found ? 0 : find_rows_delimiter(l, grid);
    if (first && first + 1 == grid->fields && grid->fields <= MAX_FIELDS)
        grid->unnamed = find_unnamed(l, &grid->split, grid->fields);
    if (grid->unnamed) return true;
    for (size_t d = 0; d < N_OF_SHORT_ROWS && !grid->short_rows; d++)
        if (!found || !strcmp(found, guess_delimiters[d]))
            grid->short_rows = has_short_rows(l, &grid->split, guess_delimiters[d], &grid->fields);
    return found || grid->short_rows;
}

/* Returns how many of the lines with \" split into the table's number of cells, with or without `backslash` as an
 * escape. */
static size_t count_whole_rows(const struct first_lines *l, const struct cell_grid *grid, bool backslash)
{
    struct raw_split split = grid->split;
    size_t n_whole = 0;
    split.backslash = backslash;
    for (size_t at = 0, n; at < l->escaped.n; at += n + 1) {
        n = (size_t)((char *)memchr(l->escaped.text + at, '\n', l->escaped.n - at) - l->escaped.text) - at;
        n_whole += raw_split(&split, (struct text){l->escaped.text + at, n}) == SPLIT_DONE && split.n == grid->fields;
    }
    return n_whole;
}

/* Like find_cells(), but takes backslashes as escapes if that makes more rows whole. Spark writes a quote inside a
 * field as \". */
static bool find_escaped_cells(const struct first_lines *l, struct cell_grid *grid)
{
    struct cell_grid trial = *grid;
    trial.split.backslash = true;
    if (!l->escaped.n || !find_cells(l, &trial)) return false;
    if (count_whole_rows(l, &trial, true) <= count_whole_rows(l, &trial, false)) return false;
    *grid = trial;
    return true;
}

static enum status no_table(const struct first_lines *l, struct cell_grid *grid, const char *path, struct error *err)
{
    size_t first = find_rows_delimiter(l, grid);
    if (first && first != grid->fields) {
        error_set(err, ST_DATA, "%s:%zu: the line has %zu values, but the lines after it have %zu", path, l->number[0],
                  first, grid->fields);
        return error_hint(err, ST_DATA,
                          "give the header line one name for each column; if there are lines "
                          "above it, remove them");
    }
    error_set(err, ST_DATA,
              "%s: unknown file format: no delimiter splits the first %zu lines into "
              "the same number of columns",
              path, l->n);
    return error_hint(err, ST_DATA,
                      "the delimiter must be a tab, a comma, '|', ';', '::' or a "
                      "space; if there are lines above the header line, remove them");
}

/* Whether most values after the first of their line begin with a space. */
static bool needs_trim(const struct cell_grid *grid)
{
    size_t spaces = 0, all = 0;
    for (size_t i = 0; i < grid->n; i++)
        for (size_t k = 1; k < grid->fields; k++) {
            struct text cell = grid->cells[i * grid->fields + k];
            all++;
            spaces += cell.n > 0 && cell.s[0] == ' ';
        }
    return 2 * spaces > all;
}

static enum status fill_grid(struct first_lines *l, struct cell_grid *grid, const char *path, struct error *err)
{
    grid->split.cells = mem_array(MAX_FIELDS, sizeof *grid->split.cells);
    if (!grid->split.cells) return mem_error(err, "cells", MAX_FIELDS);
    grid->split.capacity = MAX_FIELDS;
    if (!find_escaped_cells(l, grid) && !find_cells(l, grid)) return no_table(l, grid, path, err);
    if (grid->fields > MAX_FIELDS) {
        error_set(err, ST_DATA, "%s: the file has %zu columns, but the limit of mtps init is %d", path, grid->fields,
                  MAX_FIELDS);
        return error_hint(err, ST_DATA,
                          "write the configuration by hand, with patterns such as "
                          "names: [\"c*\"]");
    }
    grid->split.plain = !grid->split.backslash && quotes_are_literal(l, &grid->split);
    grid->cells = mem_array(l->n * grid->fields, sizeof *grid->cells);
    if (!grid->cells) return mem_error(err, "cells", l->n * grid->fields);
    for (size_t i = 0; i < l->n;) {
        struct text record;
        enum unnamed unnamed = i ? UNNAMED_NONE : grid->unnamed;
        bool good = guess_next_record(&grid->split, l, &i, &record);
        size_t there = grid->split.n, from = unnamed == UNNAMED_FIRST;
        bool may_be_short = grid->short_rows || unnamed;
        if (!good || there > grid->fields || (there < grid->fields && !may_be_short)) continue;
        for (size_t k = 0; k < grid->fields; k++)
            grid->cells[grid->n * grid->fields + k] =
                k >= from && k - from < there
                    ? raw_split_text(&grid->split, &grid->split.cells[k - from], (char *)record.s)
                    : (struct text){"", 0};
        grid->n++;
    }
    return ST_OK;
}

/* ---- the header line ---- */

static struct text name_cell(const struct cell_grid *grid, size_t k)
{
    return raw_text_trim(grid->cells[k]);
}

static bool is_named(const char *option, struct text name)
{
    return option && name.n > 1 && raw_text_equal(raw_text_of(option), name);
}

/* Whether a label has the form COLUMN == VALUE, as the hints of init write it. */
static bool compares(const char *label, struct text name)
{
    const char *end = strstr(label, " == ");
    const size_t ticks = *label == '`';
    return end && name.n > 1 && (size_t)(end - label) == name.n + 2 * ticks && !memcmp(label + ticks, name.s, name.n);
}

bool guess_request_names(const struct guess_request *q, struct text name)
{
    for (size_t i = 0; i < q->labels.n; i++)
        if (is_named(q->labels.v[i], name) || compares(q->labels.v[i], name)) return true;
    for (size_t i = 0; i < q->ids.n; i++)
        if (is_named(q->ids.v[i], name)) return true;
    return is_named(q->user, name) || is_named(q->item, name) || is_named(q->session, name) ||
           is_named(q->time, name) || is_named(q->event, name);
}

/* Whether the header may lack a name for column k: the empty one after a separator that ends every line, or the row
 * numbers that a data frame writes first. */
static bool needs_no_name(const struct cell_grid *grid, size_t k)
{
    struct value number;
    if (name_cell(grid, k).n) return false;
    for (size_t i = 1; i < grid->n; i++) {
        struct text cell = raw_text_trim(grid->cells[i * grid->fields + k]);
        if (cell.n && (k > 0 || !text_number(cell, &number))) return false;
    }
    return true;
}

static bool is_time(struct text cell)
{
    double seconds;
    return values_time(NULL, cell, &seconds) != VALUES_INVALID && values_truth(cell) < 0;
}

/* Whether record i repeats the first line, as the header does in files that were joined with cat. */
static bool repeats_first_line(const struct cell_grid *grid, size_t i)
{
    for (size_t k = 0; k < grid->fields; k++)
        if (!raw_text_equal(grid->cells[i * grid->fields + k], grid->cells[k])) return false;
    return true;
}

/* Compares cell k of the first line with the cells below it. Returns 1 if only they are
 * numbers or times, which suggests a header; -1 if it occurs again among them; 0 otherwise. */
static int header_evidence(const struct cell_grid *grid, size_t k)
{
    struct text name = name_cell(grid, k);
    struct value number;
    size_t numbers = 0, others = 0;
    for (size_t i = 1; i < grid->n; i++) {
        struct text cell = raw_text_trim(grid->cells[i * grid->fields + k]);
        if (cell.n == 0 || guess_token(cell) != SIZE_MAX) continue;
        if (raw_text_equal(cell, name) && repeats_first_line(grid, i)) continue;
        bool is_number = text_number(cell, &number);
        bool is_typed = is_number || (is_time(cell) && !is_time(name));
        numbers += is_typed;
        others += !is_typed;
        if (!is_number && raw_text_equal(cell, name)) return -1;
    }
    bool named = name.n && guess_token(name) == SIZE_MAX && !text_number(name, &number);
    return named && numbers && !others;
}

/* Whether the first line is a header: it has text above a numeric column, and none of its cells occurs in the data.
 * Without a numeric column, it is one if all its cells look like names. */
static bool has_header(const struct cell_grid *grid, const struct guess_request *q)
{
    size_t strong = 0, against = 0, empty = 0, numbers = 0, wordy = 0, judged = 0;
    for (size_t k = 0; k < grid->fields; k++) {
        struct text name = name_cell(grid, k);
        struct value number;
        if (guess_request_names(q, name)) return true;
        if (needs_no_name(grid, k)) continue;
        judged++;
        int verdict = header_evidence(grid, k);
        strong += verdict > 0;
        against += verdict < 0;
        empty += name.n == 0;
        bool is_number = text_number(name, &number);
        numbers += is_number;
        wordy += !is_number && name.n <= 64 && !memchr(name.s, ' ', name.n);
    }
    if (against || empty > 1) return false;
    if (strong) return true;
    /* In a table of texts alone, a first line that occurs again is more likely a row than a header. */
    for (size_t i = 1; i < grid->n; i++)
        if (repeats_first_line(grid, i)) return false;
    return !numbers && grid->n > 1 && judged && wordy == judged && !empty;
}

/* RecBole's atomic files give a type after each name, as in user_id:token. Returns the
 * length of the name, or 0 if it has no type. */
static size_t typed_name(struct text name, enum guess_said *said)
{
    static const char *const types[] = {":token", ":token_seq", ":float", ":float_seq"};
    for (size_t i = 0; i < 4; i++) {
        size_t n = strlen(types[i]);
        *said = SAID_TOKEN + (enum guess_said)i;
        if (name.n > n && !memcmp(name.s + name.n - n, types[i], n)) return name.n - n;
    }
    return 0;
}

/* Remembers the type that a RecBole header gives the column. When two files have the column, the first file's type
 * applies, just as its values do. */
static enum status keep_type(struct guess *g, const char *name, enum guess_said said, struct error *err)
{
    struct guess_typed **end = &g->typed;
    while (*end) end = &(*end)->next;
    *end = arena_take(g->arena, 1, sizeof **end);
    if (!*end) return guess_no_memory(err);
    **end = (struct guess_typed){name, said, NULL};
    return ST_OK;
}

/* Whether a column without a name carries no information: it is empty, or holds row numbers, as the index of a data
 * frame does. Texts, numbers as large as Unix times, and numbers that mostly repeat do count as information. */
static bool says_nothing(const struct cell_grid *grid, size_t k)
{
    size_t n_repeats = 0;
    if (grid->unnamed || grid->short_rows || !needs_no_name(grid, k)) return false;
    for (size_t i = 1; i < grid->n; i++) {
        const struct text cell = raw_text_trim(grid->cells[i * grid->fields + k]);
        int64_t number;
        if (!cell.n) continue;
        if (!values_digits(cell, &number) || number >= 1000000000) return false;
        size_t first = 1;
        while (!raw_text_equal(cell, raw_text_trim(grid->cells[first * grid->fields + k]))) first++;
        n_repeats += first < i;
    }
    return 2 * n_repeats < grid->n;
}

static bool is_asked_for(const struct guess_request *q, const char *name)
{
    for (size_t i = 0; i < q->labels.n; i++)
        if (strstr(q->labels.v[i], name)) return true;
    for (size_t i = 0; i < q->joins.n; i++)
        if (raw_text_ends_with(q->joins.v[i], name)) return true;
    return guess_request_names(q, raw_text_of(name)) || is_named(q->group, raw_text_of(name));
}

/* Takes the column names from the header line. Empty, repeated and invalid names become
 * col1, col2, ..., and a type after a name is removed. *clean is then false, unless the draft
 * can do without these columns. */
static enum status read_header(struct guess *g, const struct cell_grid *grid, const struct guess_request *q,
                               struct list_cfg *names, bool *clean, struct error *err)
{
    assert(names->n == grid->fields);
    struct text_set seen = {0};
    bool typed = true;
    enum guess_said said = SAID_TOKEN;
    for (size_t k = 0; k < grid->fields; k++) typed &= typed_name(name_cell(grid, k), &said) > 0;
    *clean = !typed;
    enum status st = ST_OK;
    for (size_t k = 0; st == ST_OK && k < grid->fields; k++) {
        struct text name = name_cell(grid, k);
        if (typed) name.n = typed_name(name, &said);
        size_t before = seen.n;
        if (name.n && raw_text_is_utf8(name) && text_set_add(&seen, name) == SET_NONE)
            st = mem_error(err, "column names", name.n);
        bool usable = seen.n > before;
        names->v[k] = usable ? guess_print(g, "%.*s", (int)name.n, name.s) : guess_print(g, "col%zu", k + 1);
        *clean &= usable || (says_nothing(grid, k) && !is_asked_for(q, names->v[k]));
        if (st == ST_OK && typed) st = keep_type(g, names->v[k], said, err);
    }
    text_set_close(&seen);
    return st;
}

/* ---- Criteo's logs ---- */

enum { CRITEO_NUMBERS = 13, CRITEO_CODES = 26 };

static const char *criteo_name(struct guess *g, size_t k)
{
    if (!k) return "label";
    return k <= CRITEO_NUMBERS ? guess_print(g, "I%zu", k) : guess_print(g, "C%zu", k - CRITEO_NUMBERS);
}

static bool is_hash(struct text t)
{
    size_t n = 0;
    while (n < t.n && strchr("0123456789abcdef", t.s[n])) n++;
    return n == 8 && t.n == 8;
}

/* Whether the table is Criteo's, with a label, 13 integers and 26 hashes, which are known as I1..I13 and C1..C26.
 * These names are not used when --label refers to a column as col1. */
static bool is_criteo(const struct cell_grid *grid, const struct guess_request *q)
{
    struct value v;
    if (grid->fields != 1 + CRITEO_NUMBERS + CRITEO_CODES) return false;
    for (size_t i = 0; i < q->labels.n; i++)
        if (strstr(q->labels.v[i], "col")) return false;
    for (size_t i = 0; i < grid->n; i++)
        for (size_t k = 0; k < grid->fields; k++) {
            struct text t = grid->cells[i * grid->fields + k];
            if (k && !t.n) continue;
            bool fits = k <= CRITEO_NUMBERS ? text_number(t, &v) && v.kind == VALUE_INT : is_hash(t);
            if (!fits || (!k && v.i != 0 && v.i != 1)) return false;
        }
    return grid->n > 0;
}

static enum status take_names(struct guess *g, struct source_cfg *source, const struct cell_grid *grid,
                              const struct guess_request *q, const char *path, bool *clean, struct error *err)
{
    struct list_cfg names = {.n = grid->fields};
    names.v = arena_take(g->arena, grid->fields, sizeof *names.v);
    if (!names.v) return guess_no_memory(err);
    source->header = grid->unnamed || has_header(grid, q);
    *clean = false;
    if (q->columns.n && q->columns.n != grid->fields)
        return error_set(err, ST_USAGE, "--columns has %zu names, but %s has %zu columns", q->columns.n, path,
                         grid->fields);
    if (q->columns.n) {
        for (size_t k = 0; k < names.n; k++) names.v[k] = guess_copy(g, q->columns.v[k]);
        for (size_t k = 0; k < names.n && !source->header; k++)
            source->header = raw_text_equal(name_cell(grid, k), raw_text_of(names.v[k]));
    } else if (source->header) {
        TRY(read_header(g, grid, q, &names, clean, err));
    } else {
        bool criteo = is_criteo(grid, q);
        for (size_t k = 0; k < names.n; k++) names.v[k] = criteo ? criteo_name(g, k) : guess_print(g, "col%zu", k + 1);
    }
    source->columns = names;
    return ST_OK;
}

enum status guess_table(struct guess *g, struct source_cfg *source, struct first_lines *l,
                        const struct guess_request *q, const char *path, bool *clean, struct error *err)
{
    struct cell_grid grid = {0};
    enum status st = fill_grid(l, &grid, path, err);
    if (st == ST_OK) {
        source->format = !strcmp(grid.split.delimiter, "\t") ? SOURCE_TSV : SOURCE_CSV;
        source->delimiter = grid.split.delimiter;
        source->trim = needs_trim(&grid);
        source->short_rows = grid.short_rows;
        source->backslash = grid.split.backslash;
        source->quotes = grid.split.plain ? QUOTES_NONE : QUOTES_DOUBLE;
        st = take_names(g, source, &grid, q, path, clean, err);
    }
    mem_free(grid.split.cells);
    mem_free(grid.cells);
    return st;
}
