#include "data/raw/format/raw_split.h"

#include <string.h>

#include "common/base/compiler.h"
#include "common/base/text/raw_text.h"
#include "data/raw/format/find_byte.h"

static void add_cell(struct raw_split *s, size_t begin, size_t end, bool doubled)
{
    if (s->n < s->capacity)
        s->cells[s->n] = (struct raw_cell){(uint32_t)begin, (uint32_t)end, doubled};
    s->n++;
}

/* Offset of the delimiter at or behind `at`, or the end. */
static size_t find_delimiter(const struct raw_split *s, struct text r, size_t at)
{
    if (s->n_delimiter == 1) {
        char c = s->delimiter[0];
        while (at < r.n && r.s[at] != c) at++;
        return at;
    }
    const char *hit = memmem(r.s + at, r.n - at, s->delimiter, s->n_delimiter);
    return hit ? (size_t)(hit - r.s) : r.n;
}

static bool is_delimiter(const struct raw_split *s, struct text r, size_t at)
{
    return r.n - at >= s->n_delimiter &&
           memcmp(r.s + at, s->delimiter, s->n_delimiter) == 0;
}

/* Blanks that trimming may skip: never a part of the delimiter. */
static size_t skip_blanks(const struct raw_split *s, struct text r, size_t at)
{
    while (at < r.n && raw_text_is_blank(r.s[at]) && !is_delimiter(s, r, at)) at++;
    return at;
}

/* find_byte_in_64() for up to 64 bytes of a record, from `at` on. */
static uint64_t find_in_64(struct text r, size_t at, char c)
{
    const char *s = r.s + at;
    size_t n = r.n - at, i = 0;
    uint64_t found = 0;
    if (n >= 64) return find_byte_in_64(s, c);
    for (; i + 16 <= n; i += 16) found |= find_byte_in_16(s + i, c) << i;
    if (r.n >= 16) return found | find_byte_in_16(r.s + r.n - 16, c) >> (16 - (n - i)) << i;
    for (; i < n; i++) found |= (uint64_t)(s[i] == c) << i;
    return found;
}

/* Records without any quote and a delimiter of one byte: the usual ones. */
static enum raw_split_end split_plain(struct raw_split *s, struct text r)
{
    struct raw_cell *cells = s->cells;
    size_t begin = 0, n = 0, capacity = s->capacity;
    for (size_t at = 0; at < r.n; at += 64) {
        for (uint64_t found = find_in_64(r, at, s->delimiter[0]); found; found &= found - 1) {
            size_t end = at + (size_t)__builtin_ctzll(found);
            if (LIKELY(n < capacity))
                cells[n] = (struct raw_cell){(uint32_t)begin, (uint32_t)end, false};
            n++;
            begin = end + 1;
        }
    }
    s->n = n;
    add_cell(s, begin, r.n, false);
    return SPLIT_DONE;
}

/* ---- with escapes ---- */

/* A cell starts at `at`; gives where its text does. */
static size_t start_cell(struct raw_split *s, struct text r, size_t at)
{
    size_t start = s->trim ? skip_blanks(s, r, at) : at;
    s->quoted = !s->plain && start < r.n && r.s[start] == '"';
    if (s->quoted) at = start + 1;
    s->open = (struct raw_cell){.begin = (uint32_t)at};
    return at;
}

/* The quote at *at ends the cell; *at is then behind it, and behind the blanks there. */
static enum raw_split_end end_quote(struct raw_split *s, struct text r, size_t *at)
{
    size_t end = (*at)++;
    if (s->trim) *at = skip_blanks(s, r, *at);
    s->at = *at;
    if (*at < r.n && !is_delimiter(s, r, *at)) return SPLIT_BROKEN;
    s->quoted = false;
    add_cell(s, s->open.begin, end, s->open.doubled);
    return SPLIT_DONE;
}

/* Goes on at s->at in the cell s->open. */
static enum raw_split_end split_escaped(struct raw_split *s, struct text r)
{
    size_t at = s->at;
    while (at < r.n) {
        bool escape = r.s[at] == '\\', quote = s->quoted && r.s[at] == '"';
        if (escape || (quote && at + 1 < r.n && r.s[at + 1] == '"')) {
            s->open.doubled = true;
            at += 2;
        } else if (quote) {
            if (end_quote(s, r, &at) != SPLIT_DONE) return SPLIT_BROKEN;
            if (at == r.n) return SPLIT_DONE;
            at = start_cell(s, r, at + s->n_delimiter);
        } else if (!s->quoted && is_delimiter(s, r, at)) {
            add_cell(s, s->open.begin, at, s->open.doubled);
            at = start_cell(s, r, at + s->n_delimiter);
        } else {
            at++;
        }
    }
    s->at = at; /* behind the end when that is escaped */
    if (s->quoted || at > r.n) return SPLIT_OPEN;
    add_cell(s, s->open.begin, r.n, s->open.doubled);
    return SPLIT_DONE;
}

/* ---- as RFC 4180 ---- */

/* Scan on inside quotes from s->at. Ends behind the delimiter that follows the
 * closing quote (*next), or at the end of the record (*next = n + 1). */
static enum raw_split_end close_quote(struct raw_split *s, struct text r, size_t *next)
{
    size_t at = s->at;
    for (;;) {
        const char *hit = at < r.n ? memchr(r.s + at, '"', r.n - at) : NULL;
        s->at = r.n;
        if (!hit) return SPLIT_OPEN;
        at = (size_t)(hit - r.s) + 1;
        if (at < r.n && r.s[at] == '"') {
            s->open.doubled = true;
            at++;
            continue;
        }
        break;
    }
    s->open.end = (uint32_t)(at - 1);
    if (s->trim) at = skip_blanks(s, r, at);
    if (at < r.n && !is_delimiter(s, r, at)) {
        s->at = at;
        return SPLIT_BROKEN;
    }
    add_cell(s, s->open.begin, s->open.end, s->open.doubled);
    *next = at < r.n ? at + s->n_delimiter : r.n + 1;
    return SPLIT_DONE;
}

/* Cells from offset `at` on. */
static enum raw_split_end split_from(struct raw_split *s, struct text r, size_t at)
{
    while (at <= r.n) {
        size_t start = s->trim ? skip_blanks(s, r, at) : at;
        if (start < r.n && r.s[start] == '"' && !s->plain) {
            s->open = (struct raw_cell){.begin = (uint32_t)start + 1};
            s->at = start + 1;
            enum raw_split_end end = close_quote(s, r, &at);
            if (end != SPLIT_DONE) return end;
        } else {
            size_t end = find_delimiter(s, r, at);
            add_cell(s, at, end, false);
            at = end < r.n ? end + s->n_delimiter : r.n + 1;
        }
    }
    return SPLIT_DONE;
}

enum raw_split_end raw_split(struct raw_split *s, struct text record)
{
    s->n = 0;
    if (s->backslash) {
        s->at = start_cell(s, record, 0);
        return split_escaped(s, record);
    }
    if (s->n_delimiter == 1 && (s->plain || !memchr(record.s, '"', record.n)))
        return split_plain(s, record);
    return split_from(s, record, 0);
}

enum raw_split_end raw_split_more(struct raw_split *s, struct text record)
{
    size_t next;
    if (s->backslash) return split_escaped(s, record);
    enum raw_split_end end = close_quote(s, record, &next);
    return end == SPLIT_DONE ? split_from(s, record, next) : end;
}

enum raw_split_end raw_split_inside(struct raw_split *s, struct text rest)
{
    s->n = s->at = 0;
    s->open = (struct raw_cell){0};
    s->quoted = true;
    return raw_split_more(s, rest);
}

/* The character that stands behind a backslash, or what it means there. */
static char escaped(char c)
{
    static const char from[] = "tnrb0", to[] = "\t\n\r\b";
    const char *known = c ? strchr(from, c) : NULL;
    return known ? to[known - from] : c;
}

/* In place. A text that is \\N alone says that there is no value, and stays. */
static void unescape(const struct raw_split *s, struct raw_cell *cell, char *record)
{
    char *to = record + cell->begin;
    if (cell->end - cell->begin == 2 && !memcmp(to, "\\N", 2)) return;
    for (size_t i = cell->begin; i < cell->end; i++) {
        bool escape = record[i] == '\\' && i + 1 < cell->end;
        bool doubled = record[i] == '"' && i + 1 < cell->end && record[i + 1] == '"' && !s->plain;
        if (escape || doubled) i++;
        *to++ = escape ? escaped(record[i]) : record[i];
    }
    cell->end = (uint32_t)(to - record);
}

struct text raw_split_text(const struct raw_split *s, struct raw_cell *cell, char *record)
{
    if (cell->doubled && s->backslash) {
        unescape(s, cell, record);
        cell->doubled = false;
    }
    if (cell->doubled) {
        char *to = record + cell->begin;
        for (size_t i = cell->begin; i < cell->end; i++) {
            *to++ = record[i];
            if (record[i] == '"') i++;
        }
        cell->end = (uint32_t)(to - record);
        cell->doubled = false;
    }
    struct text t = {record + cell->begin, cell->end - cell->begin};
    return s->trim ? raw_text_trim(t) : t;
}

bool raw_split_is_empty_row(struct text line, const char *delimiter)
{
    /* Every line comes here, and its first byte nearly always decides. */
    if (line.n && *line.s != *delimiter && *line.s != ' ' && *line.s != '"') return false;
    size_t n = strlen(delimiter);
    bool quoted = false; /* the current cell is "" */
    for (size_t at = 0; at < line.n;) {
        if (line.n - at >= n && !memcmp(line.s + at, delimiter, n)) {
            at += n;
            quoted = false;
        } else if (line.s[at] == ' ') {
            at++;
        } else if (!quoted && line.n - at >= 2 && !memcmp(line.s + at, "\"\"", 2)) {
            at += 2;
            quoted = true;
        } else {
            return false;
        }
    }
    return true;
}
