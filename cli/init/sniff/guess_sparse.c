/* Lines whose values carry their names: slot text, libsvm, libffm, Vowpal Wabbit, Ali-CCP. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "common/base/text/raw_text.h"
#include "data/raw/raw_names.h"
#include "data/raw/raw_reader.h"

enum { MAX_FIXED = 64 };

struct slot_look {
    const char *separator;
    size_t fixed;           /* leading plain values of each line */
    size_t items;           /* with a colon */
    size_t n_left, n_right; /* distinct texts on the two sides of it */
    size_t ascending;       /* lines whose left sides are whole numbers that rise */
};

/* 0,35,t17:0.5 is three cells of a table, of which the last is a list: t17:0.5 t8:1.4. So is the
 * cell that begins with "t17:0.5, in quotes. */
static bool has_cells(const char *item, const char *colon)
{
    for (const char *c = item; c < colon; c++)
        if (strchr(",;|\t", *c)) return true;
    return *item == '"';
}

/* Plain values, then items with a colon only. */
static bool is_slot_line(struct text line, char separator, size_t *fixed, size_t *items)
{
    *fixed = *items = 0;
    const char *at = line.s, *end = line.s + line.n;
    while (at <= end) {
        const char *stop = memchr(at, separator, (size_t)(end - at));
        if (!stop) stop = end;
        size_t n = (size_t)(stop - at);
        const char *colon = n ? memchr(at, ':', n) : NULL;
        if (colon && !*items && (*at == '"' || !*fixed) && has_cells(at, colon))
            return false;
        if (colon && colon > at && colon + 1 < stop)
            ++*items;
        else if (n && *items)
            return false;
        else if (n)
            ++*fixed;
        at = stop + 1;
    }
    return *items > 0 && *fixed <= MAX_FIXED;
}

/* "1:0.5 7:2 12:0.25", as libsvm writes numbered columns. */
static bool is_ascending(struct text line, char separator)
{
    const char *at = line.s, *end = line.s + line.n;
    uint64_t last = 0;
    size_t items = 0;
    while (at < end) {
        const char *stop = memchr(at, separator, (size_t)(end - at));
        if (!stop) stop = end;
        const char *colon = memchr(at, ':', (size_t)(stop - at));
        uint64_t number = 0;
        for (const char *c = at; colon && c < colon; c++) {
            if (*c < '0' || *c > '9' || number > UINT32_MAX) return false;
            number = 10 * number + (uint64_t)(*c - '0');
        }
        if (colon && items++ && number <= last) return false;
        if (colon) last = number;
        at = stop + 1;
    }
    return items > 0;
}

/* Texts on both sides of the items' colons. */
static enum status count_sides(const struct lines *l, struct slot_look *look,
                               struct error *err)
{
    struct raw_names left, right;
    TRY(raw_names_init(&left, err));
    enum status st = raw_names_init(&right, err);
    for (size_t i = 0; st == ST_OK && i < l->n; i++) {
        const char *at = l->v[i].s, *end = at + l->v[i].n;
        look->ascending += is_ascending(l->v[i], look->separator[0]);
        while (st == ST_OK && at <= end) {
            const char *stop = memchr(at, look->separator[0], (size_t)(end - at));
            if (!stop) stop = end;
            const char *first = memchr(at, ':', (size_t)(stop - at));
            const char *last = memrchr(at, ':', (size_t)(stop - at));
            size_t place;
            if (first)
                st = raw_names_add(&left, (struct text){at, (size_t)(first - at)}, &place,
                                   err);
            if (first && st == ST_OK)
                st = raw_names_add(&right,
                                   (struct text){last + 1, (size_t)(stop - last - 1)},
                                   &place, err);
            at = stop + 1;
        }
    }
    look->n_left = left.n;
    look->n_right = right.n;
    raw_names_close(&left);
    raw_names_close(&right);
    return st;
}

static bool most(size_t part, size_t whole)
{
    return whole && 20 * part >= 19 * whole;
}

static size_t count_signs(struct text t, char sign)
{
    size_t n = 0;
    for (size_t i = 0; i < t.n; i++) n += t.s[i] == sign;
    return n;
}

/* A first line without a colon, parted as the others are: names of columns. */
static bool is_headed(const struct lines *l)
{
    if (l->n < 2 || memchr(l->v[0].s, ':', l->v[0].n)) return false;
    for (const char *sign = "\t,;|"; *sign; sign++) {
        size_t n = count_signs(l->v[0], *sign), same = 0;
        for (size_t i = 1; i < l->n; i++) same += count_signs(l->v[i], *sign) == n;
        if (n && most(same, l->n - 1)) return true;
    }
    return false;
}

static enum status look_for_slots(const struct lines *l, struct slot_look *look,
                                  struct error *err)
{
    static const char *const separators[] = {" ", "\t", ",", ";"};
    *look = (struct slot_look){0};
    if (is_headed(l)) return ST_OK;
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
        if (20 * good < 19 * l->n || 2 * total < 3 * good || total <= look->items)
            continue;
        *look = (struct slot_look){separators[s], first_fixed, total, 0, 0, 0};
    }
    return look->separator ? count_sides(l, look, err) : ST_OK;
}

/* Names repeat from line to line, values less so. */
static enum status take_slots(struct guess *g, struct source_cfg *source,
                              const struct slot_look *look, size_t n_lines,
                              const struct guess_request *q, const char *path,
                              struct error *err)
{
    const bool rising = 20 * look->ascending >= 19 * n_lines;
    source->format = SOURCE_SLOT;
    source->header = false;
    struct slot_cfg *slot = &g->data.slot;
    slot->separator = look->separator;
    slot->order =
        look->n_left <= look->n_right || rising ? SLOT_NAME_FIRST : SLOT_VALUE_FIRST;
    g->sparse = rising && look->fixed == 1;
    if (q->columns.n && q->columns.n != look->fixed)
        return error_set(err, ST_USAGE,
                         "--columns has %zu names, the lines of %s begin with "
                         "%zu plain values",
                         q->columns.n, path, look->fixed);
    slot->fixed.v = arena_take(g->arena, look->fixed + 1, sizeof *slot->fixed.v);
    if (!slot->fixed.v) return guess_no_memory(err);
    for (size_t i = 0; i < look->fixed; i++) {
        slot->fixed.v[i] =
            q->columns.n ? q->columns.v[i] : guess_print(g, "fixed%zu", i + 1);
        if (!slot->fixed.v[i]) return guess_no_memory(err);
    }
    slot->fixed.n = look->fixed;
    return ST_OK;
}

/* ---- libsvm, LETOR, libffm ---- */

/* What the items of the lines look like. */
struct items_look {
    size_t lines, rising, queries, comments; /* lines with that */
    size_t odd;                              /* lines of another form than the first */
    size_t fixed;                            /* plain values of the first line */
    size_t numbers, triples, clocks, whole, large, all; /* items */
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

/* Whole and not negative, up to 2^53. */
static bool is_index(struct text t, double *number)
{
    struct value v;
    for (size_t i = 0; i < t.n; i++)
        if (t.s[i] < '0' || t.s[i] > '9') return false;
    return t.n && text_number(t, &v) && value_number(&v, number);
}

/* 12:30:45 */
static bool is_clock(struct text t)
{
    if (t.n != 8 || t.s[2] != ':' || t.s[5] != ':') return false;
    return t.s[0] <= '2' && t.s[3] <= '5' && t.s[6] <= '5';
}

/* name:value or field:id:value. */
static void add_item(struct items_look *look, struct text item, const char *colon,
                     double *last, bool *rising)
{
    enum { LARGE = 1000 };
    const char *end = memrchr(item.s, ':', item.n);
    struct text value = {end + 1, item.n - (size_t)(end + 1 - item.s)};
    struct value v;
    double index, x;
    bool number = text_number(value, &v) && value_number(&v, &x);
    look->all++;
    look->clocks += is_clock(item);
    look->numbers += number && end == colon;
    look->triples += number && end != colon;
    look->whole += is_index(value, &x);
    look->large += number && x > LARGE;
    *rising &= is_index((struct text){item.s, (size_t)(colon - item.s)}, &index) &&
               index > *last;
    if (*rising) *last = index;
}

static void look_at_items(const struct lines *l, struct items_look *look)
{
    *look = (struct items_look){0};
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
                add_item(look, token, colon, &last, &rising);
            odd |= !colon && (items || query);
        }
        if (!plain && !items) continue;
        if (!look->lines++) look->fixed = plain;
        look->rising += rising;
        look->queries += query;
        look->comments += comment;
        look->odd += odd || plain != look->fixed;
    }
}

/* Numbered columns and their numbers. Large whole numbers everywhere are rather ids of slots. */
static bool is_libsvm(const struct items_look *look)
{
    bool enough = 2 * look->all >= 3 * look->lines, even = 20 * look->odd <= look->lines;
    bool ids = look->whole == look->all && 2 * look->large > look->all;
    bool marked = most(look->queries, look->lines) || look->comments;
    return even && look->fixed && most(look->numbers, look->all) &&
           (marked || (enough && most(look->rising, look->lines) && !ids));
}

static bool is_libffm(const struct items_look *look)
{
    return look->fixed == 1 && 20 * look->odd <= look->lines &&
           most(look->triples, look->all) && look->all >= 2 * look->lines;
}

/* ---- Vowpal Wabbit ---- */

/* "1 0.5 tag" in front of the first bar. */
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

/* Names behind bars, and how lines have them. */
struct namespaces {
    struct raw_names names;
    struct {
        size_t lines, full; /* with the name; with features behind it */
    } v[256];               /* of the first names: a table has more of them */
};

/* One that is always empty in these lines may have features later; single words that change from
 * line to line are values of a table that bars part. */
static bool is_namespace(const struct namespaces *s, struct text name, size_t n_lines)
{
    size_t place = raw_names_find(&s->names, name);
    return place < 256 && (s->v[place].full || 2 * s->v[place].lines > n_lines);
}

/* The part behind a bar: "name a b:2", " a b" without a name. Gives how many features it has. */
static size_t cut_namespace(const char **bar, const char *end, struct text *name)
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

static enum status count_namespaces(const struct lines *l, struct namespaces *s,
                                    struct error *err)
{
    struct text name;
    size_t place;
    for (size_t i = 0; i < l->n; i++) {
        const char *bar = memchr(l->v[i].s, '|', l->v[i].n);
        while (bar) {
            size_t n = cut_namespace(&bar, l->v[i].s + l->v[i].n, &name);
            if (!name.n) continue;
            TRY(raw_names_add(&s->names, name, &place, err));
            if (place >= 256) continue;
            s->v[place].lines++;
            s->v[place].full += n > 0;
        }
    }
    return ST_OK;
}

/* One namespace at most has no name. */
static bool is_vw_line(const struct lines *l, size_t i, const struct namespaces *s,
                       size_t *features)
{
    struct text line = l->v[i], name;
    const char *bar = memchr(line.s, '|', line.n);
    size_t unnamed = 0;
    if (!bar || !is_vw_head((struct text){line.s, (size_t)(bar - line.s)})) return false;
    while (bar) {
        size_t n = cut_namespace(&bar, line.s + line.n, &name);
        unnamed += !name.n;
        if (name.n && !n && !is_namespace(s, name, l->n)) return false;
        *features += n;
    }
    return unnamed <= 1;
}

static enum status is_vw(const struct lines *l, bool *yes, struct error *err)
{
    struct namespaces s = {0};
    size_t good = 0, features = 0;
    TRY(raw_names_init(&s.names, err));
    enum status st = count_namespaces(l, &s, err);
    for (size_t i = 0; st == ST_OK && i < l->n; i++)
        good += is_vw_line(l, i, &s, &features);
    raw_names_close(&s.names);
    *yes = most(good, l->n) && features > l->n;
    return st;
}

/* ---- Ali-CCP ---- */

/* Plain values before the list of features, 0: no such line. */
static size_t aliccp_plain(struct text line)
{
    const char *name = memchr(line.s, '\002', line.n);
    size_t commas = 0;
    if (!name || !memchr(name, '\003', line.n - (size_t)(name - line.s))) return 0;
    for (const char *c = line.s; c < name; c++) commas += *c == ',';
    return commas;
}

static bool is_aliccp(const struct lines *l, size_t *plain)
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

/* ---- which of them ---- */

/* Names of the plain values: those given, or "fixed1", if a label asks for it as it is called in
 * slot text. None are listed where they have the usual ones. */
static enum status name_plain(struct guess *g, struct source_cfg *source, size_t n,
                              bool usual, const struct guess_request *q, const char *path,
                              struct error *err)
{
    bool asked = false;
    for (size_t i = 0; i < q->labels.n; i++)
        asked |= strstr(q->labels.v[i], "fixed1") != NULL;
    source->columns = q->columns;
    if (q->columns.n && q->columns.n != n)
        return error_set(
            err, ST_USAGE,
            "--columns has %zu names, the lines of %s begin with %zu plain values",
            q->columns.n, path, n);
    if (q->columns.n || (usual && !asked)) return ST_OK;
    source->columns.v = arena_take(g->arena, n, sizeof *source->columns.v);
    if (!source->columns.v) return guess_no_memory(err);
    for (size_t i = 0; i < n; i++)
        if (!(source->columns.v[i] = guess_print(g, "fixed%zu", i + 1)))
            return guess_no_memory(err);
    source->columns.n = n;
    return ST_OK;
}

enum status guess_sparse(struct guess *g, struct source_cfg *source,
                         const struct lines *l, const struct guess_request *q,
                         const char *path, bool *taken, struct error *err)
{
    struct slot_look slots;
    struct items_look look;
    size_t plain;
    look_at_items(l, &look);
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
    if (!most(look.clocks, look.all) && (is_libsvm(&look) || is_libffm(&look))) {
        source->format = is_libffm(&look) ? SOURCE_LIBFFM : SOURCE_LIBSVM;
        g->sparse = true;
        return name_plain(g, source, look.fixed, look.fixed == 1, q, path, err);
    }
    *taken = false;
    if (most(look.clocks, look.all)) return ST_OK; /* times of day in a table */
    TRY(look_for_slots(l, &slots, err));
    *taken = slots.separator != NULL;
    return *taken ? take_slots(g, source, &slots, l->n, q, path, err) : ST_OK;
}

enum guess_said guess_says(const struct guess *g, const struct source_cfg *source,
                           const char *name)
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
        bool mark = !strcmp(name, "base") || !strcmp(name, "tag") ||
                    !strcmp(name, "sample_id") || !strncmp(name, "common_feature", 14) ||
                    !strcmp(name, "feature_count");
        return usual && mark ? SAID_MARK : SAID_NOTHING;
    }
    if (source->format != SOURCE_LIBSVM || !strcmp(name, "features")) return SAID_BAG;
    return strcmp(name, "qid") ? SAID_NUMBER : SAID_GROUP;
}
