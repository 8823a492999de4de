/* Derives the settings of the pretraining run from those of the main run, with the helpers of derived.c. */
#include <string.h>

#include "common/config/config.h"
#include "common/config/name_match.h"
#include "common/config/presets/presets.h"
#include "common/store/run_dir.h"

struct rewrite {
    struct arena *arena;
    const struct settings *main;
    const struct node *pretrain; /* the section `pretrain`, with its defaults filled in */
    struct node *root;           /* a copy of the user's configuration, which is rewritten for pretraining */
    struct name_match features;  /* matches the names of pretrain.features */
    struct error *err;
};

/* Assignments, as for --set, that turn the main run's configuration into that of the pretraining. They remove its
 * data, tasks and schedule, and replace its network. */
static const char *const fixed_changes[] = {"pretrain=",
                                            "hot_start=",
                                            "follow=",
                                            "metrics=",
                                            "calibration=",
                                            "ranking=",
                                            "data.eval=",
                                            "data.holdout=",
                                            "data.valid=",
                                            "data.group=",
                                            "data.negatives=",
                                            "data.shuffle=",
                                            "data.one_pass=",
                                            "train.max_steps=",
                                            "train.schedule=",
                                            "train.eval_every=",
                                            "train.early_stop=",
                                            "tasks={}",
                                            "model={type: share_bottom, bottom: {norm: layer}, towers: {layers: []}}"};

/* Sets a key of a mapping. A NULL value is a failed allocation, so callers need no check of their own. */
static enum status put(const struct rewrite *w, struct node *map, const char *key, struct node *value)
{
    if (value != NULL && node_put(w->arena, map, key, value->at, value)) return ST_OK;
    return config_no_memory(w->err);
}

/* Copies pretrain.KEY to map.KEY, if it has a value. */
static enum status copy_key(const struct rewrite *w, struct node *map, const char *key)
{
    struct node *value = node_get(w->pretrain, key);
    return value != NULL ? put(w, map, key, value) : ST_OK;
}

static enum status write_tasks(const struct rewrite *w)
{
    const struct node *labels = node_get(w->pretrain, "labels");
    if (labels->n == 0) return config_fail(w->err, labels->at, "pretrain.labels: at least one label is required");
    for (size_t i = 0; i < labels->n; i++) {
        struct node *task = node_map(w->arena, labels->keys[i]->at);
        TRY(put(w, node_get(w->root, "tasks"), labels->keys[i]->text, task));
        TRY(put(w, task, "label", labels->items[i]));
        TRY(copy_key(w, task, "weight"));
    }
    return ST_OK;
}

/* Appends an element of `features` to `kept`, with only the names that pretrain.features lists. */
static enum status keep_names(const struct rewrite *w, struct node *element, struct node *kept)
{
    struct name_list names = {0};
    TRY(element_names(w->arena, element, &names, w->err));
    struct node *list = node_list(w->arena, element->at);
    if (list == NULL) return config_no_memory(w->err);
    for (size_t i = 0; i < names.n; i++) {
        if (!name_match(&w->features, names.v[i])) continue;
        struct node *name = node_scalar(w->arena, names.v[i], strlen(names.v[i]), false, element->at);
        if (name == NULL || !node_append(w->arena, list, NULL, name)) return config_no_memory(w->err);
    }
    if (list->n == 0) return ST_OK;
    if (list->n < names.n) TRY(put(w, element, "names", list));
    return node_append(w->arena, kept, NULL, element) ? ST_OK : config_no_memory(w->err);
}

static enum status write_features(const struct rewrite *w)
{
    const struct node *all = node_get(w->root, "features");
    struct node *kept = node_list(w->arena, all->at);
    struct name_list known = {0};
    TRY(put(w, w->root, "features", kept));
    for (size_t i = 0; i < all->n; i++) {
        TRY(element_names(w->arena, all->items[i], &known, w->err));
        TRY(keep_names(w, all->items[i], kept));
    }
    return name_match_all_known(&w->main->pretrain.features, "pretrain.features", known.v, known.n, w->err);
}

static bool share_file(const struct list_cfg *a, const struct list_cfg *b)
{
    for (size_t i = 0; i < a->n; i++)
        for (size_t j = 0; j < b->n; j++)
            if (strcmp(a->v[i], b->v[j]) == 0 && strcmp(a->v[i], SOURCE_STREAM) != 0) return true;
    return false;
}

/* Makes pretrain.data the training data, and drops each side table that is built from its files, which would leak
 * its labels. */
static enum status write_data(const struct rewrite *w)
{
    const struct settings *s = w->main;
    struct node *data = node_get(w->root, "data");
    for (size_t j = s->data.n_joins; j-- > 0;)
        if (share_file(&s->data.joins[j].source.files, &s->pretrain.data.files))
            node_remove(node_get(data, "joins"), j);
    return put(w, data, "train", node_get(w->pretrain, "data"));
}

static enum status rewrite(const struct rewrite *w)
{
    TRY(derived_assign(w->arena, w->root, fixed_changes, sizeof fixed_changes / sizeof *fixed_changes, w->err));
    struct node *model = node_get(w->root, "model");
    /* Copies the ensemble's size from the main run's effective settings. The number that the user wrote may differ,
     * because a rule of rules.def may have reset it. */
    if (w->main->model.members > 1) TRY(put(w, model, "members", config_node(w->main, "model.members")));
    TRY(copy_key(w, node_get(model, "bottom"), "layers"));
    TRY(copy_key(w, node_get(w->root, "train"), "epochs"));
    TRY(copy_key(w, node_get(w->root, "train"), "batch_size"));
    TRY(write_data(w));
    TRY(write_features(w));
    TRY(write_tasks(w));
    const char *dir = arena_printf(w->arena, "%s/" RUN_PRETRAIN, w->main->run_dir);
    return derived_put_text(w->arena, w->root, "run_dir", dir, w->pretrain->at, w->err);
}

static enum status check_dependency(const struct settings *s, const char *feature, const char *part, struct error *err)
{
    const struct list_cfg *listed = &s->pretrain.features;
    if (!settings_names_fit(listed, feature) || settings_names_fit(listed, part)) return ST_OK;
    config_fail(err, listed->at, "pretrain.features: '%s' needs the feature '%s'", feature, part);
    return error_hint(err, ST_USAGE, "add '%s' to pretrain.features, or remove '%s' from it", part, feature);
}

/* Checks that pretrain.features has both features of each cross, and the target of each attention. */
static enum status check_dependencies(const struct settings *s, struct error *err)
{
    for (size_t i = 0; i < s->n_features; i++) {
        const struct feature_cfg *f = &s->features[i];
        for (size_t k = 0; k < f->names.n; k++) {
            for (size_t j = 0; j < f->cross.n; j++) TRY(check_dependency(s, f->names.v[k], f->cross.v[j], err));
            if (f->pool == POOL_ATTENTION) TRY(check_dependency(s, f->names.v[k], f->attention.target, err));
        }
    }
    return ST_OK;
}

enum status pretrain_imply_hot_start(struct arena *a, struct node *written, struct error *err)
{
    if (!node_get(written, "pretrain") || node_get(written, "hot_start")) return ST_OK;
    struct node *empty = node_map(a, node_get(written, "pretrain")->at);
    if (empty != NULL && node_put(a, written, "hot_start", empty->at, empty)) return ST_OK;
    return config_no_memory(err);
}

enum status pretrain_derive(struct settings *s, const struct node *written, struct error *err)
{
    if (!s->pretrain.given) return ST_OK;
    TRY(names_expand_list(s->arena, &s->pretrain.features, err));
    if (s->hot_start.from != NULL || s->hot_start.mode == HOT_COLD) return ST_OK;
    TRY(check_dependencies(s, err));

    struct rewrite w = {s->arena, s, config_node(s, "pretrain"), node_copy(s->arena, written), .err = err};
    if (w.root == NULL) return config_no_memory(err);
    enum status st = name_match_add_list(&w.features, &s->pretrain.features, err);
    if (st == ST_OK) st = rewrite(&w);
    name_match_close(&w.features);
    TRY(st);
    const struct settings start = {.arena = s->arena, .made_of = &s->pretrain};
    st = derived_bind(&start, w.root, &s->pretrain.settings, err);
    return st == ST_OK ? st : error_wrap(err, st, "pretrain");
}
