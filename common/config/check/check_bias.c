/* Rules of the two corrections for what a log leaves out or distorts: sampled negatives, and
 * features for training only. */
#include <string.h>

#include "common/base/text/nearest.h"
#include "common/config/config.h"

/* ---- data.negatives ---- */

static enum status unknown_task(const struct settings *s, const char *name,
                                struct error *err)
{
    const char **known = arena_take(s->arena, s->n_tasks + 1, sizeof *known);
    if (!known) return config_no_memory(err);
    for (size_t k = 0; k < s->n_tasks; k++) known[k] = s->tasks[k].name;
    config_fail(err, s->data.negatives.tasks.at,
                "data.negatives.tasks: there is no task '%s'", name);
    const char *nearest = nearest_word(name, known, s->n_tasks);
    if (nearest) return error_hint(err, ST_USAGE, "did you mean '%s'?", nearest);
    return error_hint(err, ST_USAGE, "list names from the section `tasks`");
}

static enum status find_listed(struct settings *s, struct error *err)
{
    struct negatives_cfg *c = &s->data.negatives;
    for (size_t i = 0; i < c->tasks.n; i++) {
        size_t k = 0;
        while (k < s->n_tasks && strcmp(s->tasks[k].name, c->tasks.v[i]) != 0) k++;
        if (k == s->n_tasks) return unknown_task(s, c->tasks.v[i], err);
        c->decisive.v[c->decisive.n++] = k;
    }
    return ST_OK;
}

/* Without sampling no task is decisive. */
static enum status check_negatives(struct settings *s, struct error *err)
{
    struct negatives_cfg *c = &s->data.negatives;
    c->decisive.v = arena_take(s->arena, s->n_tasks + c->tasks.n + 1, sizeof(size_t));
    if (!c->decisive.v) return config_no_memory(err);
    TRY(find_listed(s, err));
    for (size_t k = 0; k < s->n_tasks && !c->tasks.n; k++)
        if (s->tasks[k].loss == LOSS_BCE) c->decisive.v[c->decisive.n++] = k;
    if (c->keep == 1 && c->sampled == 1) {
        c->decisive.n = 0;
        if (!c->tasks.n) return ST_OK;
        return config_warn(
            s, err, c->tasks.at,
            "data.negatives.tasks has no effect without `keep` or `sampled`");
    }
    if (c->decisive.n) return ST_OK;
    bool is_default;
    config_fail(err, config_origin(s, "data.negatives", &is_default),
                "data.negatives: no task has the loss bce, so no row counts as positive");
    return error_hint(
        err, ST_USAGE,
        "set data.negatives.tasks; a row is positive if one of those tasks has a "
        "label above 0");
}

/* ---- features for training only ---- */

static enum status check_training_only(const struct settings *s, struct error *err)
{
    size_t n = 0;
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features;
         f++) {
        n += f->training_only;
        if (!f->training_only || f->kind != FEATURE_ID) continue;
        config_fail(err, f->at,
                    "features.%s: a feature for training only has no embedding, so it "
                    "cannot be of kind id",
                    f->names.n ? f->names.v[0] : "");
        return error_hint(err, ST_USAGE,
                          "add kind: one_hot for a position or a device, or kind: dense");
    }
    if (!n || n < s->n_features) return ST_OK;
    config_fail(
        err, s->features[0].at,
        "features: all of them are for training only, so nothing is left to score");
    return error_hint(err, ST_USAGE, "add a feature without training_only");
}

enum status check_bias(struct settings *s, struct error *err)
{
    TRY(check_negatives(s, err));
    return check_training_only(s, err);
}
