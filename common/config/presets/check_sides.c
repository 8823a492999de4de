/* Which features belong to which side of a two_tower model. */
#include <string.h>

#include "common/config/name_match.h"
#include "common/config/presets/presets.h"
#include "common/config/rules/rules.h"

static const char *const side_names[N_SIDES] = {"model.user", "model.item"};

static const struct side_cfg *side_of(const struct settings *s, size_t i)
{
    return i == SIDE_USER ? &s->model.user : &s->model.item;
}

/* ---- who is where ---- */

/* The entry that a feature comes from, or NULL. */
static const struct feature_cfg *entry_of(const struct settings *s, const char *feature)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (settings_names_fit(&s->features[i].names, feature)) return &s->features[i];
    return NULL;
}

static enum status find_side(const struct settings *s, const struct name_match *lists,
                             const char *feature, enum model_side *out, struct error *err)
{
    const struct list_cfg *user = &s->model.user.features, *item = &s->model.item.features;
    bool in_user = name_match(&lists[SIDE_USER], feature);
    bool in_item = name_match(&lists[SIDE_ITEM], feature);
    *out = in_user ? SIDE_USER : SIDE_ITEM;
    if (in_user != in_item) return ST_OK;
    if (in_user) {
        config_fail(err, item->at, "model.item.features: '%s' is also in model.user.features",
                    feature);
        return error_hint(err, ST_USAGE, "remove it from one of the two lists");
    }
    const struct feature_cfg *entry = entry_of(s, feature);
    config_fail(err, entry ? entry->at : user->at,
                "features.%s: the feature is in neither model.user.features nor "
                "model.item.features",
                feature);
    return error_hint(err, ST_USAGE, "in two_tower every feature belongs to one tower: add it to "
                                     "one of the two lists");
}

/* Attention to the other side would make a vector of both. */
static enum status check_attention(const struct settings *s, const struct feature_cfg *f,
                                   const char *const *features, size_t n,
                                   const enum model_side *side, struct error *err)
{
    size_t k = 0;
    while (k < n && strcmp(features[k], f->attention.target) != 0) k++;
    for (size_t i = 0; k < n && i < n; i++) {
        if (side[k] == side[i] || !settings_names_fit(&f->names, features[i]) ||
            entry_of(s, features[i]) != f)
            continue;
        return rules_refuse_attention(TRAIT_TARGET_IN_OTHER_TOWER, features[i], f->at, err);
    }
    return ST_OK;
}

/* The features of the towers do not include those for training only. */
static enum status check_known(const struct settings *s, const struct list_cfg *list, const char *key,
                               const char *const *features, size_t n, struct error *err)
{
    for (size_t i = 0; i < list->n; i++) {
        const struct feature_cfg *f = entry_of(s, list->v[i]);
        if (!f || !f->training_only || settings_names_fit(&f->except, list->v[i])) continue;
        config_fail(err, list->at, "%s: '%s' is for training only, so only the bias tower reads it", key,
                    list->v[i]);
        return error_hint(err, ST_USAGE, "remove it from this list");
    }
    return name_match_all_known(list, key, features, n, err);
}

enum status settings_sides(const struct settings *s, const char *const *features, size_t n,
                           enum model_side *out, struct error *err)
{
    TRY(check_known(s, &s->model.user.features, "model.user.features", features, n, err));
    TRY(check_known(s, &s->model.item.features, "model.item.features", features, n, err));
    struct name_match lists[N_SIDES] = {0};
    enum status st = ST_OK;
    for (size_t side = 0; st == ST_OK && side < N_SIDES; side++)
        st = name_match_add_list(&lists[side], &side_of(s, side)->features, err);
    for (size_t i = 0; st == ST_OK && i < n; i++)
        st = find_side(s, lists, features[i], &out[i], err);
    for (size_t side = 0; side < N_SIDES; side++) name_match_close(&lists[side]);
    for (size_t i = 0; st == ST_OK && i < s->n_features; i++)
        if (s->features[i].kind == FEATURE_ID && s->features[i].pool == POOL_ATTENTION)
            st = check_attention(s, &s->features[i], features, n, out, err);
    return st;
}

/* ---- loading ---- */

static enum status missing(const struct settings *s, size_t side, const char *key,
                           struct error *err)
{
    bool is_default;
    const char *where = config_given(s, side_names[side]) ? side_names[side] : "model";
    config_fail(err, config_origin(s, where, &is_default),
                "model type two_tower needs '%s.%s'", side_names[side], key);
    return error_hint(err, ST_USAGE, "for example %s: {features: [%s], layers: [128, 32]}",
                      side == SIDE_USER ? "user" : "item",
                      side == SIDE_USER ? "user_id, \"user_*\"" : "item_id, \"item_*\"");
}

static enum status check_widths(const struct settings *s, struct error *err)
{
    const struct sizes_cfg *user = &s->model.user.mlp.layers, *item = &s->model.item.mlp.layers;
    bool is_default;
    if (user->v[user->n - 1] == item->v[item->n - 1]) return ST_OK;
    config_fail(err, config_origin(s, "model.item.layers", &is_default),
                "model.item.layers: the last layer has width %zu, but that of model.user.layers "
                "has width %zu",
                item->v[item->n - 1], user->v[user->n - 1]);
    return error_hint(err, ST_USAGE, "end both lists of layers with the same width");
}

enum status preset_check_side_features(const struct settings *s,
                                       const struct preset_features *features, struct error *err)
{
    enum model_side *side = mem_array(features->n + 1, sizeof *side);
    if (!side) return config_no_memory(err);
    enum status st = settings_sides(s, features->names, features->n, side, err);
    mem_free(side);
    return st;
}

enum status preset_check_sides(struct settings *s, struct error *err)
{
    for (size_t i = 0; i < N_SIDES; i++) {
        const struct side_cfg *side = side_of(s, i);
        if (!side->features.n) return missing(s, i, "features", err);
        if (!side->mlp.layers.n) return missing(s, i, "layers", err);
    }
    TRY(names_expand_list(s->arena, &s->model.user.features, err));
    TRY(names_expand_list(s->arena, &s->model.item.features, err));
    return check_widths(s, err);
}
