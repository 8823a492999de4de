/* Derives the kinds of events, such as view and purchase, from a column's values. It merges different spellings of
 * one kind, and merges rare kinds if there are too many for a draft. */
#include <assert.h>
#include <ctype.h>

#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"

/* Skips spaces, underscores and hyphens. A minus before a digit is a sign, and stays. */
static const char *after_separators(const char *s)
{
    while (*s == ' ' || *s == '_' || (*s == '-' && isalpha((unsigned char)s[1]))) s++;
    return s;
}

bool log_is_same_kind(const char *a, const char *b)
{
    for (;; a++, b++) {
        a = after_separators(a);
        b = after_separators(b);
        if (tolower((unsigned char)*a) != tolower((unsigned char)*b)) return false;
        if (!*a) return true;
    }
}

enum interest log_interest_of(const struct event_value *kind)
{
    return kind->is_against ? INTEREST_AGAINST : interest_of(kind->text);
}

bool log_has_words_of_kinds(const struct event_column *c)
{
    size_t n = 0, rows = 0;
    if (c->keys.n > EVENT_TEXTS) return false;
    for (size_t k = 0; k < c->keys.n; k++) {
        if (interest_of(c->values[k].text) == INTEREST_UNKNOWN) continue;
        n++;
        rows += c->values[k].rows;
    }
    /* Four known event words suffice in a column that is named like an event, even if most of its values are
     * unknown, since analytics tools add many events of their own, such as `scroll`. */
    if (n >= 4 && name_says(c->column->name, ROLE_EVENT)) return true;
    return n >= 2 && 2 * n >= c->keys.n && 2 * rows > c->present;
}

struct merging {
    const struct event_column *c;
    uint32_t into[EVENT_TEXTS]; /* for each value's code, the code of the kind that it is merged into */
    size_t rows[EVENT_TEXTS];   /* the rows of each kind of event; 0 for a code that was merged away */
    size_t n_kinds;
};

/* Merges two kinds of events. The commoner one gives the name. */
static void join(struct merging *m, uint32_t a, uint32_t b)
{
    uint32_t stays = m->rows[a] >= m->rows[b] ? a : b, goes = a + b - stays;
    assert(a != b && m->rows[goes]);
    for (size_t k = 0; k < m->c->keys.n; k++)
        if (m->into[k] == goes) m->into[k] = stays;
    m->rows[stays] += m->rows[goes];
    m->rows[goes] = 0;
    m->n_kinds--;
}

/* Merges two kinds of events into one, since a draft allows only so many. It picks the pair with the fewest rows
 * among the kinds that show the same degree of user interest (enum interest). The goal, the most important kind, is
 * never merged. */
static void join_rarest(struct merging *m, const char *goal)
{
    _Static_assert(INTEREST_PURCHASE + 2 <= GUESS_BEHAVIOURS, "two kinds must be alike");
    int interest[EVENT_TEXTS];
    uint32_t best[2] = {0, 0};
    size_t fewest = SIZE_MAX;
    for (uint32_t a = 0; a < m->c->keys.n; a++) {
        const struct event_value *v = &m->c->values[a];
        interest[a] = goal && log_is_same_kind(v->text, goal) ? -1 : (int)log_interest_of(v);
        for (uint32_t b = 0; m->rows[a] && b < a; b++) {
            if (!m->rows[b] || interest[a] != interest[b] || m->rows[a] + m->rows[b] >= fewest) continue;
            fewest = m->rows[a] + m->rows[b];
            best[0] = b;
            best[1] = a;
        }
    }
    join(m, best[0], best[1]);
}

static void list_spellings(struct log_reading *l, const struct merging *m)
{
    struct log_spellings *kind = l->spellings;
    for (uint32_t code = 0; code < m->c->keys.n; code++) {
        if (m->into[code] != code) continue;
        *kind = (struct log_spellings){0};
        for (size_t k = 0; k < m->c->keys.n; k++) {
            if (m->into[k] != code) continue;
            kind->constants = guess_append(l->g, kind->constants, ", ", guess_constant(l->g, m->c->values[k].text));
            kind->n++;
        }
        kind++;
    }
}

enum status log_merge_kinds(struct log_reading *l, struct error *err)
{
    struct event_column *c = l->event.c;
    if (!c || c->keys.n > EVENT_TEXTS) return ST_OK;
    struct merging m = {.c = c, .n_kinds = c->keys.n};
    for (uint32_t k = 0; k < c->keys.n; k++) {
        m.into[k] = k;
        m.rows[k] = c->values[k].rows;
    }
    for (uint32_t a = 0; a < c->keys.n; a++)
        for (uint32_t b = 0; b < a; b++)
            if (m.into[a] != m.into[b] && log_is_same_kind(c->values[a].text, c->values[b].text))
                join(&m, m.into[b], m.into[a]);
    if (m.n_kinds > GUESS_BEHAVIOURS && !log_has_words_of_kinds(c)) return ST_OK;
    while (m.n_kinds > GUESS_BEHAVIOURS) join_rarest(&m, l->q->goal);
    list_spellings(l, &m);
    return event_table_merge(&l->table, c, m.into, err);
}
