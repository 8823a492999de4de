#include "data/feature/feature_notes.h"

#include <stdio.h>

#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* The first rows of a pass, then a part of them: a file that has such values has many. */
enum { ALL_OF = 1 << 14, ONE_OF = 16, SHOWN = 40, LONG = 19, NAMED = 2, ALIKE = 160 };

static bool is_watched(struct feature_note *note)
{
    if (note->text[0]) return false;
    uint32_t seen = note->seen++;
    return seen < ALL_OF || seen % ONE_OF == 0;
}

static void put_note(const struct schema *s, struct feature_scratch *x, size_t column,
                     const char *before, const char *value, const char *behind)
{
    struct feature_note *note = &x->notes[column];
    snprintf(note->text, sizeof note->text, "column %.60s: %s'%s'%s",
             s->plan->columns[column].name, before, value, behind);
}

void feature_note_id(const struct schema *s, struct feature_scratch *x, size_t column,
                     struct text t)
{
    if (column == SIZE_MAX || !is_watched(&x->notes[column]) || !values_differ(t)) return;
    char was[160], is[SHOWN + 40], buf[VALUES_ID], behind[SHOWN + 80];
    struct text id = values_trim(t);
    raw_text_print(t, SHOWN, was, sizeof was);
    if (!raw_text_is_utf8(t)) {
        put_note(s, x, column, "", was, " is not UTF-8 text: set data.encoding");
    } else if (values_missing(id)) {
        put_note(s, x, column, "", was, " is read as an id, not as a missing value");
    } else {
        raw_text_print(values_id(id, buf), SHOWN, is, sizeof is);
        snprintf(behind, sizeof behind, " and '%s' are read as two different ids", is);
        put_note(s, x, column, "", was, behind);
        x->notes[column].two_ids = true;
    }
}

void feature_note_number(const struct schema *s, struct feature_scratch *x, size_t column,
                         struct text t)
{
    struct value v;
    if (t.n < LONG || x->notes[column].text[0] || !text_number(t, &v) ||
        v.kind != VALUE_FLOAT)
        return;
    for (size_t i = t.s[0] == '-'; i < t.n; i++)
        if (t.s[i] < '0' || t.s[i] > '9') return;
    char was[160];
    raw_text_print(t, SHOWN, was, sizeof was);
    put_note(s, x, column, "", was,
             " has too many digits and is rounded in an expression");
}

void feature_note_time(const struct schema *s, struct feature_scratch *x, size_t column)
{
    const char *unread = expr_unread_time(x->expr);
    if (unread && !x->notes[column].text[0])
        put_note(s, x, column, "the time ", unread,
                 " cannot be parsed and is treated as missing");
}

/* ", and so in a, b and 5 more columns": those behind this one. */
static void list_alike(const struct schema *s, const struct feature_scratch *x,
                       size_t column, char out[ALIKE])
{
    size_t n = 0, at = 0;
    *out = '\0';
    for (size_t c = column + 1; c < s->plan->n_columns; c++) {
        if (!x->notes[c].two_ids) continue;
        if (n++ < NAMED)
            at += (size_t)snprintf(out + at, ALIKE - at, "%s%.40s",
                                   n == 1 ? ", likewise in " : ", ",
                                   s->plan->columns[c].name);
    }
    if (n > NAMED) snprintf(out + at, ALIKE - at, " and %zu more columns", n - NAMED);
}

void feature_tell(const struct schema *s, const struct feature_scratch *x,
                  void (*tell)(void *arg, const char *line), void *arg)
{
    bool told = false; /* of two ids */
    for (size_t c = 0; x->notes && c < s->plan->n_columns; c++) {
        char line[600], alike[ALIKE] = "";
        if (!x->notes[c].text[0] || (told && x->notes[c].two_ids)) continue;
        if (x->notes[c].two_ids) list_alike(s, x, c, alike);
        told |= x->notes[c].two_ids;
        snprintf(line, sizeof line,
                 "%s%s; to handle such values, train with data.values: normalized "
                 "(docs/values.md)",
                 x->notes[c].text, alike);
        tell(arg, line);
    }
}
