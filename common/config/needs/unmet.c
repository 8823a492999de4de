#include "common/config/needs/unmet.h"

#include <string.h>

#include "common/config/presets/presets.h"
#include "common/config/table/option_rows.h"

/* The state of one search for configuration keys without effect (unmet_find()). Allocations are not checked one by
 * one: the arena records a failure, which is checked at the end. */
struct search {
    struct arena *arena;
    const struct settings *s;
    const struct need_command *command;
    const struct option_group *kinds;
    struct writers writers;
    struct unmet_keys *found;
};

/* Where a key or a mapping is in the configuration, as messages and the conditions of needs.def name it. */
struct place {
    const char *owner;   /* the task, feature or table around the key, such as "tasks.click"; or "" */
    const char *path;    /* the key's path below `owner` */
    const char *section; /* the path without the name of a task or feature, such as "tasks.tower" */
    size_t element;
    struct option_effect effect;
};

/* A key of the configuration that is being checked for having an effect, with its value and its row in the option
 * table. */
struct key {
    const struct option *o;
    const struct node *map, *value;
    const char *section; /* the path of the mapping around the key, as in struct need_site */
    struct place place;
    enum need shared_need; /* an extra condition for the key to have an effect, set by its section */
};

static const char *joined(const struct search *x, const char *outer, const char *inner)
{
    if (!*outer || !*inner) return *outer ? outer : inner;
    const char *text = arena_printf(x->arena, "%s.%s", outer, inner);
    return text ? text : "";
}

/* ---- messages ---- */

/* Returns the most specific key to name in a warning about the mapping `k`. If the user has set exactly one key
 * inside it, that key is taken instead, and so on downwards. Only keys from the source `least` or a more explicit
 * one count as set; the command line is more explicit than a file (enum writer). */
static struct key narrowed(const struct search *x, struct key k, enum writer least)
{
    if (k.value->kind != NODE_MAP || !k.o->group) return k;
    struct key inner = k;
    size_t n = 0;
    for (size_t i = 0; i < k.value->n; i++) {
        const struct option *o = option_find(k.o->group, k.value->keys[i]->text);
        if (!o || writers_of(&x->writers, o, k.value->items[i]) < least) continue;
        inner.o = o;
        inner.value = k.value->items[i];
        n++;
    }
    if (n != 1) return k;
    inner.place.path = joined(x, k.place.path, inner.o->key);
    return narrowed(x, inner, least);
}

static const char *text_of_need(const struct search *x, struct place p, enum need need)
{
    const struct need_words *w = &need_words[need];
    return arena_printf(x->arena, "%s%s%s has no effect %s, because %s; %s", p.owner, *p.owner && *p.path ? ": " : "",
                        p.path, w->when, w->reason, w->hint);
}

static const char *text_of_type(const struct search *x, struct place p, unsigned models)
{
    const char *const *names = option_find(&option_model, "type")->names;
    const char *types = "";
    for (size_t i = 0; types && names[i]; i++)
        if (models & FOR(i)) types = arena_printf(x->arena, "%s%s%s", types, *types ? ", " : "", names[i]);
    return arena_printf(x->arena, "model type %s does not use %s; remove it, or choose a type that does: %s",
                        settings_model_name(x->s), joined(x, p.owner, p.path), types ? types : "");
}

static void add(struct search *x, const struct key *k, enum need need, enum writer least)
{
    const enum writer writer = writers_of(&x->writers, k->o, k->value);
    if (writer == WRITER_NOBODY) return;
    const struct key named = narrowed(x, *k, writer >= least ? least : writer);
    struct unmet_keys *all = x->found;
    struct unmet_key *slot = CONFIG_PUSH(x->arena, all->v, all->n, all->capacity);
    if (!slot) return;
    *slot = (struct unmet_key){need, writer == WRITER_TYPED ? (struct origin){.file = "--set"} : named.value->at,
                               joined(x, named.place.owner, named.place.path),
                               need ? text_of_need(x, named.place, need) : text_of_type(x, named.place, k->o->models),
                               .deserves_warning = writer >= least};
}

/* ---- one key ---- */

/* Adds the key to the list of keys without effect, if the condition `need` does not hold for it. */
static bool lacks(struct search *x, const struct key *k, enum need need)
{
    const bool has_keys = k->o->group && k->o->type != OPTION_CHOICE;
    const struct need_site site = {x->s,   x->command, k->section,       k->o->key,
                                   k->map, k->value,   k->place.element, has_keys ? 0 : k->place.effect.shapes};
    if (need == NEED_NOTHING || need_holds(need, &site)) return false;
    add(x, k, need, need_least_writer(need, &site));
    return true;
}

/* If the key selects one of several alternatives, such as an optimiser, returns the option table's row for the
 * selected one, such as `adam`; else NULL. The caller reports the key as having no effect if the conditions in that
 * row do not hold. */
static const struct option *chosen_row(const struct key *k)
{
    if (k->o->type != OPTION_CHOICE) return NULL;
    const struct node *word = k->value->kind == NODE_MAP ? k->value->keys[0] : k->value;
    return option_find(k->o->group, word->text);
}

static bool is_in_same_file(const struct node *a, const struct node *b)
{
    return a && a->at.file && b->at.file && !strcmp(a->at.file, b->at.file);
}

/* Whether a file names a model type, but gives layer sizes only under keys that other types read, such as `experts`
 * for a dnn. The user has then probably used the wrong key. If the file has sizes for its own type too, it is meant
 * for several types. */
static bool sizes_only_other_types(const struct search *x, const struct key *k)
{
    const struct node *model = config_node(x->s, "model");
    if (!is_in_same_file(node_get(model, "type"), k->value)) return false;
    for (size_t i = 0; i < model->n; i++) {
        const struct option *o = option_find(&option_model, model->keys[i]->text);
        if (o && o->models && o->group && preset_uses(&x->s->model, o) &&
            writers_of(&x->writers, o, model->items[i]) != WRITER_NOBODY)
            return false;
    }
    return true;
}

/* Adds the key to the list of keys without effect, with the first cause that applies, if there is one. */
static bool lacks_any(struct search *x, const struct key *k)
{
    if (lacks(x, k, NEED_TRAINING) || lacks(x, k, k->shared_need)) return true;
    for (size_t i = 0; i < OPTION_MOST_NEEDS; i++)
        if (lacks(x, k, k->o->needs[i])) return true;
    const struct option *chosen = chosen_row(k);
    for (size_t i = 0; chosen && i < OPTION_MOST_NEEDS; i++)
        if (lacks(x, k, chosen->needs[i])) return true;
    if (x->command->scored || preset_uses(&x->s->model, k->o)) return false;
    if (*k->place.owner)
        add(x, k, NEED_NOTHING, WRITER_PRINTED);
    else
        add(x, k, NEED_NOTHING, sizes_only_other_types(x, k) ? WRITER_IN_FILE : WRITER_TYPED);
    return true;
}

/* ---- the tree ---- */

static void visit_mapping(struct search *x, const struct option_group *group, const struct node *map, struct place p);

/* Returns the index in the settings of a feature, task or the like that is at `place` in the YAML tree. They differ
 * for tasks, since the settings have the retrieval tasks last. */
static size_t number_of(const struct settings *s, const struct option *o, const char *name, size_t place)
{
    for (size_t k = 0; o->group == &option_task && k < s->n_tasks; k++)
        if (!strcmp(s->tasks[k].name, name)) return k;
    return place;
}

static const char *name_of(const struct search *x, const struct key *list, size_t i)
{
    if (list->o->type == OPTION_NAMED) return list->value->keys[i]->text;
    if (list->o->group == &option_feature) return x->s->features[i].names.v[0];
    const struct node *name = node_get(list->value->items[i], "name");
    const char *text = name ? name->text : arena_printf(x->arena, "%zu", i);
    return text ? text : "";
}

/* Looks for keys without effect in each element of a list of features, tasks or the like. For `tables`, each entry
 * is also tested as a whole, since one table may be without effect while the others are not. */
static void visit_elements(struct search *x, const struct key *list)
{
    for (size_t i = 0; i < list->value->n; i++) {
        const char *name = name_of(x, list, i);
        struct key element = {list->o, list->value, list->value->items[i], list->section,
                              .place = {joined(x, list->place.path, name), "", list->place.section,
                                        number_of(x->s, list->o, name, i), list->place.effect}};
        struct option row = *list->o;
        row.type = OPTION_GROUP;
        element.o = &row;
        if (list->o->group != &option_table || !lacks_any(x, &element))
            visit_mapping(x, row.group, element.value, element.place);
    }
}

static void visit_key(struct search *x, const struct key *k)
{
    if (k->o->group != &option_table && lacks_any(x, k)) return;
    if (k->o->type == OPTION_LIST || k->o->type == OPTION_NAMED)
        visit_elements(x, k);
    else if (k->o->group && k->value->kind == NODE_MAP)
        visit_mapping(x, k->o->group, k->value, k->place);
}

static void visit_mapping(struct search *x, const struct option_group *group, const struct node *map, struct place p)
{
    for (size_t i = 0; i < map->n; i++) {
        const char *name = map->keys[i]->text;
        const struct option *o = option_find(group, name);
        if (!o && group->open) o = option_find(x->kinds, name);
        if (!o) continue;
        const bool is_shared = group->shared && option_find(group->shared, name);
        const struct place inner = {p.owner, joined(x, p.path, name), joined(x, p.section, name), p.element,
                                    option_effect(o, p.effect)};
        visit_key(
            x, &(struct key){o, map, map->items[i], p.section, inner, is_shared ? group->shared_need : NEED_NOTHING});
    }
}

enum status unmet_find(struct arena *a, const struct settings *s, const struct need_command *command,
                       const struct option_group *kinds, struct unmet_keys *out, struct error *err)
{
    *out = (struct unmet_keys){0};
    struct search x = {a, s, command, kinds, writers_open(a, s), out};
    visit_mapping(&x, &option_root, s->tree->root, (struct place){"", "", "", 0, OPTION_EFFECT_ROOT});
    return arena_status(a, "configuration", err);
}
