#include "cli/init/sniff/guess_reader.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text/nearest.h"
#include "common/config/source_settings.h"
#include "data/raw/raw.h"
#include "data/raw/row_sample.h"

size_t guess_find_in_any_case(const struct list_cfg *names, const char *name)
{
    size_t found = SIZE_MAX, n_alike = 0;
    for (size_t i = 0; i < names->n; i++) {
        if (!strcmp(names->v[i], name)) return i;
        if (nearest_compare(names->v[i], name, SIZE_MAX) != 0) continue;
        found = i;
        n_alike++;
    }
    return n_alike == 1 ? found : SIZE_MAX;
}

/* ---- the header and the delimiter ---- */

bool guess_is_unnamed(const struct list_cfg *columns, size_t i)
{
    char name[32];
    snprintf(name, sizeof name, "col%zu", i + 1);
    return !strcmp(columns->v[i], name);
}

static size_t count_named(const struct list_cfg *columns)
{
    size_t n = 0;
    for (size_t i = 0; i < columns->n; i++) n += !guess_is_unnamed(columns, i);
    return n;
}

/* Whether training's reader finds the header that init has detected, if it is given this delimiter and skip_lines.
 * Any other fault of the file is reported when its rows are read. */
static bool finds_header(const struct source_cfg *source, const char *delimiter, size_t skip_lines)
{
    if (!strcmp(delimiter, source->delimiter) && skip_lines == source->skip_lines) return true;
    struct data_cfg data = {.train = *source};
    struct raw_columns known;
    data.train.columns = (struct list_cfg){0};
    data.train.delimiter = delimiter;
    data.train.skip_lines = skip_lines;
    if (raw_columns_read(&data, &data.train, &known, NULL) != ST_OK) return false;
    size_t n_found = 0;
    bool is_same = true;
    for (size_t i = 0; is_same && i < source->columns.n; i++) {
        const bool is_next =
            n_found < known.n && !nearest_compare(known.names[n_found], source->columns.v[i], SIZE_MAX);
        n_found += is_next;
        is_same = is_next || guess_is_unnamed(&source->columns, i);
    }
    raw_columns_close(&known);
    return is_same && n_found;
}

/* Changes the format from tsv to csv if some file of the source is not separated by tabs, as too few columns in its
 * header show. `format: tsv` would force tabs on all files, whereas with csv the reader detects each file's
 * delimiter. */
static enum status allow_other_delimiters(struct source_cfg *source, struct error *err)
{
    struct data_cfg data = {.train = *source};
    const char **files;
    size_t n_files;
    data.train.columns = (struct list_cfg){0};
    TRY(raw_expand(source, &files, &n_files, err));
    size_t n = n_files < GUESS_MOST_HEADERS ? n_files : GUESS_MOST_HEADERS;
    for (size_t i = 1; i < n && source->format == SOURCE_TSV; i++) {
        struct raw_columns known;
        data.train.files = (struct list_cfg){.v = &files[row_sample_spread(i, n, n_files)], .n = 1};
        if (raw_columns_read(&data, &data.train, &known, NULL) != ST_OK) continue;
        if (known.n < count_named(&source->columns)) source->format = SOURCE_CSV;
        raw_columns_close(&known);
    }
    mem_free(files);
    return ST_OK;
}

enum status guess_leave_to_reader(struct guess *g, struct source_cfg *source, struct list_cfg names, struct error *err)
{
    if (source->format == SOURCE_TSV) TRY(allow_other_delimiters(source, err));
    struct settings *draft = arena_take(g->arena, 1, sizeof *draft);
    if (!draft) return guess_no_memory(err);
    draft->data.train.columns = names;
    source->settings = draft;
    bool is_open = source->format == SOURCE_CSV && finds_header(source, ",", source->skip_lines);
    if (!is_open) draft->data.train.delimiter = source->delimiter;
    if (finds_header(source, is_open ? "," : source->delimiter, 0)) source->skip_lines = 0;
    source->columns = (struct list_cfg){0};
    return ST_OK;
}

enum status guess_keep_names(struct guess *g, const struct source_cfg *before, struct error *err)
{
    if (!source_draft(before)) return ST_OK;
    struct settings *both = arena_take(g->arena, 1, sizeof *both);
    if (!both) return guess_no_memory(err);
    *both = *g->data.train.settings;
    both->data.train = source_draft(before)->data.train;
    g->data.train.settings = both;
    return ST_OK;
}

/* ---- names in the request ---- */

static const char *respelt(struct guess *g, const struct list_cfg *columns, const char *name)
{
    size_t i = name ? guess_find_in_any_case(columns, name) : SIZE_MAX;
    return i == SIZE_MAX ? name : guess_copy(g, columns->v[i]);
}

/* The length of the word, quoted text or single sign at the start. */
static size_t token_length(const char *text)
{
    size_t n = 0;
    while (isalnum((unsigned char)text[n]) || text[n] == '_') n++;
    if (n || !strchr("\"'`", *text)) return n ? n : 1;
    for (n = 1; text[n] && text[n] != *text; n++) n += text[n] == '\\' && text[n + 1];
    return n + (text[n] != '\0');
}

/* Returns the label with its columns spelt as in the files. A label is a column or an expression, perhaps after
 * NAME=. */
static const char *respelt_label(struct guess *g, const struct list_cfg *columns, const char *text)
{
    static const char *const operators[] = {"and", "or", "not", "in"};
    if (guess_find_in_any_case(columns, text) != SIZE_MAX) return respelt(g, columns, text);
    struct buffer b = {0};
    for (size_t n; *text; text += n) {
        n = token_length(text);
        const char *token = guess_print(g, "%.*s", (int)n, text);
        bool is_task = text[n] == '=' && text[n + 1] != '=';
        bool is_operator = text[n] == '(' || guess_contains(operators, 4, token);
        buffer_puts(&b, is_task || is_operator ? token : respelt(g, columns, token));
    }
    const char *label = guess_take(g, &b);
    buffer_close(&b);
    return label;
}

enum status guess_respell_request(struct guess *g, struct guess_request *q, struct error *err)
{
    const char **roles[] = {&q->user, &q->item, &q->session, &q->time, &q->event, &q->group};
    struct raw_columns known;
    TRY(guess_copy_list(g, q->labels.v, q->labels.n, &q->labels, err));
    TRY(guess_copy_list(g, q->ids.v, q->ids.n, &q->ids, err));
    TRY(guess_copy_list(g, q->drop.v, q->drop.n, &q->drop, err));
    /* An unreadable file is ignored here, and reported when init reads its rows. */
    if (raw_columns_read(&g->data, &g->data.train, &known, NULL) != ST_OK) return ST_OK;
    const struct list_cfg columns = {.v = (const char **)known.names, .n = known.n};
    for (size_t i = 0; i < q->labels.n; i++) q->labels.v[i] = respelt_label(g, &columns, q->labels.v[i]);
    for (size_t i = 0; i < q->ids.n; i++) q->ids.v[i] = respelt(g, &columns, q->ids.v[i]);
    for (size_t i = 0; i < q->drop.n; i++) q->drop.v[i] = respelt(g, &columns, q->drop.v[i]);
    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++) *roles[i] = respelt(g, &columns, *roles[i]);
    raw_columns_close(&known);
    return ST_OK;
}
