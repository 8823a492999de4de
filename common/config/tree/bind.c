/* The written tree -> struct settings and the effective tree, row by row of the
 * option table. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/config/config.h"
#include "common/config/problems.h"
#include "common/config/table/key_search.h"
#include "common/config/table/option_rows.h"
#include "common/config/tree/flow.h"
#include "common/config/tree/read.h"

enum { MAX_PATH = 512 };

/* Named elements begin with their name. */
_Static_assert(offsetof(struct table_cfg, name) == 0, "name first");
_Static_assert(offsetof(struct task_cfg, name) == 0, "name first");
_Static_assert(offsetof(struct perturb_cfg, name) == 0, "name first");

struct bind {
    struct settings *s;
    struct arena *arena;
    char path[MAX_PATH]; /* of the key at hand */
    const struct node *choice; /* the choice at hand, such as `pool: attention`, or NULL */
    enum feature_kind kind; /* of the feature at hand */
    bool has_reading;
    struct source_cfg reading; /* how `data` says files are read */
    bool data_header; /* `data` itself says header */
    const struct node *first_retrieve; /* as written in the first retrieval task, or NULL */
    bool only_retrieves; /* every task has `retrieve`, so the model needs no type */
    struct problems *problems; /* or NULL */
    struct error *err;
};

/* What a group of keys is bound to. */
struct target {
    const struct option_group *group;
    const struct node *written; /* NULL: nothing is written */
    char *base;                 /* its struct */
    bool inherits;              /* no defaults: base holds the outer level's values */
    struct node *effective;     /* gets the keys */
};

static enum status bind_group(struct bind *b, const struct target *t);

/* ---- paths ---- */

static size_t push(struct bind *b, const char *part)
{
    size_t old = strlen(b->path);
    snprintf(b->path + old, sizeof b->path - old, "%s%.120s", old ? "." : "", part);
    return old;
}

static void pop(struct bind *b, size_t old)
{
    b->path[old] = '\0';
}

/* With a list of problems, binding goes on after an error in the key at hand. An error is left out if
 * a misspelt key has spoilt this one, which is then missing. `old` is the length of the path to go on with. */
static enum status go_on(struct bind *b, enum status st, bool is_written, size_t old)
{
    if (st != ST_USAGE || !b->problems) return st;
    if (is_written || !problems_touch(b->problems, b->path))
        TRY(problems_note(b->problems, st, b->path, b->err));
    b->choice = NULL;
    pop(b, old);
    return ST_OK;
}

static bool is_spoilt(struct bind *b, const char *key)
{
    if (!b->problems) return false;
    size_t old = push(b, key);
    bool spoilt = problems_touch(b->problems, b->path);
    pop(b, old);
    return spoilt;
}

/* ---- the effective tree ---- */

static enum status keep(struct bind *b, struct node *effective, const char *key,
                        struct node *value)
{
    struct node *k = node_scalar(b->arena, key, strlen(key), true, value->at);
    if (!k || !node_append(b->arena, effective, k, value)) return config_no_memory(b->err);
    return ST_OK;
}

static enum status default_node(struct bind *b, const struct option *o, struct node **out)
{
    const char *def = o->def;
    if (strpbrk(def, "[{\"")) return flow_parse(b->arena, def, strlen(def), "default", out, b->err);
    *out = node_scalar(b->arena, def, strlen(def), true, (struct origin){"default", 0, 0});
    return *out ? ST_OK : config_no_memory(b->err);
}

static enum status child_map(struct bind *b, const struct node *written, struct node **out)
{
    *out = node_map(b->arena, written ? written->at : (struct origin){"default", 0, 0});
    return *out ? ST_OK : config_no_memory(b->err);
}

/* ---- sources ---- */

/* A source starts from what `data` says; a side table has a layout of its own. */
static struct source_cfg source_start(struct bind *b, bool join)
{
    if (!b->has_reading) {
        b->has_reading = true;
        b->reading = b->s->data.train; /* so far it holds what `data` itself says */
    }
    struct source_cfg start = b->reading;
    if (!join) return start;
    if (source_is_sparse(start.format)) start.format = SOURCE_CSV;
    start.columns = start.command = (struct list_cfg){0};
    start.skip_lines = 0;
    return start;
}

static void source_finish(struct bind *b, struct source_cfg *source, const struct node *written,
                          bool join)
{
    bool says_header = (written && node_get(written, "header")) || (b->data_header && !join);
    if (!says_header) source->header = source->columns.n == 0;
    if (source_names_values(source->format)) source->header = false;
    if (!source->delimiter) source->delimiter = source->format == SOURCE_TSV ? "\t" : ",";
}

enum status bind_long_source(struct arena *a, const struct option *o, struct node **value,
                             struct error *err)
{
    struct node *short_one = *value;
    bool is_short = o && o->flags & OPTION_SOURCE && !(o->flags & OPTION_REPLACED) && short_one &&
                    short_one->kind != NODE_MAP && !node_is_null(short_one);
    if (!is_short) return ST_OK;
    *value = node_map(a, short_one->at);
    if (!*value || !node_put(a, *value, "files", short_one->at, short_one))
        return config_no_memory(err);
    return ST_OK;
}

/* A command without {file} needs no files. written: what the source itself says. */
static void take_command(struct source_cfg *source, bool given)
{
    static const char *const stream[] = {SOURCE_STREAM};
    if (source->files.n || !given || !source->command.n || source_command_takes_file(source)) return;
    source->files = (struct list_cfg){(const char **)stream, 1, source->command.at};
}

static struct source_cfg *source_of(const struct option *o, void *field)
{
    if (o->flags & OPTION_JOIN) return &((struct join_cfg *)field)->source;
    if (!strcmp(o->key, "valid")) return &((struct valid_cfg *)field)->source;
    return field;
}

/* ---- single options ---- */

static enum status missing_key(struct bind *b, const struct target *t, const char *key)
{
    size_t dot = strlen(b->path) - strlen(key);
    /* The options of a block are always written, and their settings have no tree. */
    const struct origin at = (t->written ? t->written : b->choice ? b->choice : b->s->tree->root)->at;
    if (!dot)
        config_fail(b->err, at, "the key '%s' is missing", key);
    else
        config_fail(b->err, at, "'%.*s' needs the key '%s'", (int)dot - 1, b->path, key);
    return error_hint(b->err, ST_USAGE, "see 'mtps config explain %s'", b->path);
}

static enum status not_for_kind(struct bind *b, const struct option *o,
                                const struct node *value)
{
    static const char *const kinds[] = {"id", "dense", "one_hot"};
    const char *fits = "";
    for (size_t k = 3; k-- > 0;)
        if (o->kinds & FOR(k)) fits = kinds[k];
    return config_fail(b->err, value->at, "%s: this key is only for features of kind %s, but the "
                                          "feature's kind is %s",
                       b->path, fits, kinds[b->kind]);
}

static enum status bind_source(struct bind *b, const struct option *o, const struct node *value,
                               char *field, struct node *effective)
{
    struct source_cfg *source = source_of(o, field);
    *source = source_start(b, false);
    struct target t = {o->group, value, field, false, effective};
    TRY(bind_group(b, &t));
    source->at = value->at;
    source->key = arena_strdup(b->arena, b->path);
    if (!source->key) return config_no_memory(b->err);
    bool part = !strcmp(o->key, "valid");
    take_command(source, !part || node_get(value, "command"));
    if (!source->files.n && !part && !is_spoilt(b, "files") && !is_spoilt(b, "command")) {
        push(b, "files");
        return missing_key(b, &t, "files");
    }
    source_finish(b, source, value, false);
    return ST_OK;
}

static enum status not_a_mapping(struct bind *b, const struct option *o, const struct node *value)
{
    read_wrong_type(o, b->path, value, b->err);
    if (value->kind == NODE_LIST && option_find(o->group, "layers"))
        return error_hint(b->err, ST_USAGE, "write the widths as %s: {layers: [...]}", o->key);
    if (strcmp(b->path, "train") != 0) return ST_USAGE;
    return error_hint(b->err, ST_USAGE, "the training files belong under `data`, as in data: {train: log.csv}");
}

static enum status bind_mapping(struct bind *b, const struct option *o,
                                const struct node *value, char *field, bool inherits,
                                struct node *out)
{
    struct node *long_one = (struct node *)value;
    TRY(bind_long_source(b->arena, o, &long_one, b->err));
    value = long_one;
    if (value && value->kind != NODE_MAP) return not_a_mapping(b, o, value);
    struct node *effective;
    TRY(child_map(b, value, &effective));
    if (o->flags & OPTION_SOURCE)
        TRY(bind_source(b, o, value, field, effective));
    else {
        struct target t = {o->group, value, field, inherits, effective};
        TRY(bind_group(b, &t));
    }
    return keep(b, out, o->key, effective);
}

static enum status unknown_choice(struct bind *b, const struct option *o,
                                  const struct node *value, const char *word)
{
    char choices[256];
    config_fail(b->err, value->at, "%s: '%.60s' is unknown: expected %s", b->path, word,
                option_choices_text(o, choices, sizeof choices));
    const char *nearest = option_nearest(o->group, word);
    if (nearest) return error_hint(b->err, ST_USAGE, "did you mean '%s'?", nearest);
    return error_hint(b->err, ST_USAGE, "see 'mtps config explain %s'", b->path);
}

/* Which of its keys a choice names: `adam` or {adam: {lr: 0.1}}. */
static enum status find_choice(struct bind *b, const struct option *o, const struct node *value,
                               const struct option **chosen, const struct node **inside)
{
    *inside = NULL;
    if (value->kind == NODE_LIST) return read_wrong_type(o, b->path, value, b->err);
    if (value->kind == NODE_MAP && value->n != 1) {
        char choices[256];
        return config_fail(b->err, value->at, "%s: expected exactly one of %s, but found %zu keys", b->path,
                           option_choices_text(o, choices, sizeof choices), value->n);
    }
    const struct node *word = value->kind == NODE_MAP ? value->keys[0] : value;
    *chosen = option_find(o->group, word->text);
    if (!*chosen) return unknown_choice(b, o, word, word->text);
    if (value->kind == NODE_MAP && !node_is_null(value->items[0])) *inside = value->items[0];
    return ST_OK;
}

static enum status bind_option(struct bind *b, const struct target *t,
                               const struct option_row *row, const struct node *value);

static enum status bind_choice(struct bind *b, const struct option *o, const struct node *value,
                               char *base, bool inherits, struct node *out)
{
    const struct option *chosen;
    const struct node *inside;
    TRY(find_choice(b, o, value, &chosen, &inside));
    int *kind = (int *)(void *)(base + o->offset);
    bool as_before = inherits && *kind == chosen->value;
    *kind = chosen->value;
    bool nothing = chosen->type == OPTION_NOTHING;
    if (nothing && inside) return read_wrong_type(chosen, b->path, inside, b->err);
    if (nothing || (as_before && !inside)) {
        struct node *word =
            node_scalar(b->arena, chosen->key, strlen(chosen->key), true, value->at);
        return word ? keep(b, out, o->key, word) : config_no_memory(b->err);
    }
    struct node *effective;
    TRY(child_map(b, value, &effective));
    struct target t = {o->group, value, base + o->offset_n, as_before, effective};
    struct option_row row = {chosen, 0, as_before};
    b->choice = value;
    TRY(bind_option(b, &t, &row, inside));
    b->choice = NULL;
    return keep(b, out, o->key, effective);
}

/* ---- lists and named groups ---- */

static enum status finish_join(struct bind *b, const struct target *t, struct source_cfg *source)
{
    source->key = arena_strdup(b->arena, b->path);
    if (!source->key) return config_no_memory(b->err);
    take_command(source, true);
    source_finish(b, source, t->written, true);
    if (source->files.n || is_spoilt(b, "files") || is_spoilt(b, "command")) return ST_OK;
    push(b, "files");
    return missing_key(b, t, "files");
}

static enum status too_many(struct bind *b, const struct option *o, const struct node *value)
{
    return config_fail(b->err, value->at, "%s: %zu elements, at most %zu are allowed", b->path,
                       value->n, o->group->max_elements);
}

static void element_name(const struct node *element, size_t i, char *out, size_t size)
{
    const struct node *name = node_get(element, "name");
    if (!name) name = node_get(element, "names");
    if (name && name->kind == NODE_LIST && name->n) name = name->items[0];
    if (name && name->kind == NODE_SCALAR)
        snprintf(out, size, "%.100s", name->text);
    else
        snprintf(out, size, "%zu", i);
}

static enum status bind_list(struct bind *b, const struct option *o, const struct node *value,
                             char *base, struct node *out)
{
    if (value->kind != NODE_LIST) return read_wrong_type(o, b->path, value, b->err);
    if (!value->n && (o->flags & OPTION_NOT_EMPTY))
        return config_fail(b->err, value->at, "%s: the list is empty", b->path);
    if (value->n > o->group->max_elements) return too_many(b, o, value);
    char *elements = arena_take(b->arena, value->n, o->group->size);
    struct node *list = node_list(b->arena, value->at);
    if (!elements || !list) return config_no_memory(b->err);
    for (size_t i = 0; i < value->n; i++) {
        const struct node *one = value->items[i];
        char *element = elements + i * o->group->size, name[128];
        element_name(one, i, name, sizeof name);
        size_t old = push(b, name);
        if (one->kind != NODE_MAP) {
            TRY(go_on(b, config_fail(b->err, one->at, "%s: expected a mapping", b->path), true, old));
            continue;
        }
        bool join = (o->flags & OPTION_JOIN) != 0;
        if (join) *source_of(o, element) = source_start(b, true);
        struct target t = {o->group, one, element, false, NULL};
        TRY(child_map(b, one, &t.effective));
        TRY(bind_group(b, &t));
        if (join) TRY(finish_join(b, &t, source_of(o, element)));
        if (o->group->at) *(struct origin *)(void *)(element + o->group->at - 1) = one->at;
        if (!node_append(b->arena, list, NULL, t.effective)) return config_no_memory(b->err);
        pop(b, old);
    }
    memcpy(base + o->offset, &elements, sizeof elements);
    *(size_t *)(void *)(base + o->offset_n) = value->n;
    return keep(b, out, o->key, list);
}

/* Elements start from the values that they override. */
static bool prefill(struct bind *b, const struct option *o, char *element, size_t i)
{
    const struct model_cfg *m = &b->s->model;
    if (!strcmp(o->key, "tables")) {
        if (i) *(struct table_cfg *)(void *)element = b->s->tables[0];
        return i > 0;
    }
    if (strcmp(o->key, "tasks") != 0) return false;
    struct task_cfg *task = (void *)element;
    task->tower = m->towers;
    task->gate = m->gates;
    task->output = m->output;
    task->own = m->expert_own;
    task->has_own = m->has_expert_own;
    return false;
}

static enum status bind_element(struct bind *b, const struct option *o, char *base,
                                const char *name, const struct node *written, size_t i,
                                struct node *map)
{
    char *element;
    memcpy(&element, base + o->offset, sizeof element);
    element += i * o->group->size;
    size_t old = push(b, name);
    bool inherits = prefill(b, o, element, i);
    const char *own_name = arena_strdup(b->arena, name);
    if (!own_name) return config_no_memory(b->err);
    memcpy(element, &own_name, sizeof own_name);
    if (written && written->kind != NODE_MAP) {
        config_fail(b->err, written->at, "%s: expected a mapping", b->path);
        return go_on(b, error_hint(b->err, ST_USAGE, "see 'mtps config explain %s'", o->key), true, old);
    }
    struct target t = {o->group, written, element, inherits, NULL};
    TRY(child_map(b, written, &t.effective));
    *(struct origin *)(void *)(element + o->group->at - 1) = t.effective->at;
    TRY(bind_group(b, &t));
    pop(b, old);
    return keep(b, map, name, t.effective);
}

/* Elements with names. The table `default` always exists and comes first. */
static enum status bind_named(struct bind *b, const struct option *o, const struct node *value,
                              char *base, struct node *out)
{
    if (value && value->kind != NODE_MAP) return read_wrong_type(o, b->path, value, b->err);
    size_t n = value ? value->n : 0;
    if (n > o->group->max_elements) return too_many(b, o, value);
    char *elements = arena_take(b->arena, n + 1, o->group->size);
    struct node *map;
    TRY(child_map(b, value, &map));
    if (!elements) return config_no_memory(b->err);
    memcpy(base + o->offset, &elements, sizeof elements);
    size_t *count = (size_t *)(void *)(base + o->offset_n);
    bool tables = !strcmp(o->key, "tables");
    *count = 0;
    if (tables) {
        const struct node *first = value ? node_get(value, "default") : NULL;
        if (first && node_is_null(first)) first = NULL;
        TRY(bind_element(b, o, base, "default", first, (*count)++, map));
    }
    for (size_t i = 0; i < n; i++) {
        const char *name = value->keys[i]->text;
        if ((tables && !strcmp(name, "default")) || node_is_null(value->items[i])) continue;
        TRY(bind_element(b, o, base, name, value->items[i], (*count)++, map));
    }
    if (!*count && (o->flags & OPTION_NOT_EMPTY))
        return config_fail(b->err, value->at, "%s: at least one entry is required", b->path);
    return keep(b, out, o->key, map);
}

/* ---- groups ---- */

static enum status bind_leaf(struct bind *b, const struct target *t,
                             const struct option_row *row, const struct node *value)
{
    const struct option *o = row->o;
    char *base = t->base + row->base;
    bool *flag = o->flag ? (bool *)(void *)(base + o->flag - 1) : NULL;
    void *field = o->type == OPTION_TRANSFORMS ? base : base + o->offset;
    TRY(read_value(b->arena, o, b->path, value, field, flag, b->err));
    if (t->group == &option_feature && !strcmp(o->key, "kind"))
        b->kind = ((struct feature_cfg *)(void *)base)->kind;
    struct node *copy = node_copy(b->arena, value);
    return copy ? keep(b, t->effective, o->key, copy) : config_no_memory(b->err);
}

/* What happens to a key that is not written: its default, or nothing. */
static enum status absent(struct bind *b, const struct target *t, const struct option_row *row,
                          struct node **value, bool *skip)
{
    const struct option *o = row->o;
    *skip = true;
    if (t->group == &option_retrieve && b->first_retrieve && node_given(b->first_retrieve, o->key)) {
        *skip = false; /* a later retrieval task has the keys of the first */
        *value = node_get(b->first_retrieve, o->key);
        return ST_OK;
    }
    if (o->flags & OPTION_REQUIRED && o->flags & OPTION_SOURCE && b->s->data.train.command.n) {
        *skip = false; /* the rows are those of data.command */
        *value = node_map(b->arena, b->s->data.train.command.at);
        return *value ? ST_OK : config_no_memory(b->err);
    }
    if (o->group == &option_model && b->only_retrieves) {
        *skip = false;
        return ST_OK;
    }
    if (t->group == &option_task && t->written && node_given(t->written, "retrieve")) {
        const char *def = !strcmp(o->key, "label") ? "1" : !strcmp(o->key, "loss") ? "softmax" : NULL;
        *skip = !def;
        if (def) return default_node(b, &(struct option){.def = def}, value);
    }
    if (o->flags & OPTION_REQUIRED && t->group == &option_model &&
        (b->only_retrieves || (t->written && node_given(t->written, "blocks")) ||
         problems_touch(b->problems, "model.blocks"))) {
        *skip = false; /* the type follows from model.blocks */
        return default_node(b, &(struct option){.def = model_type_name(MODEL_BLOCKS)}, value);
    }
    if (o->flags & OPTION_REQUIRED) return missing_key(b, t, o->key);
    if (o->type == OPTION_PRELUDE || (o->kinds && !(o->kinds & FOR(b->kind)))) return ST_OK;
    if (t->inherits || row->inherits || (o->flags & OPTION_INHERITS)) return ST_OK;
    if (o->type == OPTION_NAMED || (o->type == OPTION_GROUP && !o->def_text)) {
        *skip = false;
        return ST_OK;
    }
    if (!o->def) return ST_OK;
    *skip = false;
    return default_node(b, o, value);
}

static enum status bind_option(struct bind *b, const struct target *t,
                               const struct option_row *row, const struct node *value)
{
    const struct option *o = row->o;
    size_t old = push(b, o->key);
    struct node *filled = NULL;
    bool skip = false;
    if (!value) TRY(absent(b, t, row, &filled, &skip));
    if (filled) value = filled;
    if (skip) {
        pop(b, old);
        return ST_OK;
    }
    if (value && o->kinds && !(o->kinds & FOR(b->kind))) return not_for_kind(b, o, value);
    char *base = t->base + row->base;
    bool inherits = t->inherits || row->inherits || (o->flags & OPTION_INHERITS);
    switch (o->type) {
    case OPTION_PRELUDE:
        return config_fail(b->err, value->at, "'%s' cannot be written here", o->key);
    case OPTION_GROUP:
        TRY(bind_mapping(b, o, value, base + o->offset, inherits, t->effective));
        if (o->flag) *(bool *)(void *)(base + o->flag - 1) = true;
        break;
    case OPTION_CHOICE:
        TRY(bind_choice(b, o, value, base, inherits, t->effective));
        break;
    case OPTION_LIST:
        TRY(bind_list(b, o, value, base, t->effective));
        break;
    case OPTION_NAMED:
        TRY(bind_named(b, o, value, base, t->effective));
        break;
    default:
        TRY(bind_leaf(b, t, row, value));
    }
    pop(b, old);
    return ST_OK;
}

/* ---- blocks ---- */

/* The one key of a block that is not in the table: its kind. */
static enum status find_kind(struct bind *b, const struct target *t, size_t *out)
{
    const struct node *map = t->written;
    *out = map->n;
    for (size_t i = 0; i < map->n; i++) {
        if (option_find(t->group, map->keys[i]->text)) continue;
        if (*out == map->n) {
            *out = i;
            continue;
        }
        config_fail(b->err, map->keys[i]->at, "%s: a block has one kind, but '%.60s' and '%.60s' "
                                              "are both given",
                    b->path, map->keys[*out]->text, map->keys[i]->text);
        return error_hint(b->err, ST_USAGE, "the other keys of a block are name, of, except, for "
                                            "and count; options go inside the kind: mlp: {layers: [64]}");
    }
    if (*out < map->n) return ST_OK;
    config_fail(b->err, map->at, "%s: the block has no kind", b->path);
    return error_hint(b->err, ST_USAGE, "for example mlp: {layers: [64]}; see 'mtps config explain "
                                        "model.blocks'");
}

/* The effective tree has the long form: KIND: [INPUTS] becomes KIND: {} and `of`. */
static enum status bind_kind(struct bind *b, const struct target *t)
{
    size_t i;
    TRY(find_kind(b, t, &i));
    const struct node *key = t->written->keys[i], *value = t->written->items[i];
    bool has_options = value->kind == NODE_MAP;
    if (!has_options && !node_is_null(value)) {
        if (node_given(t->written, "of"))
            return config_fail(b->err, value->at, "%s.%.60s: expected a mapping of options, because "
                                                  "`of` gives the inputs", b->path, key->text);
        const struct option_row of = {option_find(t->group, "of"), 0, false};
        TRY(bind_option(b, t, &of, value));
    }
    struct node *options = has_options ? node_copy(b->arena, value) : node_map(b->arena, key->at);
    if (!options) return config_no_memory(b->err);
    for (size_t k = options->n; k-- > 0;)
        if (node_is_null(options->items[k])) node_remove(options, k);
    *(struct open_cfg *)(void *)(t->base + t->group->open - 1) =
        (struct open_cfg){key->text, options, key->at};
    return keep(b, t->effective, key->text, options);
}

/* ---- all keys of a mapping ---- */

/* An unknown key spoils the key that was meant. If there is no guess, it may be any key of a small
 * mapping, but it is unlikely to explain other errors in a whole section. */
static enum status unknown_key(struct bind *b, const struct target *t, const struct node *key)
{
    config_unknown_key(b->err, key->at, key->text, b->path, t->group);
    TRY(problems_note(b->problems, ST_USAGE, NULL, b->err));
    struct key_search found;
    const char *meant = key_search_meant(b->path, key->text, t->group, &found);
    size_t old = strlen(b->path);
    if (meant || !strchr(b->path, '.')) push(b, meant ? meant : key->text);
    problems_spoil(b->problems, found.n ? found.path[0] : b->path);
    pop(b, old);
    return ST_OK;
}

static enum status bind_group(struct bind *b, const struct target *t)
{
    const struct node *written = t->written;
    const size_t here = strlen(b->path);
    for (size_t i = 0; written && !t->group->open && i < written->n; i++)
        if (!option_find(t->group, written->keys[i]->text)) TRY(unknown_key(b, t, written->keys[i]));
    for (size_t i = 0; i < option_count(t->group); i++) {
        struct option_row row = option_row(t->group, i);
        const struct node *value = written ? node_get(written, row.o->key) : NULL;
        if (value && node_is_null(value)) value = NULL;
        if (row.o->kinds && is_spoilt(b, "kind")) continue;
        TRY(go_on(b, bind_option(b, t, &row, value), value != NULL, here));
    }
    return written && t->group->open ? bind_kind(b, t) : ST_OK;
}

enum status bind_options(struct arena *a, const struct option_group *group,
                         const struct node *written, const char *path, void *out,
                         struct node **effective, struct error *err)
{
    assert(written->kind == NODE_MAP);
    struct bind b = {.s = &(struct settings){0}, .arena = a, .err = err};
    snprintf(b.path, sizeof b.path, "%s", path);
    TRY(child_map(&b, written, effective));
    return bind_group(&b, &(struct target){group, written, out, false, *effective});
}

static bool only_retrieves(const struct node *tasks)
{
    if (!tasks || tasks->kind != NODE_MAP) return false;
    for (size_t i = 0; i < tasks->n; i++)
        if (tasks->items[i]->kind != NODE_MAP || !node_given(tasks->items[i], "retrieve")) return false;
    return tasks->n > 0;
}

/* `retrieve` of the first task that has it, or NULL. Later tasks inherit its keys. */
static const struct node *bind_first_retrieve(const struct node *tasks)
{
    for (size_t i = 0; tasks && tasks->kind == NODE_MAP && i < tasks->n; i++) {
        const struct node *task = tasks->items[i];
        const struct node *retrieve = task->kind == NODE_MAP ? node_given(task, "retrieve") : NULL;
        if (retrieve) return retrieve->kind == NODE_MAP ? retrieve : NULL;
    }
    return NULL;
}

enum status bind_settings(struct settings *s, const struct node *written, struct error *err)
{
    struct bind b = {.s = s, .arena = s->arena, .problems = s->tree->problems, .err = err};
    struct config *tree = s->tree;
    if (written->kind != NODE_MAP)
        return config_fail(err, written->at, "expected a mapping of keys at the top level");
    tree->root = node_map(s->arena, written->at);
    if (!tree->root) return config_no_memory(err);
    const struct node *data = node_get(written, "data");
    b.data_header = data && data->kind == NODE_MAP && node_get(data, "header");
    b.only_retrieves = only_retrieves(node_get(written, "tasks"));
    b.first_retrieve = bind_first_retrieve(node_get(written, "tasks"));
    const struct node *train = node_given(written, "train");
    if (!data && train && train->kind != NODE_MAP) { /* this explains the missing `data` */
        push(&b, "train");
        TRY(problems_note(b.problems, not_a_mapping(&b, option_find(&option_root, "train"), train), "data", err));
        pop(&b, 0);
    }
    struct target t = {&option_root, written, (char *)s, false, tree->root};
    return bind_group(&b, &t);
}
