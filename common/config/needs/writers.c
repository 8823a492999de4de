#include "common/config/needs/writers.h"

#include <string.h>

#include "common/config/needs/need.h"
#include "common/config/tree/flow.h"
#include "common/config/tree/read.h"
#include "common/upgrade/config.h"

static bool comes_from(const struct node *node, const char *file)
{
    return file && node->at.file && !strcmp(node->at.file, file);
}

bool value_is_typed(const struct node *value)
{
    for (size_t i = 0; value && value->kind == NODE_MAP && i < value->n; i++)
        if (value_is_typed(value->items[i])) return true;
    return value && comes_from(value, "--set");
}

bool value_is_left_out(const struct node *value)
{
    return !value->at.file || comes_from(value, "default");
}

static bool is_number(const struct option *o)
{
    return o->type == OPTION_BOOL || o->type == OPTION_COUNT || o->type == OPTION_REAL || o->type == OPTION_SHARE ||
           o->type == OPTION_SECONDS || o->type == OPTION_BYTES;
}

/* Compares two numbers by value, so 0.0 is 0 and 60 min is 1 h. */
static bool is_same_number(struct arena *a, const struct option *o, const struct node *x, const struct node *y)
{
    const struct node *nodes[] = {x, y};
    union {
        uint64_t bits;
        double real;
        bool is_on;
    } values[2] = {{0}};
    bool flags[2] = {false};
    for (size_t i = 0; i < 2; i++)
        if (read_value(a, o, o->key, nodes[i], &values[i], o->flag ? &flags[i] : NULL, NULL) != ST_OK) return false;
    return values[0].bits == values[1].bits && flags[0] == flags[1];
}

static bool is_default(const struct writers *w, const struct option *o, const struct node *value)
{
    const char *text = upgrade_default_of(o, w->version);
    if (!text) text = o->def_text;
    if (!text) return false;
    if (value->kind == NODE_SCALAR && !strcmp(value->text, text)) return true;
    if (!o->def) return false;
    struct node *def = node_scalar(w->arena, text, strlen(text), true, value->at);
    if (strpbrk(text, "[{\"") && flow_parse(w->arena, text, strlen(text), "default", &def, NULL) != ST_OK) return false;
    return def && (is_number(o) ? is_same_number(w->arena, o, value, def) : node_equal(value, def));
}

/* Returns the name of the configuration file that sets this key explicitly to its default value, or NULL. */
static const char *file_with_default(const struct writers *w, const struct settings *s, const char *path)
{
    const struct option_group *group;
    char bad[64];
    const struct node *value = config_node(s, path);
    if (!value || value_is_left_out(value) || value_is_typed(value)) return NULL;
    return is_default(w, option_path(path, &group, bad, sizeof bad), value) ? value->at.file : NULL;
}

/* Finds which of the configuration files, if any, was printed by mtps itself, such as a run's config.yaml. Such a
 * file has no marker, so it is recognised by spelling out defaults that people seldom write. Every release prints at
 * least six of the keys below. Four are enough here, because some may have other values, or be overridden by another
 * file. */
static const char *find_printed_file(const struct writers *w, const struct settings *s)
{
    static const char *const rare_keys[] = {
        "data.join_memory",        "data.dictionary_limit",       "data.shuffle_window",    "train.form",
        "train.fresh_steps",       "checkpoint.increments_share", "cluster.server_threads", "cluster.deadline",
        "cluster.storage_deadline"};
    enum { N_KEYS = sizeof rare_keys / sizeof *rare_keys, FEWEST_PRINTED = 4 };
    const char *files[N_KEYS];
    for (size_t i = 0; i < N_KEYS; i++) {
        files[i] = file_with_default(w, s, rare_keys[i]);
        size_t n = 0;
        for (size_t k = 0; files[i] && k <= i; k++) n += files[k] && !strcmp(files[k], files[i]);
        if (n == FEWEST_PRINTED) return files[i];
    }
    return NULL;
}

struct writers writers_open(struct arena *a, const struct settings *s)
{
    struct writers w = {.arena = a, .version = s->version};
    w.printed_file = find_printed_file(&w, s);
    return w;
}

static enum writer writer_by_place(const struct writers *w, const struct node *value)
{
    if (value_is_left_out(value)) return WRITER_NOBODY;
    if (value_is_typed(value)) return WRITER_TYPED;
    return comes_from(value, w->printed_file) ? WRITER_PRINTED : WRITER_IN_FILE;
}

enum writer writers_of(const struct writers *w, const struct option *o, const struct node *value)
{
    if (value->kind != NODE_MAP || !o->group) {
        const bool is_empty_list = o->type == OPTION_LIST && !value->n;
        return is_empty_list || is_default(w, o, value) ? WRITER_NOBODY : writer_by_place(w, value);
    }
    enum writer latest = WRITER_NOBODY;
    /* Some options choose among kinds, such as optimisers. Naming a kind other than the default is a deliberate
     * choice, even if it has no keys of its own, as in {sgd: {}}. So the file or option that names it counts as the
     * value's source. */
    if (o->type == OPTION_CHOICE && !strstr(o->def, value->keys[0]->text)) latest = writer_by_place(w, value);
    /* A user who writes model.bias_tower asks for that tower, so the key counts as deliberately set even if all its
     * values are defaults. The exception is a configuration file that mtps itself has written, because those always
     * have the key. */
    if (o->needs[0] == NEED_TRAINING_ONLY && writer_by_place(w, value) != WRITER_PRINTED)
        latest = writer_by_place(w, value);
    const struct option element = {.type = OPTION_GROUP, .group = o->group};
    for (size_t i = 0; i < value->n; i++) {
        const struct option *inner = o->type == OPTION_NAMED ? &element : option_find(o->group, value->keys[i]->text);
        const enum writer writer = writers_of(w, inner, value->items[i]);
        if (writer > latest) latest = writer;
    }
    return latest;
}

enum writer writers_of_key(const struct settings *s, const char *path)
{
    const struct node *value = config_node(s, path);
    if (!value) return WRITER_NOBODY;
    struct arena a = {0};
    const struct option_group *group;
    char bad[64];
    const struct writers w = writers_open(&a, s);
    const enum writer writer = writers_of(&w, option_path(path, &group, bad, sizeof bad), value);
    arena_close(&a);
    return writer;
}
