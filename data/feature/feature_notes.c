/* Finds values that data.values: as_written probably misreads, for one warning per
 * column. */
#include "data/feature/feature_notes.h"

#include <stdio.h>

#include "common/base/text/nearest.h"
#include "common/base/text/raw_text.h"
#include "data/feature/schema_index.h"
#include "data/feature/values/values.h"

enum {
    SHOWN = 40,
    MIN_DIGITS = 19,
    MIN_HEX = 6, /* the shortest hex id; shorter texts, such as 1e5, are more likely numbers */
    COLUMNS_NAMED = 2,
    SIMILAR_BYTES = 160
};

static void put_note(const struct schema *s, struct feature_scratch *x, size_t column, const char *before,
                     const char *value, const char *after)
{
    struct feature_note *note = &x->notes[column];
    snprintf(note->text, sizeof note->text, "column %.60s: %s'%s'%s", s->plan->columns[column].name, before, value,
             after);
}

void feature_note_check_id(const struct schema *s, struct feature_scratch *x, size_t column, struct text t)
{
    if (x->notes[column].text[0] || !values_differ(t)) return;
    char written[160], normalized[SHOWN + 40], buf[VALUES_ID], after[SHOWN + 80];
    struct text id = values_trim(t);
    raw_text_print(t, SHOWN, written, sizeof written);
    if (!raw_text_is_utf8(t)) {
        put_note(s, x, column, "", written, " is not UTF-8 text: set data.encoding");
    } else if (values_missing(id)) {
        put_note(s, x, column, "", written, " is read as an id, not as a missing value");
    } else {
        raw_text_print(values_id(id, buf), SHOWN, normalized, sizeof normalized);
        snprintf(after, sizeof after, " and '%s' are read as two different ids", normalized);
        put_note(s, x, column, "", written, after);
        x->notes[column].two_ids = true;
    }
}

void feature_note_hex(const struct schema *s, struct feature_scratch *x, size_t column, struct text t)
{
    if (t.n < MIN_HEX || x->hex_note[0] || !values_is_hex_number(t)) return;
    char buf[VALUES_ID];
    struct text id = values_id(t, buf);
    if (id.s != buf) return;
    snprintf(x->hex_note, sizeof x->hex_note,
             "column %.60s: the id '%.*s' is read as the number %.*s; if the ids are "
             "hexadecimal, train with data.hex_ids: true (docs/reference/values.md)",
             s->plan->columns[column].name, (int)t.n, t.s, (int)id.n, id.s);
}

void feature_note_number(const struct schema *s, struct feature_scratch *x, size_t column, struct text t)
{
    struct value v;
    if (t.n < MIN_DIGITS || x->notes[column].text[0] || !text_number(t, &v) || v.kind != VALUE_FLOAT) return;
    for (size_t i = t.s[0] == '-'; i < t.n; i++)
        if (t.s[i] < '0' || t.s[i] > '9') return;
    char written[160];
    raw_text_print(t, SHOWN, written, sizeof written);
    put_note(s, x, column, "", written, " has too many digits and is rounded in an expression");
}

void feature_note_time(const struct schema *s, struct feature_scratch *x, size_t column)
{
    const char *unread = expr_unread_time(x->expr);
    if (unread && !x->notes[column].text[0])
        put_note(s, x, column, "the time ", unread, " cannot be parsed and is treated as missing");
}

/* Writes the end of a warning about two spellings of one id in `column`. It names the later columns that have the
 * same problem, as in ", likewise in a, b and 5 more columns". */
static void list_similar(const struct schema *s, const struct feature_scratch *x, size_t column,
                         char out[SIMILAR_BYTES])
{
    size_t n = 0, at = 0;
    *out = '\0';
    for (size_t c = column + 1; c < s->plan->n_columns; c++) {
        if (!x->notes[c].two_ids) continue;
        if (n++ < COLUMNS_NAMED)
            at += (size_t)snprintf(out + at, SIMILAR_BYTES - at, "%s%.40s", n == 1 ? ", likewise in " : ", ",
                                   s->plan->columns[c].name);
    }
    if (n > COLUMNS_NAMED) snprintf(out + at, SIMILAR_BYTES - at, " and %zu more columns", n - COLUMNS_NAMED);
}

/* Warns of names in a pattern's `except` that are no column. A misspelt one would let the pattern take the column
 * that it should leave out. */
static void tell_unknown_exceptions(const struct schema *s, const struct feature_cfg *f,
                                    void (*tell)(void *arg, const char *line), void *arg)
{
    bool patterns = false;
    if (f->except.n)
        for (size_t i = 0; i < f->names.n; i++) patterns |= strpbrk(f->names.v[i], "*?") != NULL;
    if (!patterns || source_is_sparse(s->settings->data.train.format)) return;
    for (size_t i = 0; i < f->except.n; i++) {
        const char *name = f->except.v[i];
        if (strpbrk(name, "*?[\\") || name_index_find(&s->plan->index->known, name) != SIZE_MAX) continue;
        const char *near = nearest_word(name, s->plan->known, s->plan->n_known);
        char line[600];
        snprintf(line, sizeof line, "features.%.100s.except: the data has no column '%.100s'%s%.100s%s", f->names.v[0],
                 name, near ? "; did you mean '" : "", near ? near : "", near ? "'?" : "");
        tell(arg, line);
        return;
    }
}

void feature_tell(const struct schema *s, const struct feature_scratch *x, void (*tell)(void *arg, const char *line),
                  void *arg)
{
    if (!s->plan->labels_optional)
        for (size_t i = 0; i < s->settings->n_features; i++)
            tell_unknown_exceptions(s, &s->settings->features[i], tell, arg);
    if (x->hex_note[0]) tell(arg, x->hex_note);
    bool warned = false; /* whether two spellings of one id have been reported */
    for (size_t c = 0; x->notes && c < s->plan->n_columns; c++) {
        char line[600], similar[SIMILAR_BYTES] = "";
        if (!x->notes[c].text[0] || (warned && x->notes[c].two_ids)) continue;
        if (x->notes[c].two_ids) list_similar(s, x, c, similar);
        warned |= x->notes[c].two_ids;
        snprintf(line, sizeof line,
                 "%s%s; to handle such values, train with data.values: normalized "
                 "(docs/reference/values.md)",
                 x->notes[c].text, similar);
        tell(arg, line);
    }
}
