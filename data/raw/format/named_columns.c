#include "data/raw/format/named_columns.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/base/text/nearest.h"
#include "common/base/text/raw_text.h"
#include "common/config/config.h"
#include "common/config/source_settings.h"
#include "data/feature/expr/expr.h"

enum { NAME_BYTES = 256 };

/* ---- names in any capitals ---- */

static int compare_caseless(const void *x, const void *y)
{
    const struct text *a = x, *b = y;
    if (a->n != b->n) return a->n < b->n ? -1 : 1;
    return nearest_compare(a->s, b->s, a->n);
}

/* Sorts n names without regard to capitals. They come from `texts`, or else from `strings`. The caller frees out->v. */
static enum status caseless_make(struct caseless_names *out, const struct text *texts, const char *const *strings,
                                 size_t n, struct error *err)
{
    out->v = mem_array(n + 1, sizeof *out->v);
    if (!out->v) return mem_error(err, "column names", n * sizeof *out->v);
    for (out->n = 0; out->n < n; out->n++) out->v[out->n] = texts ? texts[out->n] : raw_text_of(strings[out->n]);
    qsort(out->v, n, sizeof *out->v, compare_caseless);
    return ST_OK;
}

/* Binary search: returns the index of the first name whose comparison with this one gives at least `order`. */
static size_t caseless_bound(const struct caseless_names *all, struct text name, int order)
{
    size_t low = 0, high = all->n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (compare_caseless(&all->v[middle], &name) < order)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the names that equal `name` in any capitals. */
static struct caseless_names alike(const struct caseless_names *all, struct text name)
{
    const size_t first = caseless_bound(all, name, 0), end = caseless_bound(all, name, 1);
    return first < end ? (struct caseless_names){all->v + first, end - first} : (struct caseless_names){0};
}

/* ---- collecting ---- */

struct collecting {
    struct named_columns *c;
    enum status st; /* of the first failure */
    struct error *err;
};

static bool items_make(const struct items_cfg *items, const char *name)
{
    for (size_t i = 0; i < items->in.n; i++)
        if (!strcmp(items->in.key[i], name)) return true;
    return (items->name && !strcmp(items->name, name)) || (items->count && !strcmp(items->count, name));
}

static bool is_made(const struct named_columns *c, const char *name)
{
    const struct data_cfg *d = &c->settings->data;
    for (size_t j = 0; j < d->n_joins; j++)
        if (d->joins[j].events.flag && !strcmp(d->joins[j].events.flag, name)) return true;
    return counter_named(d, name) || items_make(&c->source->items, name);
}

static void add_to(struct collecting *x, struct raw_names *set, const char *name)
{
    size_t place;
    if (x->st == ST_OK && name && *name && !is_made(x->c, name))
        x->st = raw_names_add(set, raw_text_of(name), &place, x->err);
}

static void add_name(struct collecting *x, const char *name)
{
    add_to(x, &x->c->names, name);
}

static void add_names(struct collecting *x, const struct list_cfg *names)
{
    for (size_t i = 0; i < names->n; i++) add_name(x, names->v[i]);
}

/* Adds the columns of an expression, and its whole text, which may be a column's name. The schema reports a faulty
 * expression later. */
static void add_expression(struct collecting *x, const struct text_cfg *text)
{
    struct expr *e;
    add_name(x, text->text);
    if (!text->text || x->st != ST_OK) return;
    enum status st = expr_parse(text, NULL, 0, &e, NULL);
    if (st == ST_NOMEM) x->st = mem_error(x->err, "column names", strlen(text->text));
    if (st != ST_OK) return;
    for (size_t i = 0; i < expr_n_columns(e); i++) add_name(x, expr_column(e, i));
    expr_destroy(e);
}

static void add_expressions(struct collecting *x, const struct text_cfg *const *texts, size_t n)
{
    for (size_t i = 0; i < n; i++) add_expression(x, texts[i]);
}

#define ADD_EXPRESSIONS(x, ...)                                                                                        \
    add_expressions(x, (const struct text_cfg *[]){__VA_ARGS__},                                                       \
                    sizeof(const struct text_cfg *[]){__VA_ARGS__} / sizeof(void *))

static void add_feature(struct collecting *x, const struct feature_cfg *f)
{
    add_name(x, f->column);
    add_expression(x, &f->expr);
    if (f->column || f->expr.text || f->cross.n) return;
    for (size_t i = 0; i < f->names.n; i++)
        add_to(x, strpbrk(f->names.v[i], "*?") ? &x->c->patterns : &x->c->names, f->names.v[i]);
}

static void add_data(struct collecting *x, const struct data_cfg *d)
{
    const struct items_cfg *items = &x->c->source->items;
    add_name(x, items->of);
    for (size_t i = 0; i < items->in.n; i++) add_name(x, items->in.value[i]);
    ADD_EXPRESSIONS(x, &x->c->source->where, &d->train.where, &d->eval.where, &d->valid.where, &d->valid.by,
                    &d->holdout, &d->time, &d->group, &d->user);
    for (size_t i = 0; i < d->n_joins; i++) {
        const struct join_cfg *j = &d->joins[i];
        add_names(x, &j->keys);
        add_names(x, &j->events.match);
        ADD_EXPRESSIONS(x, &j->as_of, &j->events.time);
    }
    for (size_t i = 0; i < d->n_counters; i++) {
        const struct counter_cfg *c = &d->counters[i];
        for (size_t k = 0; k < c->of.n; k++) add_expression(x, &(struct text_cfg){c->of.v[k], c->of.at, &d->values});
        ADD_EXPRESSIONS(x, &c->time, &c->where, &c->sum, &c->mean, &c->value, &c->once_per);
    }
}

static void add_settings(struct collecting *x, const struct settings *s)
{
    add_data(x, &s->data);
    for (size_t i = 0; i < s->n_features; i++) add_feature(x, &s->features[i]);
    for (size_t i = 0; i < s->n_tables; i++) add_name(x, s->tables[i].vectors.text);
    for (size_t k = 0; k < s->n_tasks; k++) {
        const struct task_cfg *t = &s->tasks[k];
        ADD_EXPRESSIONS(x, &t->label, &t->present, &t->row_weight, &t->duration);
    }
    if (s->retrieve) add_names(x, &s->retrieve->columns);
    add_expression(x, &s->calibration.by);
}

enum status named_columns_open(struct named_columns *c, const struct source_cfg *source, struct error *err)
{
    const struct settings *s = source_settings(source), *draft = source_draft(source);
    struct collecting x = {c, ST_OK, err};
    *c = (struct named_columns){.settings = s ? s : draft, .source = source};
    if (draft) add_names(&x, &draft->data.train.columns);
    if (s) add_settings(&x, s);
    return x.st == ST_OK ? caseless_make(&c->caseless, NULL, c->names.v, c->names.n, err) : x.st;
}

void named_columns_close(struct named_columns *c)
{
    raw_names_close(&c->names);
    raw_names_close(&c->patterns);
    mem_free(c->caseless.v);
    c->caseless = (struct caseless_names){0};
}

/* ---- looking up ---- */

bool named_columns_has(const struct named_columns *c, struct text name)
{
    return name.n && c->names.n && raw_names_find(&c->names, name) != SIZE_MAX;
}

bool named_columns_has_in_any_case(const struct named_columns *c, struct text name)
{
    return alike(&c->caseless, name).n > 0;
}

/* ---- capitals ---- */

struct header {
    struct caseless_names names, wanted;
    const char *path;
    bool has_exact_name;
};

static bool is_folder_column(const char *path, const char *name)
{
    for (const char *at = path; (at = strstr(at, name)); at++)
        if ((at == path || at[-1] == '/') && at[strlen(name)] == '=') return true;
    return false;
}

static bool lacks_key(const struct header *h, const struct join_cfg *join)
{
    for (size_t k = 0; k < join->keys.n; k++) {
        const struct text key = raw_text_of(join->keys.v[k]);
        const struct caseless_names found = alike(&h->names, key);
        if (found.n == 1 && !raw_text_equal(found.v[0], key) && !is_folder_column(h->path, key.s)) return true;
    }
    return false;
}

/* Whether this header's column names may be changed to the letter case that the configuration uses. Without side
 * tables they may. With them, `Price` in one file and `price` in another could be two different columns. So names
 * are then changed only if the file is unusable as it is: it has none of the configured names exactly, or lacks the
 * join's key. */
static bool may_respell(const struct named_columns *c, const struct header *h)
{
    const struct data_cfg *d = &c->settings->data;
    if (!d->n_joins || !h->has_exact_name) return true;
    for (size_t j = 0; j < d->n_joins; j++)
        if (d->joins[j].source.key == c->source->key) return lacks_key(h, &d->joins[j]);
    return lacks_key(h, &d->joins[0]);
}

static int as_it_is(int letter)
{
    return letter;
}

/* Whether a feature's name pattern matches the name once `change` has converted the case of its letters. `out` gets
 * the converted name. */
static bool fits_pattern(const struct named_columns *c, struct text name, int (*change)(int), char out[NAME_BYTES])
{
    if (name.n >= NAME_BYTES) return false;
    for (size_t i = 0; i < name.n; i++) out[i] = (char)change((unsigned char)name.s[i]);
    out[name.n] = '\0';
    for (size_t i = 0; i < c->patterns.n; i++)
        if (!fnmatch(c->patterns.v[i], out, 0)) return true;
    return false;
}

bool named_columns_has_pattern(const struct named_columns *c, struct text name)
{
    char room[NAME_BYTES];
    return name.n && c->patterns.n && fits_pattern(c, name, as_it_is, room);
}

/* Returns how the configuration spells the column `name` of a file's header, if the two differ only in letter case,
 * as `user_id` and `User Id` do. Returns NULL if the name must stay as it is. */
static const char *spelling(const struct named_columns *c, const struct header *h, struct text name,
                            char room[NAME_BYTES])
{
    if (!name.n || named_columns_has(c, name)) return NULL;
    const bool is_feature = named_columns_has_pattern(c, name);
    if (is_feature && h->has_exact_name) return NULL;
    struct caseless_names found = alike(&c->caseless, name);
    if (!found.n) found = alike(&h->wanted, name);
    for (size_t i = 1; i < found.n; i++)
        if (!raw_text_equal(found.v[i], found.v[0])) return NULL;
    if (found.n) return found.v[0].s;
    /* A name such as `F1` is not respelt to fit a feature's pattern such as `f*` if the file spells other names
     * exactly as configured, since its capitals are then probably meant. */
    if (is_feature || h->has_exact_name) return NULL;
    return fits_pattern(c, name, tolower, room) || fits_pattern(c, name, toupper, room) ? room : NULL;
}

static void respell(const struct named_columns *c, const struct header *h, const struct text *header)
{
    char room[NAME_BYTES];
    for (size_t i = 0; i < h->names.n; i++) {
        const char *name = spelling(c, h, header[i], room);
        if (name && alike(&h->names, header[i]).n == 1 && !is_folder_column(h->path, name))
            memcpy((char *)header[i].s, name, header[i].n);
    }
}

enum status named_columns_respell(const struct named_columns *c, const char *path, const struct list_cfg *wanted,
                                  const struct text *header, size_t n, struct error *err)
{
    struct header h = {.path = path};
    if (!c->settings) return ST_OK;
    for (size_t i = 0; i < n; i++) h.has_exact_name |= named_columns_has(c, header[i]);
    enum status st = caseless_make(&h.names, header, NULL, n, err);
    if (st == ST_OK && c->patterns.n) st = caseless_make(&h.wanted, NULL, wanted->v, wanted->n, err);
    if (st == ST_OK && may_respell(c, &h)) respell(c, &h, header);
    mem_free(h.names.v);
    mem_free(h.wanted.v);
    return st;
}
