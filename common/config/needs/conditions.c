#include "common/config/needs/conditions.h"

#include <assert.h>
#include <fnmatch.h>
#include <limits.h>
#include <string.h>

#include "common/config/load/open_keys.h"
#include "common/config/presets/presets.h"
#include "common/config/rules/rules.h"
#include "common/config/shape.h"
#include "common/config/table/option_rows.h"
#include "common/kinds/loss.h"
#include "common/kinds/optimizer.h"

_Static_assert(N_NEEDS <= UCHAR_MAX, "struct option has a byte for each need");

/* ---- values ---- */

static bool says(const struct node *node, const char *word)
{
    return node && node->kind == NODE_SCALAR && !strcmp(node->text, word);
}

static bool is_off(const struct need_site *site)
{
    bool is_on;
    return site->value->kind == NODE_SCALAR && number_bool(site->value->text, &is_on) && !is_on;
}

static bool is_in(const struct need_site *site, const char *section)
{
    return !strcmp(site->section, section);
}

/* Returns where a value must have been set to get a warning, if the key `cause` leaves it without effect. Usually a
 * value in a configuration file gets one. But if `cause` is on the command line, only values on the command line do.
 * For example, a user who types --set hot_start.mode=cold means to disable the file's other hot start keys. */
static enum writer unless_typed(const struct node *cause)
{
    return value_is_typed(cause) ? WRITER_TYPED : WRITER_IN_FILE;
}

/* ---- data ---- */

/* Whether the data that the key belongs to has this format. A key of `data` itself is inherited by all files, so any
 * of them counts then. */
static bool reads_format(const struct need_site *site, enum source_format format)
{
    const struct settings *s = site->s;
    const struct data_cfg *d = &s->data;
    if (is_in(site, "data.train")) return d->train.format == format;
    if (is_in(site, "data.eval")) return d->eval.format == format;
    if (is_in(site, "data.valid")) return d->valid.source.format == format;
    if (is_in(site, "data.joins")) return d->joins[site->element].source.format == format;
    if (is_in(site, "pretrain.data")) return s->pretrain.data.format == format;
    for (size_t j = 0; j < d->n_joins; j++)
        if (d->joins[j].source.format == format) return true;
    return d->train.format == format || (d->eval.files.n && d->eval.format == format) ||
           (d->valid.source.files.n && d->valid.source.format == format) ||
           (s->pretrain.given && s->pretrain.data.format == format);
}

static bool reads_csv(const struct need_site *site)
{
    return reads_format(site, SOURCE_CSV) || reads_format(site, SOURCE_TSV);
}

static bool reads_only_jsonl(const struct need_site *site)
{
    for (enum source_format f = SOURCE_CSV; f <= SOURCE_ALICCP; f++)
        if (f != SOURCE_JSONL && reads_format(site, f)) return false;
    return true;
}

/* Returns where a value must have been set to get a warning, if the data's format leaves it without effect. Usually
 * a value in a configuration file gets one. But if the format is on the command line, only values on the command
 * line do. Python and `train --from` set the format there when they replace the data, and the configuration's keys
 * were then meant for the old format. */
static enum writer unless_format_is_typed(const struct need_site *site)
{
    static const char *const formats[] = {"data.format", "data.train.format", "data.eval.format", "data.valid.format"};
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++)
        if (value_is_typed(config_node(site->s, formats[i]))) return WRITER_TYPED;
    return unless_typed(node_get(site->map, "format"));
}

static bool scores_test(const struct need_site *site)
{
    return site->command->scored && !strcmp(site->command->scored, "data.eval");
}

/* Whether the command reads only the test rows. It does so when it scores them, unless counters or retrieval also
 * need the training and validation rows. */
static bool scores_only_test_rows(const struct need_site *site)
{
    return scores_test(site) && !site->s->data.n_counters && !site->s->retrieve;
}

/* Whether the data that the key describes stays unread, because the command line names other files. */
static bool is_replaced(const struct need_site *site)
{
    if (!site->command->files.n) return false;
    return is_in(site, site->command->scored) || scores_only_test_rows(site);
}

/* Whether the key configures scored data, such as data.eval, that lists a file which the command line does not name.
 * That file is then not read. */
static bool names_other_files(const struct need_site *site)
{
    const struct list_cfg *named = &site->command->files;
    if (!named->n || !is_in(site, site->command->scored)) return false;
    const struct list_cfg *written =
        is_in(site, "data.eval") ? &site->s->data.eval.files : &site->s->data.valid.source.files;
    for (size_t i = 0; i < written->n; i++) {
        size_t k = 0;
        while (k < named->n && strcmp(named->v[k], written->v[i]) != 0) k++;
        if (k == named->n) return true;
    }
    return false;
}

/* Whether two lists of files may overlap. A folder or a pattern may cover each path that begins like it. */
static bool may_share_files(const struct list_cfg *a, const struct list_cfg *b)
{
    for (size_t i = 0; i < a->n; i++)
        for (size_t k = 0; k < b->n; k++) {
            const size_t n = strcspn(a->v[i], "*?["), m = strcspn(b->v[k], "*?[");
            if (!strncmp(a->v[i], b->v[k], n < m ? n : m)) return true;
        }
    return false;
}

static bool may_read_training_rows(const struct need_site *site)
{
    const struct data_cfg *d = &site->s->data;
    if (!strcmp(site->key, "holdout")) return !scores_test(site) || !d->eval.files.n;
    const struct list_cfg *test = site->command->files.n ? &site->command->files : &d->eval.files;
    return is_in(site, "data.eval") || !scores_only_test_rows(site) || !test->n ||
           may_share_files(test, &d->train.files);
}

/* Whether a key may have an effect on a command that scores without training. A key that is marked SHAPES_TRAINING
 * has none, unless it or its section is listed below. The listed keys also affect the reported losses, the reading
 * of rows, the loading of tables or `eval --against`. */
static bool may_shape_scoring(const struct need_site *site)
{
    static const char *const sections[] = {"data", "data.joins.events", "tasks", "calibration", "cluster"};
    static const char *const keys[] = {"batch_size", "base_batch_size", "lanes",     "table_memory",
                                       "max_rows",   "enabled",         "tolerance", "ignore"};
    if (site->shapes != SHAPES_TRAINING) return true;
    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++)
        if (is_in(site, sections[i])) return true;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (!strcmp(site->key, keys[i])) return true;
    return false;
}

/* ---- values that tables and tasks inherit ---- */

/* Whether `own` overrides every written key of `general`, the mapping that it inherits from. With only_typed, only
 * the keys from the command line count. */
static bool overrides(const struct node *own, const struct node *general, bool only_typed)
{
    if (only_typed && !value_is_typed(general)) return true;
    if (!own) return value_is_left_out(general);
    for (size_t i = 0; general->kind == NODE_MAP && i < general->n; i++)
        if (!overrides(node_get(own, general->keys[i]->text), general->items[i], only_typed)) return false;
    return true;
}

static bool takes(const struct node *own, const struct node *general)
{
    return !overrides(own, general, value_is_typed(general));
}

/* Whether the key, an entry of `tables`, applies to any embedding table. That is in doubt only for tables.default,
 * whose keys every table may override. */
static bool some_table_takes(const struct need_site *site)
{
    const struct settings *s = site->s;
    if (site->element > 0) return true;
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features; f++)
        for (size_t k = 0; f->kind == FEATURE_ID && k < f->names.n; k++) {
            const char *table = f->table ? f->table : f->names.v[k];
            if (!strcmp(table, "default") || takes(node_get(site->map, table), site->value)) return true;
        }
    return open_keys_exist(s);
}

/* Whether the model reads `output`, which only the type `blocks` does. */
static bool reads_outputs(const struct settings *s)
{
    return preset_uses(&s->model, option_find(&option_task, "output"));
}

/* Whether the model has a gate that belongs to no task: the one that omoe's tasks share, or that of a lower level of
 * ple. */
static bool has_shared_gate(const struct settings *s)
{
    return !preset_uses(&s->model, option_find(&option_task, "gate")) || s->model.expert_levels > 1;
}

/* Whether some task uses the key, and does not override it with its own. The key is model.towers, model.gates,
 * model.output or model.experts.own. */
static bool some_task_takes(const struct need_site *site)
{
    const struct settings *s = site->s;
    const bool is_gate = !strcmp(site->key, "gates");
    const char *key = is_gate ? "gate" : strcmp(site->key, "towers") ? site->key : "tower";
    if (is_gate && has_shared_gate(s)) return true;
    for (size_t k = 0; k < s->n_ranking_tasks; k++) {
        const struct node *task = node_get(config_node(s, "tasks"), s->tasks[k].name);
        if (takes(node_get(task, key), site->value)) return true;
    }
    return false;
}

/* ---- the model ---- */

static bool has_tower(const struct need_site *site)
{
    const struct settings *s = site->s;
    if (!reads_outputs(s)) return true;
    if (is_in(site, "tasks")) return !s->tasks[site->element].output.n;
    for (size_t k = 0; k < s->n_ranking_tasks; k++)
        if (!s->tasks[k].output.n) return true;
    return false;
}

/* Whether the key lies in a later retrieval task's `user_side` that equals the first retrieval task's. A later task
 * that has no `user_side` of its own is given such a copy. */
static bool is_copied_side(const struct need_site *site)
{
    const struct settings *s = site->s;
    if (site->element <= s->n_ranking_tasks) return false;
    const struct node *first = node_get(config_node(s, "tasks"), s->tasks[s->n_ranking_tasks].name);
    return node_equal(site->map, node_get(node_get(first, "retrieve"), "user_side"));
}

static bool has_hidden_layer(const struct need_site *site)
{
    const struct settings *s = site->s;
    if (is_in(site, "tasks.tower")) return s->tasks[site->element].tower.layers.n;
    if (is_in(site, "tasks.gate")) return s->tasks[site->element].gate.layers.n;
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_ranking_tasks; t++)
        if ((is_in(site, "model.towers") && t->tower.layers.n) || (is_in(site, "model.gates") && t->gate.layers.n))
            return true;
    const struct node *layers = node_get(site->map, "layers");
    const size_t n = !layers ? 0 : layers->kind == NODE_LIST ? layers->n : 1;
    if (is_in(site, "tasks.retrieve.user_side")) return n > 1 || is_copied_side(site);
    const bool is_side =
        is_in(site, "tasks.retrieve.item_side") || is_in(site, "model.user") || is_in(site, "model.item");
    return n > (is_side ? 1 : 0);
}

static bool has_bias_tower(const struct settings *s)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (s->features[i].training_only) return true;
    return false;
}

static bool is_only_wide(const struct settings *s, const struct feature_cfg *f, size_t k)
{
    struct arena a = {0};
    bool is_cross = f->cross.n, *only;
    const struct preset_features one = {&f->names.v[k], &is_cross, .n = 1};
    const bool is_wide = preset_wide_only(&a, &s->model, &one, &only, NULL) == ST_OK && *only;
    arena_close(&a);
    return is_wide;
}

/* Whether features may get embeddings from anything but the blocks of model.type, such as retrieval or a task's
 * own_dim. `own_dim: auto` counts in a hot start, which gives an added task embeddings of its own. */
static bool has_other_embeddings(const struct settings *s)
{
    for (size_t k = 0; k < s->n_tasks && !preset_lacks_embeddings(&s->model); k++)
        if (s->tasks[k].own_dim || (s->tasks[k].own_dim_is_auto && s->hot_start.from)) return true;
    return s->model.n_blocks || s->retrieve || s->pretrain.given;
}

/* Whether the table that the setting applies to may hold embedding vectors. For a feature's setting, that is the
 * feature's table. False if only the wide part of wide_deep reads the table, since that needs just one weight for
 * each id. */
static bool may_be_embedded(const struct need_site *site)
{
    const struct settings *s = site->s;
    const struct option_group *wide = option_find(&option_model, "wide")->group;
    if (!preset_uses(&s->model, option_find(wide, "only")) || has_other_embeddings(s)) return true;
    const struct feature_cfg *own = is_in(site, "features") ? &s->features[site->element] : NULL;
    if (!own && site->element == 0) return true;
    const char *name = own ? own->table : s->tables[site->element].name;
    bool is_read = false;
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features; f++)
        for (size_t k = 0; f->kind == FEATURE_ID && k < f->names.n; k++) {
            const char *table = f->table ? f->table : f->names.v[k];
            const bool is_pattern = strpbrk(f->names.v[k], "*?");
            const bool reads = f == own || (name ? !fnmatch(table, name, 0) : settings_names_fit(&own->names, table));
            if (reads && (is_pattern || !is_only_wide(s, f, k))) return true;
            is_read |= reads;
        }
    return !is_read;
}

static bool has_id_feature(const struct settings *s)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (s->features[i].kind == FEATURE_ID) return true;
    return open_keys_exist(s);
}

/* Whether the model may multiply matrices. The types that ignore model.cross have no dense layers, except for the
 * type `blocks`. But even such a model may get dense layers from other settings, such as a bias tower or attention. */
static bool may_multiply_matrices(const struct settings *s)
{
    if (!preset_lacks_cross(&s->model) || has_other_embeddings(s) || has_bias_tower(s)) return true;
    for (size_t i = 0; !preset_lacks_embeddings(&s->model) && i < s->n_features; i++)
        if (s->features[i].pool == POOL_ATTENTION || s->features[i].width > 1) return true;
    return false;
}

static bool has_block(const struct settings *s, const char *kind)
{
    for (size_t i = 0; i < s->model.n_blocks; i++)
        if (!strcmp(s->model.blocks[i].kind.key, kind)) return true;
    return false;
}

static bool may_have_dense_weights(const struct settings *s)
{
    if (s->n_ranking_tasks || s->model.n_blocks || s->pretrain.given || s->model.balance.kind == BALANCE_UNCERTAINTY)
        return true;
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_tasks; t++)
        if (t->retrieve.side[SIDE_USER].layers.n || t->retrieve.side[SIDE_ITEM].layers.n ||
            t->retrieve.popularity.given)
            return true;
    return false;
}

/* ---- training ---- */

static bool has_loss(const struct task_cfg *t, const char *name)
{
    return !strcmp(loss_names[t->loss], name);
}

/* Whether the learning rate has a warm-up or a decay. If so, evict.each_epoch has an effect even in a single epoch,
 * because it also exempts its table from that schedule. */
static bool has_schedule(const struct settings *s)
{
    return s->train.schedule.warmup_steps || s->train.schedule.decay != DECAY_NONE;
}

/* Returns where a value must have been set to get a warning, if the number of epochs leaves it without effect.
 * Usually a value in a configuration file gets one. But if the command line sets the epochs, the schedule,
 * `hot_start` or `follow`, only values on the command line do. The configuration file may then be meant for a hot
 * start or a followed job that the command line has turned off. */
static enum writer unless_epochs_are_typed(const struct need_site *site)
{
    static const char *const causes[] = {"train.epochs", "train.schedule", "hot_start", "follow"};
    for (size_t i = 0; i < sizeof causes / sizeof *causes; i++)
        if (value_is_typed(config_node(site->s, causes[i]))) return WRITER_TYPED;
    return WRITER_IN_FILE;
}

/* Whether the configuration has a hot start that may load weights from a checkpoint. `mode: cold` without `include`
 * loads none, except in a followed job, which may later hot-start from its own checkpoint. */
static bool loads_parts(const struct settings *s)
{
    const struct hot_start_cfg *h = &s->hot_start;
    return h->given && (h->mode != HOT_COLD || h->include.n || s->follow.enabled);
}

static bool continues_model(const struct need_site *site)
{
    return site->s->hot_start.mode >= HOT_SPARSE_SHARED || site->command->retrains;
}

/* ---- the table ---- */

const struct need_words need_words[N_NEEDS] = {
#define NEED(name, least_writer, when, reason, hint, condition) [NEED_##name] = {when, reason, hint, #name},
#include "common/config/needs/needs.def"
#undef NEED
};

#define PRINTED WRITER_PRINTED
#define IN_FILE WRITER_IN_FILE
#define TYPED WRITER_TYPED
#define HAS(trait) rules_trait_holds(TRAIT_##trait, s, i)
#define NEED(name, least_writer, when, reason, hint, condition)                                                        \
    static bool holds_##name(UNUSED const struct settings *s, UNUSED size_t i, UNUSED const struct need_site *site)    \
    {                                                                                                                  \
        return condition;                                                                                              \
    }                                                                                                                  \
    static enum writer writer_##name(UNUSED const struct settings *s, UNUSED const struct need_site *site)             \
    {                                                                                                                  \
        return least_writer;                                                                                           \
    }
#include "common/config/needs/needs.def"
#undef NEED

static const struct {
    bool (*holds)(const struct settings *s, size_t i, const struct need_site *site);
    enum writer (*least_writer)(const struct settings *s, const struct need_site *site);
} needs[N_NEEDS] = {
#define NEED(name, least_writer, when, reason, hint, condition) [NEED_##name] = {holds_##name, writer_##name},
#include "common/config/needs/needs.def"
#undef NEED
};

bool need_holds(enum need need, const struct need_site *site)
{
    assert(need > NEED_NOTHING && need < N_NEEDS);
    const bool is_of_command =
        need == NEED_OWN_FILES || need == NEED_LISTED_FILES || need == NEED_TRAINING_ROWS || need == NEED_TRAINING;
    if (site->command->scored && !is_of_command) return true;
    return needs[need].holds(site->s, site->element, site);
}

enum writer need_least_writer(enum need need, const struct need_site *site)
{
    assert(need > NEED_NOTHING && need < N_NEEDS);
    return needs[need].least_writer(site->s, site);
}
