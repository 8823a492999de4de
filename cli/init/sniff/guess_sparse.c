/* Detects the formats whose values carry their names: slot text, libsvm, libffm, Vowpal
 * Wabbit and Ali-CCP. A format is accepted when nearly all lines fit it, so a few bad
 * rows do no harm. */
#include <assert.h>
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "common/base/containers/sets.h"
#include "common/base/text/raw_text.h"
#include "data/raw/raw_reader.h"

enum { MAX_FIXED = 64 };

/* Counts from reading the first lines as slot text, whose items are name:value. The separator is NULL if they are
 * not slot text. */
struct slot_counts {
    const char *separator;
    size_t fixed;           /* values without a name at the start of each line */
    size_t items;           /* the number of name:value pairs in all these lines */
    size_t n_left, n_right; /* numbers of distinct texts on each side of the colon in name:value */
    size_t ascending;       /* lines whose names are ascending integers */
};

/* Splits off the text up to the separator. After the last item, rest->s is NULL. */
static bool next_item(struct text *rest, char separator, struct text *item)
{
    if (!rest->s) return false;
    const char *stop = memchr(rest->s, separator, rest->n);
    *item = (struct text){rest->s, stop ? (size_t)(stop - rest->s) : rest->n};
    *rest = stop ? (struct text){stop + 1, rest->n - item->n - 1} : (struct text){0};
    return true;
}

/* Whether the text before the first colon shows a table with a list in one cell, as in
 * 0,35,t17:0.5 or in a cell that opens with a quote. */
static bool has_cells(const char *item, const char *colon)
{
    for (const char *c = item; c < colon; c++)
        if (strchr(",;|\t", *c)) return true;
    return *item == '"';
}

/* Whether the line is slot text: plain values first, and then only items with a colon. */
static bool is_slot_line(struct text line, char separator, size_t *fixed, size_t *items)
{
    *fixed = *items = 0;
    for (struct text t; next_item(&line, separator, &t);) {
        const char *colon = memchr(t.s, ':', t.n);
        if (colon && !*items && (*t.s == '"' || !*fixed) && has_cells(t.s, colon)) return false;
        if (colon && colon > t.s && colon + 1 < t.s + t.n)
            ++*items;
        else if (t.n && *items)
            return false;
        else if (t.n)
            ++*fixed;
    }
    return *items > 0 && *fixed <= MAX_FIXED;
}

/* Whether the names are ascending column numbers, as in "1:0.5 7:2 12:0.25". */
static bool is_ascending(struct text line, char separator)
{
    uint64_t last = 0;
    size_t items = 0;
    for (struct text t; next_item(&line, separator, &t);) {
        const char *colon = memchr(t.s, ':', t.n);
        if (!colon) continue;
        uint64_t number = 0;
        for (const char *c = t.s; c < colon; c++) {
            if (*c < '0' || *c > '9' || number > UINT32_MAX) return false;
            number = 10 * number + (uint64_t)(*c - '0');
        }
        if (items++ && number <= last) return false;
        last = number;
    }
    return items > 0;
}

/* Counts the distinct texts before and after the colons. Names repeat from line to line more
 * than values do, which tells the order of name and value. */
static enum status count_sides(const struct first_lines *l, struct slot_counts *counts, struct error *err)
{
    struct text_set left = {0}, right = {0};
    bool ok = true;
    for (size_t i = 0; ok && i < l->n; i++) {
        counts->ascending += is_ascending(l->v[i], counts->separator[0]);
        for (struct text rest = l->v[i], t; ok && next_item(&rest, counts->separator[0], &t);) {
            const char *first = memchr(t.s, ':', t.n), *last = memrchr(t.s, ':', t.n);
            if (!first) continue;
            struct text before = {t.s, (size_t)(first - t.s)};
            struct text after = {last + 1, (size_t)(t.s + t.n - last - 1)};
            ok = text_set_add(&left, before) != SET_NONE && text_set_add(&right, after) != SET_NONE;
        }
    }
    counts->n_left = left.n;
    counts->n_right = right.n;
    text_set_close(&left);
    text_set_close(&right);
    return ok ? ST_OK : mem_error(err, "slot names", l->text.n);
}

/* Whether `part` is at least 95% of `whole`. */
static bool nearly_all(size_t part, size_t whole)
{
    return whole && 20 * part >= 19 * whole;
}

/* Whether the first line is a header: it has no colon, and as many delimiters as the
 * others. */
static bool has_header(const struct first_lines *l)
{
    if (l->n < 2 || memchr(l->v[0].s, ':', l->v[0].n)) return false;
    for (const char *sign = "\t,;|"; *sign; sign++) {
        size_t n = guess_count_char(l->v[0], *sign), same = 0;
        for (size_t i = 1; i < l->n; i++) same += guess_count_char(l->v[i], *sign) == n;
        if (n && nearly_all(same, l->n - 1)) return true;
    }
    return false;
}

static enum status detect_slots(const struct first_lines *l, struct slot_counts *counts, struct error *err)
{
    static const char *const separators[] = {" ", "\t", ",", ";"};
    *counts = (struct slot_counts){0};
    if (has_header(l)) return ST_OK;
    for (size_t s = 0; s < 4; s++) {
        size_t first_fixed = 0, good = 0, total = 0;
        for (size_t i = 0; i < l->n; i++) {
            size_t fixed, items;
            if (!is_slot_line(l->v[i], separators[s][0], &fixed, &items)) continue;
            if (!good) first_fixed = fixed;
            if (fixed != first_fixed) continue;
            good++;
            total += items;
        }
        if (!nearly_all(good, l->n) || 2 * total < 3 * good || total <= counts->items) continue;
        *counts = (struct slot_counts){separators[s], first_fixed, total, 0, 0, 0};
    }
    return counts->separator ? count_sides(l, counts, err) : ST_OK;
}

/* Names the n unnamed values that begin each line: by --columns, or else fixed1, fixed2, ... */
static enum status name_fixed(struct guess *g, size_t n, const struct guess_request *q, const char *path,
                              struct list_cfg *out, struct error *err)
{
    if (q->columns.n && q->columns.n != n)
        return error_set(err, ST_USAGE,
                         "--columns has %zu names, but each line of %s has %zu unnamed "
                         "values before its features",
                         q->columns.n, path, n);
    if (q->columns.n) return guess_copy_list(g, q->columns.v, n, out, err);
    *out = (struct list_cfg){arena_take(g->arena, n + 1, sizeof *out->v), n, {0}};
    if (!out->v) return guess_no_memory(err);
    for (size_t i = 0; i < n; i++) out->v[i] = guess_print(g, "fixed%zu", i + 1);
    return ST_OK;
}

static enum status use_slot_format(struct guess *g, struct source_cfg *source, const struct slot_counts *counts,
                                   size_t n_lines, const struct guess_request *q, const char *path, struct error *err)
{
    assert(counts->separator);
    const bool rising = nearly_all(counts->ascending, n_lines);
    source->format = SOURCE_SLOT;
    struct slot_cfg *slot = &g->data.slot;
    slot->separator = counts->separator;
    slot->order = counts->n_left <= counts->n_right || rising ? SLOT_NAME_FIRST : SLOT_VALUE_FIRST;
    g->sparse = rising && counts->fixed == 1;
    return name_fixed(g, counts->fixed, q, path, &slot->fixed, err);
}

/* ---- libsvm, LETOR, libffm ---- */

/* Counts that tell libsvm and libffm from other formats. */
struct item_counts {
    size_t lines;
    size_t rising, queries, comments; /* lines with ascending names, qid:, a # comment */
    size_t odd;                       /* lines of another form than the first */
    size_t fixed;                     /* unnamed values at the start of the first line */
    size_t all, numbers, triples;     /* counts of all items, of name:number, and of field:id:number */
    size_t clocks, whole, large;      /* times of day; integer values; values above 1000 */
};

static bool next_token(struct text *rest, struct text *token)
{
    while (rest->n && raw_text_is_blank(rest->s[0])) rest->s++, rest->n--;
    size_t n = 0;
    while (n < rest->n && !raw_text_is_blank(rest->s[n])) n++;
    *token = (struct text){rest->s, n};
    rest->s += n;
    rest->n -= n;
    return n > 0;
}

/* Whether the text consists of digits only. */
static bool is_index(struct text t, double *number)
{
    struct value v;
    for (size_t i = 0; i < t.n; i++)
        if (t.s[i] < '0' || t.s[i] > '9') return false;
    return t.n && text_number(t, &v) && value_number(&v, number);
}

/* Whether the item is a time of day, such as 12:30:45. */
static bool is_time_of_day(struct text t)
{
    if (t.n != 8 || t.s[2] != ':' || t.s[5] != ':') return false;
    return t.s[0] <= '2' && t.s[3] <= '5' && t.s[6] <= '5';
}

/* Counts an item of the form name:value or field:id:value. */
static void add_item(struct item_counts *counts, struct text item, const char *colon, double *last, bool *rising)
{
    enum { LARGE = 1000 };
    const char *end = memrchr(item.s, ':', item.n);
    struct text value = {end + 1, item.n - (size_t)(end + 1 - item.s)};
    struct value v;
    double index, x;
    bool number = text_number(value, &v) && value_number(&v, &x);
    counts->all++;
    counts->clocks += is_time_of_day(item);
    counts->numbers += number && end == colon;
    counts->triples += number && end != colon;
    counts->whole += is_index(value, &x);
    counts->large += number && x > LARGE;
    *rising &= is_index((struct text){item.s, (size_t)(colon - item.s)}, &index) && index > *last;
    if (*rising) *last = index;
}

static void count_items(const struct first_lines *l, struct item_counts *counts)
{
    *counts = (struct item_counts){0};
    for (size_t i = 0; i < l->n; i++) {
        struct text rest = l->v[i], token;
        size_t plain = 0, items = 0;
        double last = -1;
        bool rising = true, query = false, comment = false, odd = false;
        while (!comment && next_token(&rest, &token)) {
            const char *colon = memchr(token.s, ':', token.n);
            comment = token.s[0] == '#';
            if (comment) continue;
            if (!colon)
                plain += !items && !query;
            else if (!items && token.n > 4 && !memcmp(token.s, "qid:", 4))
                query = true;
            else if (++items)
                add_item(counts, token, colon, &last, &rising);
            odd |= !colon && (items || query);
        }
        if (!plain && !items) continue;
        if (!counts->lines++) counts->fixed = plain;
        counts->rising += rising;
        counts->queries += query;
        counts->comments += comment;
        counts->odd += odd || plain != counts->fixed;
    }
}

/* Whether the items are libsvm's: numbered columns with numeric values. If the values are mostly large integers,
 * they are more likely the ids of slot text. */
static bool is_libsvm(const struct item_counts *counts)
{
    bool enough = 2 * counts->all >= 3 * counts->lines, even = 20 * counts->odd <= counts->lines;
    bool ids = counts->whole == counts->all && 2 * counts->large > counts->all;
    bool marked = nearly_all(counts->queries, counts->lines) || counts->comments;
    return even && counts->fixed && nearly_all(counts->numbers, counts->all) &&
           (marked || (enough && nearly_all(counts->rising, counts->lines) && !ids));
}

static bool is_libffm(const struct item_counts *counts)
{
    return counts->fixed == 1 && 20 * counts->odd <= counts->lines && nearly_all(counts->triples, counts->all) &&
           counts->all >= 2 * counts->lines;
}

/* ---- Vowpal Wabbit ---- */

/* Whether the text before the first bar has the form "label importance tag". */
static bool is_vw_head(struct text head)
{
    struct text token;
    struct value v;
    bool touches = head.n && !raw_text_is_blank(head.s[head.n - 1]);
    size_t n = 0;
    for (; next_token(&head, &token); n++)
        if (!n && token.s[0] != '\'' && !text_number(token, &v)) return false;
    return n <= 4 && (n != 1 || !touches);
}

/* The Vowpal Wabbit namespaces in the inspected lines. Only the first MAX_NAMESPACES are counted, since a file with
 * more is really a table whose cells are separated by bars. */
enum { MAX_NAMESPACES = 256 };
struct vw_namespaces {
    struct text_set names;
    struct {
        size_t lines, full; /* lines with this namespace; those where features follow it */
    } v[MAX_NAMESPACES];
};

/* Whether a word after a bar is a namespace of Vowpal Wabbit: features follow it somewhere, or it occurs in most
 * lines, and may get features later in the file. Lone words that change from line to line are instead the cells of a
 * table separated by bars. */
static bool is_namespace(const struct vw_namespaces *s, struct text name, size_t n_lines)
{
    size_t index = text_set_find(&s->names, name);
    return index < MAX_NAMESPACES && (s->v[index].full || 2 * s->v[index].lines > n_lines);
}

/* Reads the section after *bar, "name a b:2" or the unnamed " a b", and moves *bar to the
 * next one. Returns its number of features. */
static size_t next_namespace(const char **bar, const char *end, struct text *name)
{
    const char *begin = *bar + 1;
    *bar = memchr(begin, '|', (size_t)(end - begin));
    struct text part = {begin, (size_t)((*bar ? *bar : end) - begin)}, token;
    size_t n = 0;
    *name = (struct text){"", 0};
    if (part.n && !raw_text_is_blank(part.s[0])) (void)next_token(&part, name);
    while (next_token(&part, &token)) n++;
    return n;
}

static enum status count_namespaces(const struct first_lines *l, struct vw_namespaces *s, struct error *err)
{
    struct text name;
    for (size_t i = 0; i < l->n; i++) {
        const char *bar = memchr(l->v[i].s, '|', l->v[i].n);
        while (bar) {
            size_t n = next_namespace(&bar, l->v[i].s + l->v[i].n, &name);
            if (!name.n) continue;
            size_t index = text_set_add(&s->names, name);
            if (index == SET_NONE) return mem_error(err, "namespaces", name.n);
            if (index >= MAX_NAMESPACES) continue;
            s->v[index].lines++;
            s->v[index].full += n > 0;
        }
    }
    return ST_OK;
}

/* Whether line i is in Vowpal Wabbit's format, with at most one unnamed namespace. Adds its features to *features. */
static bool is_vw_line(const struct first_lines *l, size_t i, const struct vw_namespaces *s, size_t *features)
{
    struct text line = l->v[i], name;
    const char *bar = memchr(line.s, '|', line.n);
    size_t unnamed = 0;
    if (!bar || !is_vw_head((struct text){line.s, (size_t)(bar - line.s)})) return false;
    while (bar) {
        size_t n = next_namespace(&bar, line.s + line.n, &name);
        unnamed += !name.n;
        if (name.n && !n && !is_namespace(s, name, l->n)) return false;
        *features += n;
    }
    return unnamed <= 1;
}

static enum status is_vw(const struct first_lines *l, bool *yes, struct error *err)
{
    struct vw_namespaces s = {0};
    size_t good = 0, features = 0;
    enum status st = count_namespaces(l, &s, err);
    for (size_t i = 0; st == ST_OK && i < l->n; i++) good += is_vw_line(l, i, &s, &features);
    text_set_close(&s.names);
    *yes = nearly_all(good, l->n) && features > l->n;
    return st;
}

/* ---- Ali-CCP ---- */

/* Returns the number of unnamed values before the features of an Ali-CCP line, or 0 for another format. */
static size_t aliccp_plain(struct text line)
{
    const char *name = memchr(line.s, '\002', line.n);
    size_t commas = 0;
    if (!name || !memchr(name, '\003', line.n - (size_t)(name - line.s))) return 0;
    for (const char *c = line.s; c < name; c++) commas += *c == ',';
    return commas;
}

static bool is_aliccp(const struct first_lines *l, size_t *plain)
{
    size_t good = 0;
    *plain = 0;
    for (size_t i = 0; i < l->n; i++) {
        size_t n = aliccp_plain(l->v[i]);
        if (!*plain) *plain = n;
        good += n && n == *plain;
    }
    return 2 * good > l->n;
}

/* ---- choosing the format ---- */

/* Sets source->columns to names for the n unnamed values that begin each line: those of --columns, or fixed1, fixed2
 * and so on. `usual` says that the format has default names for these values. Those are kept unless --columns is
 * given, or a label mentions fixed1. */
static enum status name_plain(struct guess *g, struct source_cfg *source, size_t n, bool usual,
                              const struct guess_request *q, const char *path, struct error *err)
{
    bool asked = false;
    for (size_t i = 0; i < q->labels.n; i++) asked |= strstr(q->labels.v[i], "fixed1") != NULL;
    source->columns = q->columns;
    if (!q->columns.n && usual && !asked) return ST_OK;
    return name_fixed(g, n, q, path, &source->columns, err);
}

enum status guess_sparse(struct guess *g, struct source_cfg *source, const struct first_lines *l,
                         const struct guess_request *q, const char *path, bool *taken, struct error *err)
{
    struct slot_counts slots;
    struct item_counts counts;
    size_t plain;
    count_items(l, &counts);
    *taken = true;
    source->header = false;
    if (is_aliccp(l, &plain)) {
        source->format = SOURCE_ALICCP;
        return name_plain(g, source, plain, plain == 5, q, path, err);
    }
    TRY(is_vw(l, taken, err));
    if (*taken) {
        source->format = SOURCE_VW;
        source->columns = q->columns;
        return ST_OK;
    }
    *taken = true;
    if (!nearly_all(counts.clocks, counts.all) && (is_libsvm(&counts) || is_libffm(&counts))) {
        source->format = is_libffm(&counts) ? SOURCE_LIBFFM : SOURCE_LIBSVM;
        g->sparse = true;
        return name_plain(g, source, counts.fixed, counts.fixed == 1, q, path, err);
    }
    *taken = false;
    if (nearly_all(counts.clocks, counts.all)) return ST_OK; /* times of day in a table */
    TRY(detect_slots(l, &slots, err));
    *taken = slots.separator != NULL;
    return *taken ? use_slot_format(g, source, &slots, l->n, q, path, err) : ST_OK;
}

enum guess_said guess_says(const struct guess *g, const struct source_cfg *source, const char *name)
{
    for (const struct guess_typed *t = g->typed; t; t = t->next)
        if (!strcmp(t->name, name)) return t->said;
    if (source->format < SOURCE_LIBSVM) return SAID_NOTHING;
    size_t n;
    const char *const *plain = raw_sparse_plain(source, &n);
    bool usual = !source->columns.n || source->format == SOURCE_ALICCP;
    for (size_t k = 0; k < n; k++) {
        if (strcmp(plain[k], name) != 0) continue;
        if (usual && !strcmp(name, "importance")) return SAID_WEIGHT;
        bool mark = !strcmp(name, "base") || !strcmp(name, "tag") || !strcmp(name, "sample_id") ||
                    !strncmp(name, "common_feature", 14) || !strcmp(name, "feature_count");
        return usual && mark ? SAID_MARK : SAID_NOTHING;
    }
    if (source->format != SOURCE_LIBSVM || !strcmp(name, "features")) return SAID_BAG;
    return strcmp(name, "qid") ? SAID_NUMBER : SAID_GROUP;
}
