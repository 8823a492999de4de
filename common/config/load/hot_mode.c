#include "common/config/load/hot_mode.h"

#include <stdio.h>
#include <string.h>

#include "common/config/auto_epochs.h"
#include "common/config/check/check_hot_start.h"
#include "common/config/check/stop_rule.h"
#include "common/config/config.h"
#include "common/config/load/retrieval_defaults.h"
#include "common/config/print/diff.h"
#include "common/config/same_meaning.h"
#include "common/config/shape.h"

static const char MODE[] = "hot_start.mode";
static const char IMPLIED[] = "--from"; /* the origin of a mode that the user has not written */

static bool is_unwritten(const struct settings *s)
{
    const struct node *mode = config_node(s, MODE);
    return hot_mode_is_open(s) || (mode && mode->at.file && !strcmp(mode->at.file, IMPLIED));
}

static enum status set_for_both_trainings(struct settings *s, enum hot_mode mode, struct error *err)
{
    if (s->holdout && is_unwritten(s->holdout)) TRY(hot_mode_set(s->holdout, mode, err));
    return hot_mode_set(s, mode, err);
}

/* If the checkpoint's configuration, `config`, cannot be parsed, *out is false. That is no error here, because the
 * hot start reports it later. */
/* Whether the checkpoint's network can be loaded into this model, and still computes the same there. */
static enum status network_fits(const struct settings *s, const char *config, bool *out, struct error *err)
{
    struct settings *then = NULL;
    enum model_change change = CHANGE_OTHER;
    enum status st = config ? settings_parse(config, "checkpoint", NULL, 0, &then, &(struct error){0}) : ST_USAGE;
    if (st == ST_NOMEM) return config_no_memory(err);
    const bool is_pretraining = st == ST_OK && s->pretrain.given && !then->pretrain.given;
    st = st == ST_OK && !is_pretraining ? settings_model_change(then, s, &change, err) : ST_OK;
    settings_destroy(then);
    *out = change != CHANGE_OTHER && (change != CHANGE_GROWS || s->hot_start.resize == HOT_RESIZE_PAD);
    return st;
}

static bool has_task(const struct settings *s, const char *name)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (!strcmp(s->tasks[k].name, name)) return true;
    return false;
}

static bool share_a_file(const struct list_cfg *a, const struct list_cfg *b)
{
    for (size_t i = 0; i < a->n; i++)
        for (size_t j = 0; j < b->n; j++)
            if (!strcmp(a->v[i], b->v[j])) return true;
    return false;
}

/* Whether the hot start adds a task, and trains for several epochs on files that the checkpoint was not trained on.
 * Only the embeddings should be loaded then, because on a loaded dense network the added task overfits in the second
 * epoch. A fresh network overfits more slowly, provided that the loaded embeddings have not learnt the same files. */
static bool repeats_added_task(const struct settings *s, const char *config)
{
    struct settings *then = NULL;
    if (shape_counted_epochs(s, false) <= 1 ||
        settings_parse(config, "checkpoint", NULL, 0, &then, &(struct error){0}) != ST_OK)
        return false;
    bool adds = false;
    for (size_t k = 0; k < s->n_ranking_tasks && !adds; k++) {
        const char *renamed = rename_old_name(&s->hot_start, &then->hot_start, "task/", s->tasks[k].name);
        adds = !has_task(then, renamed ? renamed : s->tasks[k].name);
    }
    adds = adds && !share_a_file(&s->data.train.files, &then->data.train.files);
    settings_destroy(then);
    return adds;
}

enum status hot_mode_choose(struct settings *s, const char *config, struct error *err)
{
    bool fits = false;
    if (!hot_mode_is_open(s)) return ST_OK;
    TRY(network_fits(s, config, &fits, err));
    return set_for_both_trainings(s, fits && !repeats_added_task(s, config) ? HOT_ALL : HOT_SPARSE, err);
}

enum status hot_mode_keep(struct settings *s, const struct settings *then, struct error *err)
{
    if (!then || !then->hot_start.given) return ST_OK;
    const bool keeps = hot_mode_is_open(s) || (is_unwritten(s) && then->hot_start.mode == HOT_COLD);
    return keeps ? set_for_both_trainings(s, then->hot_start.mode, err) : ST_OK;
}

/* ---- giving way to a training from scratch ---- */

static bool has_key_besides(const struct settings *s, const char *path, const char *const *keys)
{
    const struct node *node = config_node(s, path);
    if (strcmp(path, "hot_start") != 0 && strcmp(path, "hot_start.new_task") != 0) {
        for (const char *const *key = keys; *key; key++)
            if (!strcmp(path, *key)) return false;
        return config_given(s, path);
    }
    for (size_t i = 0; node && i < node->n; i++) {
        char key[128];
        snprintf(key, sizeof key, "%s.%s", path, node->keys[i]->text);
        if (has_key_besides(s, key, keys)) return true;
    }
    return false;
}

bool hot_start_has_key_besides(const struct settings *s, const char *const *keys)
{
    return has_key_besides(s, "hot_start", keys);
}

static bool has_only_source_and_mode(const struct settings *s)
{
    return !hot_start_has_key_besides(s, (const char *const[]){"hot_start.from", MODE, NULL});
}

static void mark_implied(struct node *root)
{
    struct node *section = root ? node_get(root, "hot_start") : NULL;
    struct node *mode = section ? node_get(section, "mode") : NULL;
    if (mode) mode->at.file = IMPLIED;
}

void hot_mode_imply(struct settings *s)
{
    if (!has_only_source_and_mode(s)) return;
    for (struct settings *one = s; one; one = one->holdout) {
        mark_implied(one->tree->root);
        mark_implied(one->tree->written);
    }
}

static const struct optimizer_cfg *optimizer_of(const struct settings *s, const char *table)
{
    for (size_t i = 1; i < s->n_tables; i++)
        if (!strcmp(s->tables[i].name, table)) return &s->tables[i].optimizer;
    return &s->tables[0].optimizer;
}

static bool is_slower(const struct optimizer_cfg *now, const struct optimizer_cfg *then)
{
    return now->kind == then->kind && now->lr < then->lr;
}

/* The rates of the model `lr` and of wide parts are not compared across types of models, which have other defaults. */
static bool lowers_a_rate(const struct settings *s, const struct settings *then)
{
    const bool keeps_type = !strcmp(settings_model_name(s), settings_model_name(then));
    if (!keeps_type && !strcmp(settings_model_name(then), "lr")) return false;
    for (const struct table_cfg *t = s->tables; t < s->tables + s->n_tables; t++)
        if (!t->vectors.text && is_slower(&t->optimizer, optimizer_of(then, t->name))) return true;
    return is_slower(&s->train.optimizer, &then->train.optimizer) ||
           (keeps_type && is_slower(&s->model.wide_optimizer, &then->model.wide_optimizer));
}

/* Whether the run trains more briefly or gently than its source, which suits only loaded weights. A hot start does not
 * inherit the epochs `auto`, but a training from scratch gets them again. */
static bool is_gentler(const struct settings *s, const struct settings *then)
{
    const bool is_comparable = config_given(s, "train.epochs") || !auto_epochs_is_set(then);
    return s->train.epochs < (is_comparable && then->train.epochs > 1 ? then->train.epochs : 1) ||
           lowers_a_rate(s, then);
}

/* A start from hot_start.from does not pretrain, so it would lose the pretraining of its source. */
bool hot_mode_may_give_way(const struct settings *s, const struct settings *then)
{
    if (!is_unwritten(s) || !has_only_source_and_mode(s) || s->hot_start.mode == HOT_COLD || s->split_by) return false;
    return !s->train.has_max_steps && !s->follow.enabled && !s->data.one_pass && !s->pretrain.given &&
           !stop_rule_is_replaced(s) && then && !is_gentler(s, then);
}

enum status hot_mode_give_way(struct settings *s, struct error *err)
{
    TRY(settings_inherit_apart(s, (struct inherited){0}, INHERIT_WEIGHTS, err));
    return set_for_both_trainings(s, HOT_COLD, err);
}
