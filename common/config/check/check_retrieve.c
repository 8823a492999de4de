/* Checks and completes the settings of retrieval tasks. It moves them after the ranking tasks, settles their user
 * and item towers, and adds a feature for the items' biases. The towers' inputs and widths are checked later, in
 * model/blocks/retrieval.c. */
#include <ctype.h>
#include <string.h>

#include "common/config/config.h"
#include "common/config/name_match.h"

/* ---- the task ---- */

/* Lets data.user default to data.group, unless that is an expression. Retrieval needs the user's column for its seen
 * items, its metrics and its requests. */
static void default_user(struct data_cfg *d)
{
    if (d->user.text || !d->group.text) return;
    for (const unsigned char *c = (const unsigned char *)d->group.text; *c; c++)
        if (!isalnum(*c) && *c != '_' && *c < 0x80) return;
    d->user = d->group;
}

/* Copies from the first retrieval task to `t` the keys that all share: the items, their vectors and the negatives. A
 * stored configuration has those keys only in the first task, so that one --set changes them for all. */
static enum status take_shared_keys(struct settings *s, const struct task_cfg *t, struct error *err)
{
    const char *first_name = s->tasks[s->n_ranking_tasks].name;
    const struct node *tasks = config_node(s, "tasks");
    const struct node *first = node_get(node_get(tasks, first_name), "retrieve");
    struct node *own = node_get(node_get(tasks, t->name), "retrieve");
    for (size_t i = own->n; own != first && i-- > 0;) {
        const char *key = own->keys[i]->text;
        if (!strcmp(key, "user_side") || !strcmp(key, "temperature")) continue;
        if (node_equal(own->items[i], node_get(first, key))) {
            node_remove(own, i);
            continue;
        }
        config_fail(err, own->items[i]->at,
                    "tasks.%s.retrieve.%s: all retrieval tasks share this key, but task '%s' has another value",
                    t->name, key, first_name);
        return error_hint(err, ST_USAGE, "write it only in tasks.%s.retrieve", first_name);
    }
    return ST_OK;
}

/* Moves the ranking tasks before the retrieval tasks. Both kinds keep their written order. */
static void put_ranking_first(struct settings *s)
{
    s->n_ranking_tasks = 0;
    for (size_t k = 0; k < s->n_tasks; k++) {
        const struct task_cfg t = s->tasks[k];
        if (t.retrieve.given) continue;
        struct task_cfg *to = &s->tasks[s->n_ranking_tasks++];
        memmove(to + 1, to, (size_t)(&s->tasks[k] - to) * sizeof *to);
        *to = t;
    }
}

/* Names the feature that holds a retrieval task's bias for each item: ITEM_bias for the first retrieval task, and
 * ITEM_bias_TASK for later ones. A later task's score includes both the first task's bias and its own. */
static enum status name_biases(struct settings *s, struct task_cfg *t, struct error *err)
{
    struct retrieve_cfg *r = &t->retrieve;
    r->bias_feature = r == s->retrieve ? arena_printf(s->arena, "%s_bias", r->item.text)
                                       : arena_printf(s->arena, "%s_bias_%s", r->item.text, t->name);
    return r->bias_feature ? ST_OK : config_no_memory(err);
}

enum status check_retrieve_task(struct settings *s, struct error *err)
{
    put_ranking_first(s);
    if (s->n_ranking_tasks == s->n_tasks) return ST_OK;
    default_user(&s->data);
    s->retrieve = &s->tasks[s->n_ranking_tasks].retrieve;
    for (size_t k = s->n_ranking_tasks; k < s->n_tasks; k++) {
        struct task_cfg *t = &s->tasks[k];
        t->retrieve.at = t->retrieve.item.at;
        t->tower = t->gate = (struct mlp_cfg){0};
        t->output = (struct list_cfg){0};
        TRY(take_shared_keys(s, t, err));
        if (t->retrieve.bias) TRY(name_biases(s, t, err));
    }
    return ST_OK;
}

/* ---- features ---- */

/* The entry of `features` that defines a name. One that has the name itself comes before one whose
 * pattern fits it. */
static const struct feature_cfg *entry_of(const struct settings *s, const char *name)
{
    const struct feature_cfg *by_pattern = NULL;
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features; f++) {
        if (settings_names_fit(&f->except, name)) continue;
        for (size_t k = 0; k < f->names.n; k++)
            if (!strcmp(f->names.v[k], name)) return f;
        if (!by_pattern && f->is_group && settings_names_fit(&f->names, name)) by_pattern = f;
    }
    return by_pattern;
}

static enum status check_item(const struct settings *s, const char *task, struct retrieve_cfg *r, struct error *err)
{
    const struct feature_cfg *f = entry_of(s, r->item.text);
    if (!f) {
        config_fail(err, r->at, "tasks.%s.retrieve.item: there is no feature '%s'", task, r->item.text);
        error_because(err, ST_USAGE, CAUSE_UNKNOWN_FEATURE, r->item.text);
        return error_hint(err, ST_USAGE, "add {name: %s} to `features`", r->item.text);
    }
    r->item_column = f->column ? f->column : r->item.text;
    const struct counter_cfg *counter = counter_named(&s->data, r->item_column);
    if (f->kind == FEATURE_ID && !f->expr.text && !f->cross.n && !f->bucketize && !f->split && !f->multi && !counter)
        return ST_OK;
    config_fail(err, r->at,
                "tasks.%s.retrieve.item: feature '%s' must be a single id that is read "
                "from a column",
                task, r->item.text);
    return error_hint(err, ST_USAGE, "name a feature of kind id without expr, cross, bucketize or split");
}

/* ---- the sides ---- */

static bool belongs_to_user(const struct data_cfg *d, const char *column)
{
    const struct counter_cfg *c = counter_named(d, column);
    if (!c) return !strcmp(column, d->user.text);
    return c->kind == COUNTER_LIST && c->of.n == 1 && !strcmp(c->of.v[0], d->user.text);
}

static enum status find_user_features(const struct settings *s, struct name_list *out, struct error *err)
{
    const char *user = s->data.user.text;
    const struct feature_cfg *own = entry_of(s, user);
    if (own && !own->column && !own->expr.text && !own->cross.n && own->kind == FEATURE_ID)
        TRY(names_add(s->arena, out, user, err));
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features; f++)
        for (size_t k = 0; k < f->names.n; k++) {
            const char *name = f->names.v[k];
            bool reads_column = f->kind == FEATURE_ID && !f->expr.text && !f->cross.n;
            bool is_listed = out->n > 0 && !strcmp(out->v[0], name);
            if (reads_column && !is_listed && f->pool != POOL_ATTENTION && entry_of(s, name) == f &&
                belongs_to_user(&s->data, f->column ? f->column : name))
                TRY(names_add(s->arena, out, name, err));
        }
    return ST_OK;
}

static enum status fill_sides(struct settings *s, const char *task, struct retrieve_cfg *r, struct error *err)
{
    struct list_cfg *user = &r->side[SIDE_USER].of, *item = &r->side[SIDE_ITEM].of;
    if (!item->n) *item = (struct list_cfg){&r->item.text, 1, r->at};
    if (user->n) return ST_OK;
    struct name_list names = {0};
    if (s->data.user.text) TRY(find_user_features(s, &names, err));
    *user = (struct list_cfg){names.v, names.n, r->at};
    if (user->n) return ST_OK;
    config_fail(err, r->at, "tasks.%s.retrieve: no feature is known to describe the user", task);
    return error_hint(err, ST_USAGE,
                      "list them in retrieve.user_side.of, or set data.user to the "
                      "column of a feature");
}

/* ---- the items' biases ---- */

static struct table_cfg *table_named(const struct settings *s, const char *name)
{
    for (size_t i = 1; i < s->n_tables; i++)
        if (!strcmp(s->tables[i].name, name)) return &s->tables[i];
    return NULL;
}

/* Adds the embedding table of the item biases, with one float for each item, which starts at 0. It copies the other
 * settings from the table of the item ids, so that both admit and evict the same ids. */
static enum status add_bias_table(struct settings *s, const char *name, const char *item_table, struct error *err)
{
    struct table_cfg *table = table_named(s, name);
    if (!table) {
        const struct table_cfg *like = table_named(s, item_table);
        struct table_cfg *tables = arena_take(s->arena, s->n_tables + 1, sizeof *tables);
        if (!tables) return config_no_memory(err);
        memcpy(tables, s->tables, s->n_tables * sizeof *tables);
        table = &tables[s->n_tables++];
        *table = like ? *like : tables[0];
        table->name = name;
        s->tables = tables;
    }
    table->dim = 1;
    table->dtype = ROWS_F32;
    table->init = (struct init_cfg){.kind = INIT_ZERO};
    return ST_OK;
}

static enum status check_bias_name(const struct settings *s, const char *task, const struct retrieve_cfg *r,
                                   struct error *err)
{
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features; f++) {
        bool clashes = f->table && !strcmp(f->table, r->bias_feature);
        for (size_t k = 0; k < f->names.n; k++) clashes |= !strcmp(f->names.v[k], r->bias_feature);
        if (!clashes) continue;
        config_fail(err, f->at,
                    "features: the name '%s' is needed for the biases of "
                    "tasks.%s.retrieve",
                    r->bias_feature, task);
        return error_hint(err, ST_USAGE, "choose another name, or set retrieve.bias: false");
    }
    return ST_OK;
}

/* Adds the item biases as a feature of their own, so that they are stored, published and hot-started like any
 * embedding. */
static enum status add_bias_feature(struct settings *s, const char *task, struct retrieve_cfg *r, struct error *err)
{
    TRY(check_bias_name(s, task, r, err));
    const struct feature_cfg *item = entry_of(s, r->item.text);
    TRY(add_bias_table(s, r->bias_feature, item->table ? item->table : r->item.text, err));
    struct feature_cfg *features = arena_take(s->arena, s->n_features + 1, sizeof *features);
    if (!features) return config_no_memory(err);
    memcpy(features, s->features, s->n_features * sizeof *features);
    features[s->n_features++] = (struct feature_cfg){.names = {&r->bias_feature, 1, r->at},
                                                     .kind = FEATURE_ID,
                                                     .column = r->item_column,
                                                     .key = item->key,
                                                     .width = 1,
                                                     .has_missing = item->has_missing,
                                                     .missing = item->missing,
                                                     .is_item_bias = true,
                                                     .at = r->at};
    s->features = features;
    return ST_OK;
}

enum status check_retrieve(struct settings *s, struct error *err)
{
    if (!s->retrieve) return ST_OK;
    for (size_t k = s->n_ranking_tasks; k < s->n_tasks; k++) {
        struct task_cfg *t = &s->tasks[k];
        TRY(check_item(s, t->name, &t->retrieve, err));
        TRY(fill_sides(s, t->name, &t->retrieve, err));
        if (t->retrieve.bias) TRY(add_bias_feature(s, t->name, &t->retrieve, err));
    }
    return ST_OK;
}
