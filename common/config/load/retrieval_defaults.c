#include "common/config/load/retrieval_defaults.h"

#include <assert.h>
#include <string.h>

#include "common/base/text/number.h"
#include "common/config/config.h"
#include "common/config/load/earlier_name.h"
#include "common/config/tree/flow.h"

#define ADAGRAD(lr) "{rowwise_adagrad: {lr: " lr ", initial_accumulator: 0}}"

enum {
    ALONE = RETRIEVES_ALONE | RETRIEVES_UNTUNED,
    RATES = ALONE | RETRIEVES_AT_USUAL_RATES,
    EPOCHS = ALONE | RETRIEVES_FINISHED | RETRIEVES_IN_EPOCHS,
    BESIDE = RETRIEVES_BESIDE_RANKING | RETRIEVES_WITH_BARE_SIDES,
    KIND_OF_MODEL = RETRIEVES_ALONE | RETRIEVES_BESIDE_RANKING,
    KIND_OF_JOB = RETRIEVES_FINISHED | RETRIEVES_FOLLOWED,
};

/* The defaults of retrieval, as rows of key, value and conditions. Of two rows with one key, the first whose
 * conditions hold gives the value.
 *
 * Retrieval alone scores by a cosine, which ignores a vector's length, so what counts is the ratio of the learning
 * rate to the initial values. The general defaults would make the first gradients a thousand times too large, and
 * AdaGrad, which sums their squares, would never recover.
 *
 * In a followed job the item biases use SGD, whose steps do not shrink over time, so that the biases keep tracking
 * what is popular now.
 *
 * Beside ranking tasks, the embeddings must keep their small initial values. The score is then a plain dot product,
 * which leaves their gradients small. */
const struct retrieval_default retrieval_defaults[] = {
    {"tables.default.dim", "128", ALONE | RETRIEVES_WITH_FREE_WIDTH},
    {"tables.default.init", "{normal: 0.1}", RATES},
    {"tables.default.init", "{normal: 0.01}", ALONE | RETRIEVES_WITH_OTHER_OPTIMIZER},
    {"tables.default.optimizer", ADAGRAD("0.6"), RATES},
    {"tables.default.l2", "1e-6", RATES},
    {"tables.ITEM_bias.optimizer", "{sgd: {lr: 3}}", RATES | RETRIEVES_FOLLOWED},
    {"tables.ITEM_bias.optimizer", ADAGRAD("0.3"), RATES},
    {"tables.ITEM_bias.l2", "0", RATES},
    {"tasks.TASK.retrieve.temperature", "0.12", RATES},
    {"train.epochs", "auto", EPOCHS},
    {"train.schedule.decay", "cosine", EPOCHS},
    {"data.shuffle_window", "1M", EPOCHS},
    {"train.batch_size", "128", RATES | RETRIEVES_FOLLOWED | RETRIEVES_WITH_FREE_LANES},
    {"tasks.TASK.retrieve.normalize", "false", BESIDE},
    {"tasks.TASK.retrieve.temperature", "0.5", BESIDE},
    {"tasks.TASK.weight", "0.5", BESIDE},
    {"tables.ITEM_bias.optimizer", ADAGRAD("0.2"), BESIDE},
    {"tables.ITEM_bias_TASK.optimizer", ADAGRAD("0.1"), 0},
    {"tables.ITEM_bias_TASK.l2", "0", 0},
    {0}};

const struct retrieval_trait_text retrieval_traits[] = {
    {"alone", "All tasks retrieve."},
    {"beside ranking", "The model has ranking tasks too."},
    {"finished", "The job does not follow a log."},
    {"followed", "The job follows a log."},
    {"untuned", "The file does not set both `init` and `optimizer` for the items' table, and has "
                "neither `normalize: false` nor `pretrain`."},
    {"usual rates", "The file sets no `init` for the items' table, and no optimiser other than "
                    "`rowwise_adagrad`."},
    {"other optimiser", "The file sets another optimiser for the items' table."},
    {"free width", "The file sets no `dim`, and has no `layers` on a side, no features other "
                   "than ids, and no blocks other than `scale`."},
    {"in epochs", "The file has no `hot_start` that loads weights, no `one_pass: true` and no "
                  "`shuffle: false`."},
    {"free lanes", "The file does not set `train.lanes`."},
    {"bare sides", "No retrieval task sets `user_side`, `item_side`, `normalize` or "
                   "`temperature`."},
    {0}};

struct filling {
    struct arena *arena;
    struct node *root;
    const struct node *earlier; /* the checkpoint's configuration, or NULL */
    enum inheritance how;
    const struct node *tasks;
    size_t first; /* the index of the first retrieval task */
    const char *item;
    unsigned traits;
    struct error *err;
};

static const struct origin nowhere = {"default", 0, 0};

/* ---- reading a tree that may have any shape ---- */

static struct node *child(const struct node *map, const char *key)
{
    return map && map->kind == NODE_MAP ? node_get(map, key) : NULL;
}

static size_t count(const struct node *node, enum node_kind kind)
{
    return node && node->kind == kind ? node->n : 0;
}

static const char *text_of(const struct node *node)
{
    return node && node->kind == NODE_SCALAR ? node->text : "";
}

static bool says(const struct node *map, const char *key, const char *word)
{
    return strcmp(text_of(child(map, key)), word) == 0;
}

static bool says_bool(const struct node *map, const char *key, bool wanted)
{
    bool value;
    return number_bool(text_of(child(map, key)), &value) && value == wanted;
}

/* Returns the name of a choice: "adam" for both `adam` and {adam: {lr: 0.1}}. */
static const char *choice_of(const struct node *node)
{
    return text_of(count(node, NODE_MAP) == 1 ? node->keys[0] : node);
}

static bool follows(const struct node *root)
{
    return says_bool(child(root, "follow"), "enabled", true);
}

static bool any_has(const struct node *elements, const char *key)
{
    for (size_t i = 0; elements && i < elements->n; i++)
        if (child(elements->items[i], key)) return true;
    return false;
}

/* Returns the index of the first task with `retrieve`, or the number of tasks. */
static size_t first_retrieving(const struct node *tasks)
{
    size_t k = 0;
    while (k < count(tasks, NODE_MAP) && !child(tasks->items[k], "retrieve")) k++;
    return k;
}

static const struct node *retrieve_of(const struct filling *f, size_t task)
{
    return child(f->tasks->items[task], "retrieve");
}

/* The entry of `tables` for the item's embeddings, or NULL. */
static const struct node *item_table(const struct filling *f)
{
    const struct node *features = child(f->root, "features");
    const char *table = f->item;
    for (size_t i = 0; i < count(features, NODE_LIST); i++) {
        const struct node *feature = features->items[i], *names = child(feature, "names");
        bool is_item = says(feature, "name", f->item) || says(feature, "names", f->item);
        for (size_t k = 0; k < count(names, NODE_LIST); k++) is_item |= strcmp(text_of(names->items[k]), f->item) == 0;
        if (is_item && child(feature, "table")) table = text_of(child(feature, "table"));
    }
    return child(child(f->root, "tables"), table);
}

/* ---- traits ---- */

static const struct node *item_setting(const struct filling *f, const char *key)
{
    const struct node *own = child(item_table(f), key);
    return own ? own : child(child(child(f->root, "tables"), "default"), key);
}

static unsigned traits_of_rates(const struct filling *f)
{
    const struct node *init = item_setting(f, "init");
    const struct node *optimizer = item_setting(f, "optimizer");
    if ((init && optimizer) || says_bool(retrieve_of(f, f->first), "normalize", false) || child(f->root, "pretrain"))
        return 0;
    if (optimizer && strcmp(choice_of(optimizer), "rowwise_adagrad") != 0)
        return RETRIEVES_UNTUNED | RETRIEVES_WITH_OTHER_OPTIMIZER;
    return init ? RETRIEVES_UNTUNED : RETRIEVES_UNTUNED | RETRIEVES_AT_USUAL_RATES;
}

/* Whether the embeddings may get retrieval's larger default dim. They may not if the file sets any width, or has
 * features, blocks or layers that affect a tower's width. The user's and the item's vectors must be equally wide,
 * and such a file may rely on the general default dim for that. */
static bool has_free_width(const struct filling *f)
{
    const struct node *features = child(f->root, "features");
    const struct node *blocks = child(child(f->root, "model"), "blocks");
    if (any_has(features, "dim") || any_has(child(f->root, "tables"), "dim")) return false;
    for (size_t i = 0; i < count(features, NODE_LIST); i++)
        if (child(features->items[i], "kind") && !says(features->items[i], "kind", "id")) return false;
    for (size_t i = 0; i < count(blocks, NODE_LIST); i++)
        if (!child(blocks->items[i], "scale")) return false;
    for (size_t k = 0; k < f->tasks->n; k++)
        if (any_has(retrieve_of(f, k), "layers")) return false;
    return true;
}

static bool has_bare_sides(const struct filling *f)
{
    static const char *const keys[] = {"user_side", "item_side", "normalize", "temperature"};
    for (size_t k = 0; k < f->tasks->n; k++)
        for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
            if (child(retrieve_of(f, k), keys[i])) return false;
    return true;
}

static bool trains_in_epochs(const struct node *root)
{
    const struct node *data = child(root, "data"), *hot = child(root, "hot_start");
    bool loads_weights = hot && !says(hot, "mode", "cold");
    return !loads_weights && !says_bool(data, "one_pass", true) && !says_bool(data, "shuffle", false);
}

static unsigned find_traits(const struct filling *f)
{
    const struct node *train = child(f->root, "train");
    bool ranks = false;
    for (size_t k = 0; k < f->tasks->n; k++) ranks |= !retrieve_of(f, k);
    unsigned traits = traits_of_rates(f);
    traits |= ranks ? RETRIEVES_BESIDE_RANKING : RETRIEVES_ALONE;
    traits |= follows(f->root) ? RETRIEVES_FOLLOWED : RETRIEVES_FINISHED;
    if (has_free_width(f)) traits |= RETRIEVES_WITH_FREE_WIDTH;
    if (trains_in_epochs(f->root)) traits |= RETRIEVES_IN_EPOCHS;
    if (!child(train, "lanes") || says(train, "lanes", "auto")) traits |= RETRIEVES_WITH_FREE_LANES;
    if (has_bare_sides(f)) traits |= RETRIEVES_WITH_BARE_SIDES;
    return traits;
}

/* ---- where a row's value goes ---- */

enum { MAX_PARTS = 4 };

/* The path of a key. It is kept in parts, because names of tasks and tables may have dots. */
struct place {
    const char *part[MAX_PARTS];
    size_t n;
};

/* Whether the default for `key` applies to this task. Retrieval tasks after the first take the keys of `retrieve`
 * from the first, and get no defaults for them. */
static bool is_for_task(const struct filling *f, const char *key, size_t task)
{
    bool is_first = task == f->first;
    if (!retrieve_of(f, task)) return false;
    if (strstr(key, "ITEM_bias") && says_bool(retrieve_of(f, f->first), "bias", false)) return false;
    if (strstr(key, "ITEM_bias_TASK")) return !is_first;
    return is_first || (strstr(key, "TASK") && !strstr(key, ".retrieve."));
}

static enum status find_place(const struct filling *f, const char *key, const char *task, struct place *out)
{
    *out = (struct place){0};
    while (*key) {
        size_t n = strcspn(key, ".");
        const char *part = arena_strndup(f->arena, key, n);
        if (!part) return config_no_memory(f->err);
        key += n + (key[n] == '.');
        if (strcmp(part, "TASK") == 0)
            part = task;
        else if (strcmp(part, "ITEM_bias") == 0)
            part = arena_printf(f->arena, "%s_bias", f->item);
        else if (strcmp(part, "ITEM_bias_TASK") == 0)
            part = arena_printf(f->arena, "%s_bias_%s", f->item, task);
        if (!part) return config_no_memory(f->err);
        assert(out->n < MAX_PARTS);
        out->part[out->n++] = part;
    }
    return ST_OK;
}

/* Adds the keys of `from` that `to` lacks. */
static enum status add_keys(const struct filling *f, struct node *to, const struct node *from)
{
    for (size_t i = 0; to && to->kind == NODE_MAP && i < count(from, NODE_MAP); i++) {
        const char *key = from->keys[i]->text;
        if (!child(to, key) && !node_put(f->arena, to, key, nowhere, from->items[i])) return config_no_memory(f->err);
    }
    return ST_OK;
}

/* Puts a default `value` under `key`, unless the user has written that key. If the user has chosen the same
 * alternative as the default does, such as the optimiser `adagrad`, its missing settings are filled in from the
 * default. */
static enum status put_value(const struct filling *f, struct node *map, const char *key, struct node *value)
{
    const struct node *written = child(map, key);
    if (written) {
        const char *choice = choice_of(written);
        if (!child(value, choice)) return ST_OK;
        if (child(written, choice)) return add_keys(f, child(written, choice), child(value, choice));
    }
    return node_put(f->arena, map, key, nowhere, value) ? ST_OK : config_no_memory(f->err);
}

static enum status put_at(const struct filling *f, const struct place *p, struct node *value)
{
    struct node *map = f->root;
    for (size_t i = 0; i + 1 < p->n; i++) {
        struct node *inner = child(map, p->part[i]);
        if (!inner) {
            inner = node_map(f->arena, nowhere);
            if (!inner || !node_put(f->arena, map, p->part[i], nowhere, inner)) return config_no_memory(f->err);
        }
        if (inner->kind != NODE_MAP) return ST_OK;
        map = inner;
    }
    return put_value(f, map, p->part[p->n - 1], value);
}

/* ---- which value it is ---- */

/* Returns the name that a retrieval task has in the checkpoint, or NULL. The first retrieval task matches the
 * checkpoint's first, whatever their names. */
static const char *earlier_task(const struct filling *f, size_t task)
{
    const struct node *tasks = child(f->earlier, "tasks");
    const char *name = earlier_task_name(f->root, f->earlier, f->tasks->keys[task]->text);
    if (task != f->first) return child(child(tasks, name), "retrieve") ? name : NULL;
    size_t first = first_retrieving(tasks);
    return first < count(tasks, NODE_MAP) ? tasks->keys[first]->text : NULL;
}

/* Whether the key of the default `row` takes its value from the checkpoint instead. Most keys do, because the loaded
 * weights were trained with those values. Keys whose defaults differ between followed jobs and finished runs, such
 * as the epochs, do so only within the same run, or from one followed job to another. */
static bool is_inherited(const struct filling *f, const struct retrieval_default *row, size_t task)
{
    if (!f->earlier) return false;
    if (strstr(row->key, "TASK") || strstr(row->key, "ITEM_bias")) return earlier_task(f, task) != NULL;
    if (!(row->traits & KIND_OF_JOB)) return true;
    unsigned kinds = row->traits & (KIND_OF_MODEL | KIND_OF_JOB);
    if ((kinds & f->traits) != kinds) return false;
    return kinds & RETRIEVES_FOLLOWED ? follows(f->earlier) : f->how == INHERIT_RUN;
}

/* Copies the checkpoint's value of a key. *out stays NULL if the checkpoint lacks the key, as it may lack the entry
 * of a table. */
static enum status find_earlier(const struct filling *f, const char *key, size_t task, struct node **out)
{
    struct place place;
    const struct node *stored = f->earlier;
    TRY(find_place(f, key, earlier_task(f, task), &place));
    for (size_t i = 0; i < place.n; i++) stored = child(stored, place.part[i]);
    if (!stored) return ST_OK;
    *out = node_copy(f->arena, stored);
    return *out ? ST_OK : config_no_memory(f->err);
}

static enum status add_row(const struct filling *f, const struct retrieval_default *row, size_t task)
{
    struct node *value = NULL;
    struct place place;
    if (is_inherited(f, row, task))
        TRY(find_earlier(f, row->key, task, &value));
    else if ((row->traits & f->traits) == row->traits)
        TRY(flow_parse(f->arena, row->value, strlen(row->value), nowhere.file, &value, f->err));
    if (!value) return ST_OK;
    TRY(find_place(f, row->key, f->tasks->keys[task]->text, &place));
    return put_at(f, &place, value);
}

/* Copies the settings of the item's embedding table into each entry of `tables` that the defaults have added for
 * item biases. A bias table shares the admission and eviction of the item's table only while it has no entry, so an
 * added entry must repeat those settings. */
static enum status complete_bias_tables(const struct filling *f, size_t n_written)
{
    const struct node *tables = child(f->root, "tables");
    for (size_t i = n_written; i < count(tables, NODE_MAP); i++) {
        if (strcmp(tables->keys[i]->text, "default") == 0) continue;
        TRY(add_keys(f, tables->items[i], item_table(f)));
        node_take(tables->items[i], "dim"); /* a bias is one number */
    }
    return ST_OK;
}

enum status retrieval_defaults_add(struct arena *a, struct node *written, const struct node *earlier,
                                   enum inheritance how, struct error *err)
{
    struct filling f = {a, written, earlier, how, child(written, "tasks"), .err = err};
    size_t n_tasks = count(f.tasks, NODE_MAP);
    size_t n_tables = count(child(written, "tables"), NODE_MAP);
    f.first = first_retrieving(f.tasks);
    if (f.first == n_tasks) return ST_OK;
    f.item = text_of(child(retrieve_of(&f, f.first), "item"));
    f.traits = find_traits(&f);
    for (const struct retrieval_default *row = retrieval_defaults; row->key; row++)
        for (size_t k = f.first; k < n_tasks; k++)
            if (is_for_task(&f, row->key, k)) TRY(add_row(&f, row, k));
    return complete_bias_tables(&f, n_tables);
}
