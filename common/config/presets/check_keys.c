/* The keys that each model type needs. */
#include "common/config/name_match.h"
#include "common/config/presets/presets.h"

static enum status missing_part(const struct settings *s, const char *key, const char *example, struct error *err)
{
    bool is_default;
    struct origin at = config_origin(s, "model", &is_default);
    config_fail(err, at, "model type %s needs '%s'", model_type_name(s->model.type), key);
    return error_hint(err, ST_USAGE, "for example %s", example);
}

static enum status check_towers(const struct settings *s, struct error *err)
{
    bool all = true;
    for (size_t k = 0; k < s->n_ranking_tasks; k++) all = all && s->tasks[k].tower.given;
    if (all) return ST_OK;
    return missing_part(s, "model.towers.layers", "towers: {layers: [32]}", err);
}

static enum status check_own(const struct settings *s, struct error *err)
{
    for (size_t k = 0; k < s->n_ranking_tasks; k++)
        if (!s->tasks[k].has_own)
            return missing_part(s, "model.experts.own", "experts: {own: 2, shared: 2, layers: [64]}", err);
    if (!s->model.has_expert_shared)
        return missing_part(s, "model.experts.shared", "experts: {own: 2, shared: 2, layers: [64]}", err);
    for (size_t k = 0; k < s->n_ranking_tasks; k++) {
        if (s->tasks[k].own + s->model.expert_shared > 0) continue;
        config_fail(err, s->tasks[k].at,
                    "tasks.%s: the task has no experts, because its 'own' "
                    "and model.experts.shared are both 0",
                    s->tasks[k].name);
        return error_hint(err, ST_USAGE, "set model.experts.shared or model.experts.own to at least 1");
    }
    return ST_OK;
}

/* Refuses experts without layers. They would all equal their input, and so would every mixture of them. */
static enum status empty_expert(const struct settings *s, struct error *err)
{
    bool is_default;
    struct origin at = config_origin(s, "model.experts.layers", &is_default);
    config_fail(err, at, "model.experts.layers: the list is empty, but an expert needs at least one layer");
    return error_hint(err, ST_USAGE,
                      "for example experts: {layers: [64]}; for a model without experts "
                      "use type share_bottom");
}

/* Checks that the towers of aitm's funnel tasks all end in one width, since each task hands its tower's output on to
 * the next. */
static enum status check_widths(const struct settings *s, struct error *err)
{
    size_t width = 0;
    for (size_t k = 0; k < s->n_ranking_tasks; k++) {
        const struct task_cfg *t = &s->tasks[k];
        if (t->tower.layers.n) continue;
        config_fail(err, t->at, "tasks.%s: model type aitm needs at least one layer in each tower", t->name);
        return error_hint(err, ST_USAGE, "for example towers: {layers: [64, 32]}");
    }
    for (size_t i = 0; i < s->model.steps.n; i++) {
        const struct task_cfg *t = &s->tasks[s->model.steps.v[i]];
        if (t->retrieve.given) continue; /* a retrieval task has no tower, and rules.def refuses it in a funnel */
        size_t last = t->tower.layers.v[t->tower.layers.n - 1];
        if (!width) width = last;
        if (last == width) continue;
        config_fail(err, t->at,
                    "tasks.%s: its tower ends with %zu units, but the tower of the "
                    "funnel's first task ends with %zu",
                    t->name, last, width);
        return error_hint(err, ST_USAGE,
                          "in aitm, the last layers of the funnel's towers must "
                          "have the same width");
    }
    return ST_OK;
}

/* Checks that each task names its logit or has a tower. */
static enum status check_outputs(const struct settings *s, struct error *err)
{
    if (!s->model.n_blocks)
        return missing_part(s, "model.blocks", "blocks: [{name: x, mlp: {layers: [64]}, of: \"*\"}]", err);
    for (size_t k = 0; k < s->n_ranking_tasks; k++) {
        const struct task_cfg *t = &s->tasks[k];
        if (t->output.n || t->tower.given || t->tower.of.n) continue;
        config_fail(err, t->at, "tasks.%s: the task has neither an output nor a tower", t->name);
        if (s->n_tasks > s->n_ranking_tasks)
            return error_hint(err, ST_USAGE,
                              "for another behaviour of a feed, give the task `retrieve: {}`; for a "
                              "ranking task, add model.towers: {layers: [32], of: \"*\"}");
        return error_hint(err, ST_USAGE,
                          "set model.output to the block that is its logit, or add "
                          "model.towers: {layers: [32]}");
    }
    return ST_OK;
}

static enum status check_keys(struct settings *s, struct error *err)
{
    const struct model_cfg *m = &s->model;
    if (!s->n_ranking_tasks) return ST_OK;
    unsigned type = FOR(m->type);
    unsigned one_pool = FOR(MODEL_OMOE) | FOR(MODEL_MMOE);
    unsigned own = FOR(MODEL_CGC) | FOR(MODEL_PLE);
    unsigned funnels = FOR(MODEL_ESMM) | FOR(MODEL_AITM);
    unsigned bottom = FOR(MODEL_DNN) | FOR(MODEL_WIDE_DEEP) | FOR(MODEL_DEEPFM) | FOR(MODEL_SHARE_BOTTOM);
    if ((type & bottom) && !m->bottom.given)
        return missing_part(s, "model.bottom.layers", "bottom: {layers: [128]}", err);
    if (m->type == MODEL_WIDE_DEEP && !m->wide_features.n)
        return missing_part(s, "model.wide.features", "wide: {features: [user_id, video_id]}", err);
    if ((type & one_pool) && !m->expert_count)
        return missing_part(s, "model.experts.count", "experts: {count: 8, layers: [64]}", err);
    if (type & own) TRY(check_own(s, err));
    if ((type & (one_pool | own)) && !m->experts.given)
        return missing_part(s, "model.experts.layers", "experts: {layers: [64]}", err);
    if ((type & (one_pool | own)) && !m->experts.layers.n) return empty_expert(s, err);
    if (type & (one_pool | own | funnels | FOR(MODEL_SHARE_BOTTOM))) TRY(check_towers(s, err));
    if ((type & funnels) && !m->funnel.n) return missing_part(s, "model.funnel", "funnel: [click, buy]", err);
    if (m->type == MODEL_AITM) TRY(check_widths(s, err));
    if (m->type == MODEL_BLOCKS) return check_outputs(s, err);
    return m->type == MODEL_TWO_TOWER ? preset_check_sides(s, err) : ST_OK;
}

/* ---- lists of features ---- */

enum status preset_check_features(const struct settings *s, const struct preset_features *features, struct error *err)
{
    if (!s->n_ranking_tasks) return ST_OK;
    if (s->model.type == MODEL_WIDE_DEEP) return preset_check_wide(s, features, err);
    if (s->model.type == MODEL_TWO_TOWER) return preset_check_side_features(s, features, err);
    return ST_OK;
}

static enum status check_named_features(struct settings *s, struct error *err)
{
    struct named_feature *named;
    size_t n;
    TRY(settings_named_features(s->arena, s, &named, &n, err));
    if (!named) return ST_OK;
    struct preset_features f = {arena_take(s->arena, n + 1, sizeof *f.names),
                                arena_take(s->arena, n + 1, sizeof *f.is_cross),
                                arena_take(s->arena, n + 1, sizeof *f.targets), n, NULL};
    if (!f.names || !f.is_cross || !f.targets) return config_no_memory(err);
    while (f.n > 0 && named[f.n - 1].cfg->is_item_bias) f.n--;
    for (size_t i = 0; i < f.n; i++) {
        const struct feature_cfg *cfg = named[i].cfg;
        f.names[i] = named[i].name;
        f.is_cross[i] = cfg->cross.n > 0;
        f.targets[i] = cfg->pool == POOL_ATTENTION ? cfg->attention.target : NULL;
    }
    return n ? preset_check_features(s, &f, err) : ST_OK;
}

static bool is_id_feature(const struct settings *s, const char *name)
{
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features; f++)
        if (f->kind == FEATURE_ID && !f->training_only && settings_names_fit(&f->names, name) &&
            !settings_names_fit(&f->except, name))
            return true;
    return false;
}

/* Removes features that do not exist from model.interactions, with a warning instead of an error. `mtps init` lists
 * id features there, and a user who drops one usually edits only `features`. Its entry in `tables` is tolerated in
 * the same way. */
static enum status drop_absent_interactions(struct settings *s, struct error *err)
{
    const struct list_cfg written = s->model.interactions;
    if (!written.n || !s->n_features || preset_lacks_interactions(&s->model)) return ST_OK;
    struct list_cfg kept = {arena_take(s->arena, written.n, sizeof *kept.v), 0, written.at};
    if (!kept.v) return config_no_memory(err);
    for (size_t i = 0; i < written.n; i++) {
        if (names_is_pattern(written.v[i]) || is_id_feature(s, written.v[i]))
            kept.v[kept.n++] = written.v[i];
        else
            TRY(config_warn(s, err, written.at,
                            "model.interactions: the model has no id feature '%s', so its "
                            "products are left out; correct the name or remove it",
                            written.v[i]));
    }
    if (written.n > 1 && kept.n == 1 && !names_is_pattern(kept.v[0])) kept.n = 0;
    s->model.interactions = kept;
    return ST_OK;
}

enum status preset_check(struct settings *s, struct error *err)
{
    TRY(check_keys(s, err));
    TRY(names_expand_list(s->arena, &s->model.wide_features, err));
    TRY(names_expand_list(s->arena, &s->model.wide_only, err));
    TRY(names_expand_list(s->arena, &s->model.interactions, err));
    TRY(drop_absent_interactions(s, err));
    return check_named_features(s, err);
}
