/* Sparse text formats: each line has plain values followed by items. The items of
 * libsvm also form one list column, `features`, for data with very many columns.
 *
 *   libsvm   2 qid:10 1:0.3 7:2 # text        column:value; a comment ends the line
 *   libffm   1 0:12:0.5 0:13:1                column:id:weight
 *   vw       1 0.5 tag|user u1 age:3 |a b     |column id:weight ..., as Vowpal Wabbit has it
 *   aliccp   8,1,0,x,2,101^B12^C0.5^A..       column, id and weight between ^A, ^B and ^C
 *
 * `columns` names the plain values. The ids of one column become a list separated by
 * spaces, such as "12:0.5 13:1". */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "data/feature/expr/expr.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "data/raw/format/raw_cells.h"

enum { NO_FRAGMENT = UINT32_MAX, WEIGHT_BYTES = 32 };

/* The separators of a format. */
struct syntax {
    char plain;    /* separates the unnamed values, such as the label, at the start of a line */
    char items;    /* between items */
    char name;     /* separates an item's column name from its id or value */
    char weight;   /* between an id and its weight; '\0': the rest is one value */
    bool all;      /* all the unnamed values at the start of a line are required */
    bool comments; /* an item that begins with # starts a comment */
};

static const struct syntax syntaxes[] = {
    [SOURCE_LIBSVM] = {' ', ' ', ':', '\0', false, true},
    [SOURCE_LIBFFM] = {' ', ' ', ':', ':', false, true},
    [SOURCE_ALICCP] = {',', '\001', '\002', '\003', true, false},
};

/* A column's items may be scattered over the line; each occurrence is a fragment. */
struct fragment {
    struct text text;
    uint32_t next; /* the next fragment of the same column */
};

/* The linked fragments of one column; first is NO_FRAGMENT if it has none. */
struct chain {
    uint32_t first, last;
};

struct raw_sparse {
    struct raw_cells cells;
    const char *const *plain; /* the names of the unnamed values at the start of a line */
    size_t n_plain;
    struct fragment *fragments; /* the fragments of the current row */
    size_t n_fragments, capacity;
    struct chain *chains; /* for each column, its fragments in the current line */
    char *joined;         /* text buffer for columns whose items are scattered over the line */
    size_t joined_capacity;
    char *scaled; /* text buffer for items whose weights a vw namespace has scaled */
    size_t n_scaled, scaled_capacity;
    struct text record;
    struct raw_fault *fault;
    bool bad;
};

const char *const *raw_sparse_plain(const struct source_cfg *source, size_t *n)
{
    static const char *const vw[] = {"label", "importance", "base", "tag"};
    static const char *const aliccp[] = {"sample_id", "click", "conversion", "common_feature_index", "feature_count"};
    bool is_aliccp = source->format == SOURCE_ALICCP;
    *n = source->columns.n;
    if (*n) return source->columns.v;
    *n = is_aliccp ? 5 : source->format == SOURCE_VW ? 4 : 1;
    return is_aliccp ? aliccp : vw;
}

enum status raw_sparse_create(const struct raw_wanted *want, struct raw_sparse **out, struct error *err)
{
    struct raw_sparse *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "sparse reader", sizeof *s);
    enum status st = raw_cells_init(&s->cells, want, err);
    if (st == ST_OK && !(s->chains = mem_array(s->cells.names.n + 1, sizeof *s->chains)))
        st = mem_error(err, "sparse reader", s->cells.names.n * sizeof *s->chains);
    if (st != ST_OK) {
        raw_sparse_destroy(s);
        return st;
    }
    for (size_t i = 0; i < s->cells.names.n; i++) s->chains[i].first = NO_FRAGMENT;
    s->plain = raw_sparse_plain(want->source, &s->n_plain);
    *out = s;
    return ST_OK;
}

void raw_sparse_destroy(struct raw_sparse *s)
{
    if (!s) return;
    raw_cells_close(&s->cells);
    mem_free(s->fragments);
    mem_free(s->chains);
    mem_free(s->joined);
    mem_free(s->scaled);
    mem_free(s);
}

/* Marks the row as bad. `what` is the offending part of the record. */
static enum status reject(struct raw_sparse *s, struct text what, const char *why)
{
    struct raw_fault *fault = s->fault;
    s->bad = true;
    snprintf(fault->why, sizeof fault->why, "%s", why);
    fault->offset = (size_t)(what.s - s->record.s);
    fault->excerpt = what.n ? what : s->record;
    return ST_OK;
}

/* ---- columns from fragments ---- */

static enum status add_fragment(struct raw_sparse *s, size_t index, struct text text, struct error *err)
{
    TRY(ARRAY_NEED(s->fragments, s->capacity, s->n_fragments + 1, "items", err));
    struct chain *chain = &s->chains[index];
    uint32_t i = (uint32_t)s->n_fragments++;
    s->fragments[i] = (struct fragment){text, NO_FRAGMENT};
    if (chain->first == NO_FRAGMENT)
        chain->first = i;
    else
        s->fragments[chain->last].next = i;
    chain->last = i;
    return ST_OK;
}

static enum status add_named(struct raw_sparse *s, struct text name, struct text text, struct error *err)
{
    size_t index;
    if (!name.n) return reject(s, text, "an item has no column name");
    if (!raw_text_is_utf8(name)) return reject(s, name, "invalid UTF-8 in a column's name");
    TRY(raw_cells_find(&s->cells, name, &index, err));
    return index == SIZE_MAX ? ST_OK : add_fragment(s, index, text, err);
}

/* Concatenates a column's fragments with spaces between them. */
static struct text join_fragments(struct raw_sparse *s, uint32_t first, char **at)
{
    struct text all = {*at, 0};
    for (uint32_t i = first; i != NO_FRAGMENT; i = s->fragments[i].next) {
        struct text t = s->fragments[i].text;
        if (i != first) *(*at)++ = ' ';
        memcpy(*at, t.s, t.n);
        *at += t.n;
    }
    all.n = (size_t)(*at - all.s);
    return all;
}

static enum status fill_cells(struct raw_sparse *s, struct error *err)
{
    size_t bytes = 1;
    for (size_t i = 0; i < s->n_fragments; i++) bytes += s->fragments[i].text.n + 1;
    TRY(ARRAY_NEED(s->joined, s->joined_capacity, bytes, "lists", err));
    char *at = s->joined;
    for (size_t i = 0; i < s->cells.names.n; i++) {
        uint32_t first = s->chains[i].first;
        if (first == NO_FRAGMENT) continue;
        struct text text = s->fragments[first].text;
        bool inside = text.s >= s->record.s && text.s < s->record.s + s->record.n;
        size_t offset = inside ? (size_t)(text.s - s->record.s) : 0;
        if (s->fragments[first].next != NO_FRAGMENT) text = join_fragments(s, first, &at);
        raw_cells_put(&s->cells, i, text, offset);
    }
    return ST_OK;
}

/* ---- items that name their column ---- */

static struct text next_token(struct text *rest, char separator, bool *last)
{
    const char *end = memchr(rest->s, separator, rest->n);
    struct text t = {rest->s, end ? (size_t)(end - rest->s) : rest->n};
    *last = end == NULL;
    rest->s += end ? t.n + 1 : t.n;
    rest->n -= end ? t.n + 1 : t.n;
    return t;
}

static enum status read_item(struct raw_sparse *s, const struct syntax *f, struct text item, struct error *err)
{
    char why[64];
    char *end = memchr(item.s, f->name, item.n);
    if (!end) {
        snprintf(why, sizeof why, "an item has no '%s' after its column name", f->name == ':' ? ":" : "\\x02");
        return reject(s, item, why);
    }
    struct text name = {item.s, (size_t)(end - item.s)}, rest = {end + 1, item.n - name.n - 1};
    char *weight = f->weight ? memchr(rest.s, f->weight, rest.n) : NULL;
    if (weight) *weight = ':';
    return add_named(s, name, rest, err);
}

static enum status read_plain(struct raw_sparse *s, const struct syntax *f, struct text *rest, bool *last,
                              struct error *err)
{
    char why[96];
    size_t n = 0;
    while (!*last && n < s->n_plain) {
        struct text before = *rest, value = next_token(rest, f->plain, last);
        if (!f->all && !value.n) continue;
        if (!f->all && (value.s[0] == '#' || memchr(value.s, f->name, value.n))) {
            *rest = before;
            *last = false;
            return ST_OK;
        }
        TRY(add_named(s, raw_text_of(s->plain[n++]), value, err));
    }
    if (!f->all || (n == s->n_plain && !*last)) return ST_OK;
    snprintf(why, sizeof why, "found %zu columns, expected %zu followed by a list of features", n, s->n_plain);
    return reject(s, (struct text){s->record.s + s->record.n, 0}, why);
}

static enum status read_items(struct raw_sparse *s, const struct syntax *f, struct error *err)
{
    struct text rest = s->record;
    bool last = false;
    TRY(read_plain(s, f, &rest, &last, err));
    struct text all = {rest.s, 0};
    while (!last && !s->bad) {
        struct text item = next_token(&rest, f->items, &last);
        if (!item.n) continue;
        if (f->comments && item.s[0] == '#') break;
        bool query = item.n > 4 && !memcmp(item.s, "qid:", 4);
        if (query) all.s = item.s + item.n;
        all.n = (size_t)(item.s + item.n - all.s);
        TRY(read_item(s, f, item, err));
    }
    size_t index = f->weight ? SIZE_MAX : raw_names_find(&s->cells.names, raw_text_of("features"));
    return index == SIZE_MAX || !all.n ? ST_OK : add_fragment(s, index, raw_text_trim(all), err);
}

/* ---- Vowpal Wabbit ---- */

/* Reads the part of a vw line before the first `|`, such as "1 0.5 tag": a label, an importance, a base and a tag.
 * The last value is the tag if no space separates it from the bar, or if it begins with a quote. */
static enum status read_head(struct raw_sparse *s, struct text head, struct error *err)
{
    bool touches = head.n && head.s[head.n - 1] != ' ', last = false;
    size_t n = 0, tag = s->n_plain - 1;
    while (!last) {
        struct text value = next_token(&head, ' ', &last);
        if (!value.n) continue;
        bool quoted = value.s[0] == '\'', is_tag = n && last && touches;
        if (quoted) value = (struct text){value.s + 1, value.n - 1};
        if (!quoted && !is_tag && n >= tag)
            return reject(s, value,
                          "too many values before '|': expected at most a label, an "
                          "importance, a base and a tag");
        TRY(add_named(s, raw_text_of(s->plain[quoted || is_tag ? tag : n]), value, err));
        n++;
    }
    return ST_OK;
}

/* Rewrites the items of a Vowpal Wabbit namespace that has a weight, `factor`, so that each item's own weight is
 * multiplied by it. For example, "a b:3" with the factor 2 becomes "a:2 b:6". */
static enum status scale(struct raw_sparse *s, struct text *items, struct text factor)
{
    struct value v;
    double by = 1, weight;
    if (!text_number(factor, &v) || !value_number(&v, &by))
        return reject(s, factor, "the weight of a namespace is " VALUES_NOT_A_NUMBER);
    char *begin = s->scaled + s->n_scaled, *at = begin;
    bool last = false;
    while (!last) {
        struct text item = next_token(items, ' ', &last);
        const char *colon = memrchr(item.s, ':', item.n);
        struct text own =
            colon ? (struct text){colon + 1, item.n - (size_t)(colon + 1 - item.s)} : (struct text){"1", 1};
        if (!item.n) continue;
        if (!text_number(own, &v) || !value_number(&v, &weight))
            return reject(s, own, "the weight of a feature is " VALUES_NOT_A_NUMBER);
        size_t n = colon ? (size_t)(colon - item.s) : item.n;
        if (at > begin) *at++ = ' ';
        memcpy(at, item.s, n);
        at += n;
        at += snprintf(at, WEIGHT_BYTES, ":%.9g", by * weight);
    }
    *items = (struct text){begin, (size_t)(at - begin)};
    s->n_scaled += items->n;
    assert(s->n_scaled <= s->scaled_capacity);
    return ST_OK;
}

/* Reserves room for the items with scaled weights. At worst every second byte of the record is an item that gets a
 * weight. */
static enum status reserve_scaled(struct raw_sparse *s, struct error *err)
{
    size_t bytes = (s->record.n / 2 + 1) * (WEIGHT_BYTES + 4);
    return ARRAY_NEED(s->scaled, s->scaled_capacity, bytes, "items", err);
}

/* Reads a namespace of vw: "user u1 age:3", "user:0.5 u1", or " u1 age:3" of the one without a name. */
static enum status read_namespace(struct raw_sparse *s, struct text items, struct error *err)
{
    bool last;
    struct text name = next_token(&items, ' ', &last);
    const char *colon = memchr(name.s, ':', name.n);
    if (colon) {
        struct text factor = {colon + 1, name.n - (size_t)(colon + 1 - name.s)};
        if (!s->n_scaled) TRY(reserve_scaled(s, err));
        name.n = (size_t)(colon - name.s);
        TRY(scale(s, &items, factor));
    }
    items = raw_text_trim(items);
    if (s->bad || !items.n) return ST_OK;
    return add_named(s, name.n ? name : raw_text_of("features"), items, err);
}

static enum status read_vw(struct raw_sparse *s, struct error *err)
{
    struct text rest = s->record;
    bool last;
    struct text head = next_token(&rest, '|', &last);
    if (last) return reject(s, head, "expected '|' before the features");
    TRY(read_head(s, head, err));
    while (!last && !s->bad) TRY(read_namespace(s, next_token(&rest, '|', &last), err));
    return ST_OK;
}

/* ---- the row ---- */

enum status raw_sparse_parse(struct raw_sparse *s, struct text record, enum raw_parsed *parsed, struct raw_fault *fault,
                             struct error *err)
{
    enum source_format format = s->cells.want.source->format;
    const struct syntax *syntax = &syntaxes[format];
    struct text trimmed = raw_text_trim(record);
    *parsed = PARSED_BLANK;
    if (!trimmed.n || (syntax->comments && trimmed.s[0] == '#')) return ST_OK;
    if (format != SOURCE_ALICCP)
        for (char *c = (char *)record.s; c < record.s + record.n; c++)
            if (*c == '\t') *c = ' ';
    s->record = record;
    s->fault = fault;
    s->bad = false;
    s->n_fragments = s->n_scaled = 0;
    raw_cells_clear(&s->cells);
    TRY(format == SOURCE_VW ? read_vw(s, err) : read_items(s, syntax, err));
    if (!s->bad) TRY(fill_cells(s, err));
    for (size_t i = 0; i < s->cells.names.n; i++) s->chains[i].first = NO_FRAGMENT;
    *parsed = s->bad ? PARSED_BAD : PARSED_ROW;
    return ST_OK;
}

const struct raw_field *raw_sparse_fields(const struct raw_sparse *s)
{
    return s->cells.fields;
}

size_t raw_sparse_offset(const struct raw_sparse *s, size_t column)
{
    return s->cells.offset[column];
}
