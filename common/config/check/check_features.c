/* Rules between the keys of features, and what follows for their tables. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/search.h"
#include "common/config/config.h"
#include "common/config/name_match.h"
#include "common/base/text/nearest.h"
#include "common/base/text/raw_text.h"

static const char *first_name(const struct feature_cfg *f)
{
    return f->names.n ? f->names.v[0] : "";
}

static bool has_patterns(const struct feature_cfg *f)
{
    for (size_t i = 0; i < f->names.n; i++)
        if (feature_is_pattern(f, i)) return true;
    return false;
}

/* The node of the effective tree that a feature came from. */
static const struct node *feature_node(const struct settings *s, size_t i)
{
    return config_node(s, "features")->items[i];
}

/* ---- names ---- */

static enum status expand_names(struct settings *s, struct feature_cfg *f,
                                const struct node *node, struct error *err)
{
    const struct node *name = node_get(node, "name"), *names = node_get(node, "names");
    if (!name && !names) {
        config_fail(err, f->at, "features: an entry has neither 'name' nor 'names'");
        return error_hint(err, ST_USAGE, "for example {name: user_id}");
    }
    if (name && names)
        return config_fail(err, names->at, "features.%s: use either 'name' or 'names'",
                           name->text);
    struct name_list out = {0};
    for (size_t i = 0; i < f->names.n; i++) {
        struct origin at = names && names->kind == NODE_LIST ? names->items[i]->at : f->names.at;
        TRY(names_expand(s->arena, &out, f->names.v[i], at, err));
    }
    /* A question mark is common in column names, so only a star counts as a pattern here. */
    if (name && (out.n != 1 || strchr(name->text, '*'))) {
        config_fail(err, name->at, "features: '%s' is a range or pattern, but 'name' takes a "
                                   "single name", name->text);
        return error_hint(err, ST_USAGE, "use names: [...] for ranges and patterns; to read a "
                                         "column of this very name, give it as `column`");
    }
    f->names.v = out.v;
    f->names.n = out.n;
    return ST_OK;
}

static enum status check_origin_of_value(const struct feature_cfg *f, struct error *err)
{
    const char *name = first_name(f);
    int ways = (f->column != NULL) + (f->expr.text != NULL) + (f->cross.n > 0);
    if (f->is_group && ways)
        return config_fail(err, f->at, "features.%s: 'names' cannot be combined with 'column', "
                                       "'expr' or 'cross': each of its features reads the column "
                                       "of the same name", name);
    if (ways > 1)
        return config_fail(err, f->at, "features.%s: use only one of 'column', 'expr' and "
                                       "'cross'", name);
    if (f->except.n && !f->is_group)
        return config_fail(err, f->at, "features.%s: 'except' can only be used with 'names'", name);
    if (f->cross.n && f->cross.n != 2)
        return config_fail(err, f->cross.at, "features.%s.cross: expected two names, not %zu",
                           name, f->cross.n);
    return ST_OK;
}

static enum status check_weights(struct feature_cfg *f, struct error *err)
{
    if (f->weight_split && !f->weight_split[0]) f->weight_split = NULL;
    if (!f->weight_split) return ST_OK;
    if (!f->split || !strstr(f->weight_split, f->split)) return ST_OK;
    return config_fail(err, f->at, "features.%s: 'weight_split' must not contain '%s', which is "
                                   "the list separator ('split')", first_name(f), f->split);
}

struct named {
    const char *name;
    const struct feature_cfg *feature;
};

static int by_name(const void *a, const void *b)
{
    const struct named *x = a, *y = b;
    int order = strcmp(x->name, y->name);
    if (order) return order;
    return x->feature < y->feature ? -1 : x->feature > y->feature;
}

/* Every name that is no pattern, sorted; caller frees with mem_free. */
static enum status sorted_names(const struct settings *s, struct named **out, size_t *n,
                                struct error *err)
{
    size_t total = 0;
    for (size_t i = 0; i < s->n_features; i++) total += s->features[i].names.n;
    if (total > NAMES_MAX)
        return config_fail(err, s->features[0].at, "features: %zu names, at most %d are allowed",
                           total, NAMES_MAX);
    struct named *v = mem_array(total, sizeof *v);
    if (!v) return config_no_memory(err);
    *n = 0;
    for (size_t i = 0; i < s->n_features; i++)
        for (size_t k = 0; k < s->features[i].names.n; k++)
            if (!feature_is_pattern(&s->features[i], k))
                v[(*n)++] = (struct named){s->features[i].names.v[k], &s->features[i]};
    qsort(v, *n, sizeof *v, by_name);
    *out = v;
    return ST_OK;
}

static enum status check_twice(const struct named *v, size_t n, struct error *err)
{
    for (size_t i = 1; i < n; i++) {
        if (strcmp(v[i - 1].name, v[i].name) != 0) continue;
        unsigned line = v[i - 1].feature->at.line;
        char first[32] = "";
        if (line) snprintf(first, sizeof first, ", first in line %u", line);
        config_fail(err, v[i].feature->at, "features: '%s' is defined twice%s", v[i].name, first);
        return error_hint(err, ST_USAGE, "rename one of them (name: NEW, column: %s), or exclude "
                                         "it with 'except'", v[i].name);
    }
    return ST_OK;
}

static const struct feature_cfg *find_feature(const struct named *v, size_t n, const char *name)
{
    struct named key = {name, NULL};
    const size_t low = search_count_before(v, n, sizeof *v, &key, by_name);
    return low < n && !strcmp(v[low].name, name) ? v[low].feature : NULL;
}

/* patterns: there are more names, which only the data's columns will show. */
static enum status check_cross(const struct feature_cfg *f, const struct named *v, size_t n,
                               bool patterns, struct error *err)
{
    for (size_t i = 0; i < f->cross.n; i++) {
        const struct feature_cfg *part = find_feature(v, n, f->cross.v[i]);
        if (part && part->kind == FEATURE_ID && !part->cross.n) continue;
        if (part)
            return config_fail(err, f->cross.at, "features.%s.cross: '%s' must be an id feature "
                                                 "that is not itself a cross",
                               first_name(f), f->cross.v[i]);
        if (patterns) continue;
        config_fail(err, f->cross.at, "features.%s.cross: there is no feature '%s'",
                    first_name(f), f->cross.v[i]);
        return error_because(err, ST_USAGE, CAUSE_UNKNOWN_FEATURE, f->cross.v[i]);
    }
    return ST_OK;
}

/* ---- slot format ---- */

static bool in_list(const struct list_cfg *list, const char *name)
{
    for (size_t i = 0; i < list->n; i++)
        if (!strcmp(list->v[i], name)) return true;
    return false;
}

/* Values of slots are lists of 64-bit numbers; leading plain columns are not. */
static void apply_slot(struct settings *s, struct feature_cfg *f, const struct node *node)
{
    const char *column = f->column ? f->column : first_name(f);
    bool plain = f->expr.text || f->cross.n || f->bucketize;
    if (s->data.train.format != SOURCE_SLOT || f->kind != FEATURE_ID || plain) return;
    if (in_list(&s->data.slot.fixed, column)) return;
    f->multi = true;
    if (!node_get(node, "key")) f->key = KEY_UINT64;
}

/* ---- dims ---- */

struct dims {
    struct table_cfg *tables;
    struct origin *at; /* who said the dim; line 0 and file NULL: nobody */
    size_t n;
    struct text_set names; /* of tables[1..n), so a table may be called default */
};

static enum status two_dims(const struct dims *d, size_t i, const struct feature_cfg *f,
                            struct error *err)
{
    struct origin first = d->at[i];
    config_fail(err, f->at, "table '%s' is given two different dims: %zu here and %zu in %s:%u",
                d->tables[i].name, f->dim, d->tables[i].dim, first.file, first.line);
    return error_hint(err, ST_USAGE, "features that share a table have the same dim: set it "
                                     "once, as tables.%s.dim",
                      d->tables[i].name);
}

static enum status set_dim(struct dims *d, const struct feature_cfg *f, const char *table,
                           struct error *err)
{
    uint32_t found = text_set_add(&d->names, raw_text_of(table));
    if (found == SET_NONE) return config_no_memory(err);
    size_t i = (size_t)found + 1;
    if (i == d->n) {
        d->tables[d->n] = d->tables[0];
        d->tables[d->n].name = table;
        d->at[d->n++] = (struct origin){0};
    }
    if (d->at[i].file && d->tables[i].dim != f->dim) return two_dims(d, i, f, err);
    if (!d->at[i].file) {
        d->at[i] = f->at;
        d->tables[i].dim = f->dim;
        d->tables[i].at = f->at;
    }
    return ST_OK;
}

static enum status feature_dims(struct dims *d, const struct feature_cfg *f, struct error *err)
{
    if (!f->dim) return ST_OK;
    if (f->table) return set_dim(d, f, f->table, err);
    if (has_patterns(f)) {
        config_fail(err, f->at, "features.%s: 'dim' cannot be given for a pattern of names",
                    first_name(f));
        return error_hint(err, ST_USAGE, "give these features a 'table', or set "
                                         "tables.default.dim");
    }
    for (size_t i = 0; i < f->names.n; i++) TRY(set_dim(d, f, f->names.v[i], err));
    return ST_OK;
}

/* Features' own dims go into the tables; tables that only they name are added. */
static enum status merge_dims(struct settings *s, struct error *err)
{
    size_t most = s->n_tables;
    for (size_t i = 0; i < s->n_features; i++)
        if (s->features[i].dim) most += s->features[i].table ? 1 : s->features[i].names.n;
    if (most == s->n_tables) return ST_OK;
    struct dims d = {.tables = arena_take(s->arena, most, sizeof *d.tables),
                     .at = arena_take(s->arena, most, sizeof *d.at),
                     .n = s->n_tables};
    if (!d.tables || !d.at) return config_no_memory(err);
    memcpy(d.tables, s->tables, s->n_tables * sizeof *d.tables);
    const struct node *written = config_node(s, "tables");
    enum status st = ST_OK;
    for (size_t i = 1; st == ST_OK && i < s->n_tables; i++) {
        if (text_set_add(&d.names, raw_text_of(s->tables[i].name)) == SET_NONE)
            st = config_no_memory(err);
        const struct node *dim = node_get(node_get(written, s->tables[i].name), "dim");
        if (dim) d.at[i] = dim->at;
    }
    for (size_t i = 0; st == ST_OK && i < s->n_features; i++)
        st = feature_dims(&d, &s->features[i], err);
    text_set_close(&d.names);
    TRY(st);
    s->tables = d.tables;
    s->n_tables = d.n;
    return ST_OK;
}

/* ---- tables that nobody uses ---- */

/* The table's name, of the features' tables, that is nearest. */
static const char *nearest_table(const struct settings *s, const char *table)
{
    size_t n = 0, most = 1;
    for (size_t i = 0; i < s->n_features; i++) most += s->features[i].names.n;
    const char **names = mem_array(most, sizeof *names), *near = NULL;
    if (!names) return NULL;
    for (size_t i = 0; i < s->n_features; i++) {
        const struct feature_cfg *f = &s->features[i];
        if (f->kind == FEATURE_ID && f->table) names[n++] = f->table;
        for (size_t k = 0; f->kind == FEATURE_ID && !f->table && k < f->names.n; k++)
            names[n++] = f->names.v[k];
    }
    near = nearest_word(table, names, n);
    mem_free(names);
    return near;
}

static bool holds_biases(const struct settings *s, const char *table)
{
    for (size_t k = s->n_ranking_tasks; k < s->n_tasks; k++) {
        const char *name = s->tasks[k].retrieve.bias_feature;
        if (name && !strcmp(name, table)) return true;
    }
    return false;
}

/* Only a warning: an included file may describe tables for other features, too. */
static enum status check_used(struct settings *s, struct error *err)
{
    struct name_match used = {0};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < s->n_features; i++) {
        const struct feature_cfg *f = &s->features[i];
        if (f->kind != FEATURE_ID) continue;
        st = f->table ? name_match_add(&used, f->table, err)
                      : name_match_add_list(&used, &f->names, err);
    }
    for (size_t t = 1; st == ST_OK && t < s->n_tables; t++) {
        if (name_match(&used, s->tables[t].name)) continue;
        if (holds_biases(s, s->tables[t].name)) continue;
        const char *near = nearest_table(s, s->tables[t].name);
        st = config_warn(s, err, s->tables[t].at, "tables.%s: no feature uses this table%s%s%s",
                         s->tables[t].name, near ? "; did you mean '" : "", near ? near : "",
                         near ? "'?" : "");
    }
    name_match_close(&used);
    return st;
}

/* ---- all of them ---- */

enum status check_features(struct settings *s, struct error *err)
{
    for (size_t i = 0; i < s->n_features; i++) {
        struct feature_cfg *f = &s->features[i];
        const struct node *node = feature_node(s, i);
        TRY(expand_names(s, f, node, err));
        TRY(check_origin_of_value(f, err));
        apply_slot(s, f, node);
        TRY(check_weights(f, err));
    }
    struct named *names = NULL;
    size_t n = 0;
    TRY(sorted_names(s, &names, &n, err));
    enum status st = check_twice(names, n, err);
    bool patterns = false;
    for (size_t i = 0; i < s->n_features; i++) patterns |= has_patterns(&s->features[i]);
    for (size_t i = 0; st == ST_OK && i < s->n_features; i++)
        st = check_cross(&s->features[i], names, n, patterns, err);
    mem_free(names);
    if (st == ST_OK) st = merge_dims(s, err);
    return st == ST_OK ? check_used(s, err) : st;
}
