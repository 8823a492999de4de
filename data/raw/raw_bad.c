/* The ledger of bad rows. */
#include <stdio.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/feature.h"
#include "data/feature/id_advice.h"
#include "data/feature/values/currency.h"
#include "data/feature/values/values.h"
#include "data/raw/ambiguous_rows.h"
#include "data/raw/bad_row_paths.h"
#include "data/raw/raw.h"
#include "data/raw/format/raw_cells.h"

enum { EXCERPT_COLUMNS = 60 };
#define FROM_BYTE " (from byte "

void bad_rows_init(struct bad_rows *b, const struct data_cfg *cfg)
{
    memset(b, 0, sizeof *b);
    b->max = cfg->bad_rows_max;
    b->max_is_share = cfg->bad_rows_is_share;
}

void bad_rows_allow_half(struct bad_rows *b)
{
    if (b->max_is_share && b->max < 0.5) b->max = 0.5;
}

/* A very long path is cut at its front, the telling end stays. */
static const char *shown_path(const char *file)
{
    const size_t n = strlen(file);
    return n < 180 ? file : file + n - 180;
}

bool bad_row_is_ambiguous(const char *shown)
{
    return strstr(shown, values_why(VALUES_AMBIGUOUS, false)) != NULL;
}

static const char *find_ambiguous(const struct bad_rows *b)
{
    for (size_t i = 0; i < b->n_shown; i++)
        if (bad_row_is_ambiguous(b->shown[i])) return b->shown[i];
    return NULL;
}

enum status bad_rows_refuse_ambiguous(const struct bad_rows *b, struct error *err)
{
    const char *row = find_ambiguous(b);
    if (!row) return ST_OK;
    error_set(err, ST_DATA, "%s", row);
    return error_hint(err, ST_DATA,
                      "if 1,234 is a whole number, add --set data.decimal=point; "
                      "if it is a fraction, add --set data.decimal=comma");
}

/* Whether the ledger has room to show another row. The first ambiguous one takes the place of the last. */
static bool make_room(struct bad_rows *b, const char *why)
{
    if (b->n_shown == BAD_ROWS_SHOWN && bad_row_is_ambiguous(why) && !find_ambiguous(b)) b->n_shown--;
    return b->n_shown < BAD_ROWS_SHOWN;
}

void bad_rows_add(struct bad_rows *b, const char *file, uint64_t line, uint64_t column, const char *why,
                  struct text excerpt)
{
    bad_rows_add_after(b, file, 0, line, column, why, excerpt);
}

void bad_rows_add_after(struct bad_rows *b, const char *file, uint64_t offset, uint64_t line,
                        uint64_t column, const char *why, struct text excerpt)
{
    if (!b->n_bad++) b->n_before = b->n_good;
    if (!make_room(b, why)) return;
    char place[32] = "", text[4 * EXCERPT_COLUMNS + 8] = "";
    if (column) snprintf(place, sizeof place, ":%llu", (unsigned long long)column);
    if (excerpt.s) raw_text_print(excerpt, EXCERPT_COLUMNS, text, sizeof text);
    char *out = b->shown[b->n_shown], from[48] = "";
    if (offset) snprintf(from, sizeof from, FROM_BYTE "%llu)", (unsigned long long)offset);
    size_t keep = strlen(shown_path(file));
    int end = snprintf(out, sizeof b->shown[0], "%s%s:%llu", shown_path(file), from,
                       (unsigned long long)line);
    snprintf(out + end, sizeof b->shown[0] - (size_t)end, "%s: %s%s%s%s", place, why,
             excerpt.s ? ": '" : "", text, excerpt.s ? "'" : "");
    const struct bad_row_line relative = {line, (uint32_t)keep, (uint32_t)end};
    b->relative[b->n_shown++] = offset ? relative : (struct bad_row_line){0};
}

bool bad_row_is_in(const char *shown, const char *file)
{
    const size_t n = strlen(shown_path(file));
    if (strncmp(shown, shown_path(file), n) != 0) return false;
    return shown[n] == ':' || !strncmp(shown + n, FROM_BYTE, strlen(FROM_BYTE));
}

void bad_row_move(struct bad_rows *b, size_t i, const char *from, const char *to)
{
    char text[sizeof b->shown[0]];
    if (!bad_row_is_in(b->shown[i], from)) return;
    const size_t n_from = strlen(shown_path(from)), n_to = strlen(shown_path(to));
    memcpy(text, b->shown[i], sizeof text);
    snprintf(b->shown[i], sizeof text, "%s%s", shown_path(to), text + n_from);
    if (!b->relative[i].end) return;
    b->relative[i].begin = (uint32_t)n_to;
    b->relative[i].end = (uint32_t)(b->relative[i].end - n_from + n_to);
}

bool bad_row_is_joined_from(const char *shown, const char *file)
{
    const char *at = strstr(shown, BAD_ROW_JOINED_FROM);
    if (!at) return false;
    at += strlen(BAD_ROW_JOINED_FROM);
    return !strncmp(at, file, strlen(file)) && at[strlen(file)] == ':';
}

void bad_row_move_joined(struct bad_rows *b, size_t i, const char *from, const char *to)
{
    char text[sizeof b->shown[0]];
    if (!bad_row_is_joined_from(b->shown[i], from)) return;
    memcpy(text, b->shown[i], sizeof text);
    const size_t at = (size_t)(strstr(text, BAD_ROW_JOINED_FROM) - text) + strlen(BAD_ROW_JOINED_FROM);
    snprintf(b->shown[i] + at, sizeof text - at, "%s%s", to, text + at + strlen(from));
}

void bad_rows_place(struct bad_rows *b, uint64_t first_line)
{
    for (size_t i = 0; first_line && i < b->n_shown; i++) {
        const struct bad_row_line at = b->relative[i];
        char text[sizeof b->shown[0]];
        /* The ledger may come from a file. */
        if (!at.end || at.end > strnlen(b->shown[i], sizeof text - 1)) continue;
        memcpy(text, b->shown[i], sizeof text);
        text[sizeof text - 1] = '\0';
        snprintf(b->shown[i], sizeof text, "%.*s:%llu%s", (int)at.begin, text,
                 (unsigned long long)(first_line + at.line - 1), text + at.end);
        b->relative[i] = (struct bad_row_line){0};
    }
}

enum status bad_rows_join(struct bad_rows *b, const struct bad_rows *more, struct error *err)
{
    uint64_t good = b->n_good;
    bool first = !b->n_bad && more->n_bad;
    if (first) b->n_before = good + more->n_before;
    for (size_t i = 0; i < more->n_shown; i++)
        if (make_room(b, more->shown[i])) memcpy(b->shown[b->n_shown++], more->shown[i], sizeof b->shown[0]);
    b->n_bad += more->n_bad;
    b->n_good += more->n_good;
    if (!more->n_bad || bad_rows_check(b, false, NULL) == ST_OK) return ST_OK;
    /* Tell what was known when the limit was passed. */
    b->n_bad = b->max_is_share ? 1 : (uint64_t)b->max + 1;
    if (b->max_is_share) b->n_good = b->n_before;
    return bad_rows_check(b, false, err);
}

/* Whether the message quotes a value such as '0,5' that is not a number. */
static bool has_decimal_comma(const char *message)
{
    if (!strstr(message, VALUES_NOT_A_NUMBER)) return false;
    for (const char *at = message; (at = strchr(at, '\'')); at++) {
        int end = 0;
        if (sscanf(at, "'%*[-0-9.],%*[0-9]'%n", &end) == 0 && end) return true;
    }
    return false;
}

static bool has_list_of_one(const char *message)
{
    const char *at = strstr(message, "'[");
    return at && !strncmp(at + strcspn(at, ",]"), "]'", 2);
}

/* A higher limit would drop the rows for all tasks, although only one label is at fault. */
static const char *remedy(const char *first)
{
    if (strstr(first, FEATURE_NOT_BINARY))
        return "if -1 means that the label is unknown, give the task `present: \"COLUMN >= 0\"`; "
               "for other classes or for counts, write `label: \"COLUMN > 0\"`";
    if (strstr(first, FEATURE_NEGATIVE_TIME))
        return "if a negative label means that it is unknown, give the task `present: \"COLUMN >= 0\"`";
    if (strstr(first, VALUES_NOT_A_NUMBER CURRENCY_OF_COLUMN))
        return "the column is read as amounts with one currency sign, and a minus if negative; fix the data, "
               "list words for a missing amount in data.missing, or write {name: COLUMN} to read it as ids";
    if (has_decimal_comma(first))
        return "if the comma is a decimal sign, set data.values: normalized and data.decimal: comma";
    if (has_list_of_one(first) || strstr(first, RAW_NOT_SINGLE))
        return "if the file wraps single values in lists, set data.typed_values: unwrapped; "
               "otherwise fix the data or raise data.bad_rows.max";
    if (strstr(first, VALUES_NOT_A_NUMBER))
        return "fix the data or raise data.bad_rows.max; write numbers without units or currency signs; " ID_ADVICE;
    return "fix the data or raise data.bad_rows.max";
}

enum status bad_rows_check(const struct bad_rows *b, bool at_end, struct error *err)
{
    double n_rows = (double)b->n_bad + (double)b->n_good;
    if (b->max_is_share) {
        if (b->n_bad == 0 || (double)b->n_bad <= b->max * n_rows) return ST_OK;
        if (!at_end && b->max > 0) return ST_OK;
        error_set(
            err, ST_DATA,
            "%llu of %.0f rows are bad, more than the limit of %g%%; the first is %s",
            (unsigned long long)b->n_bad, n_rows, b->max * 100,
            b->n_shown ? b->shown[0] : "");
    } else {
        if ((double)b->n_bad <= b->max) return ST_OK;
        error_set(err, ST_DATA,
                  "%llu rows are bad, more than the limit of %.0f; the first is %s",
                  (unsigned long long)b->n_bad, b->max, b->n_shown ? b->shown[0] : "");
    }
    return error_hint(err, ST_DATA, "%s", remedy(b->n_shown ? b->shown[0] : ""));
}
