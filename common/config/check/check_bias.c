/* Checks the settings of two corrections for a biased log: sampled negatives, and features for training only. */
#include <string.h>

#include "common/config/config.h"
#include "common/kinds/loss.h"

/* ---- data.negatives ---- */

static enum status find_listed(struct settings *s, struct error *err)
{
    struct negatives_cfg *c = &s->data.negatives;
    for (size_t i = 0; i < c->tasks.n; i++) {
        size_t k = 0;
        while (k < s->n_tasks && strcmp(s->tasks[k].name, c->tasks.v[i]) != 0) k++;
        if (k == s->n_tasks)
            return config_unknown_task(s, c->tasks.at, "data.negatives.tasks", c->tasks.v[i], NULL, err);
        c->decisive.v[c->decisive.n++] = k;
    }
    return ST_OK;
}

/* Finds the tasks whose labels make a row positive, so that sampling negatives (data.negatives) never drops it. They
 * are called *decisive*. Without sampling there are none. */
static enum status check_negatives(struct settings *s, struct error *err)
{
    struct negatives_cfg *c = &s->data.negatives;
    c->decisive.v = arena_take(s->arena, s->n_tasks + c->tasks.n + 1, sizeof(size_t));
    if (!c->decisive.v) return config_no_memory(err);
    TRY(find_listed(s, err));
    for (size_t k = 0; k < s->n_tasks && !c->tasks.n; k++)
        if (loss_is_binary(s->tasks[k].loss)) c->decisive.v[c->decisive.n++] = k;
    if (c->keep == 1 && c->sampled == 1) c->decisive.n = 0;
    return ST_OK;
}

/* ---- features for training only ---- */

static enum status check_training_only(const struct settings *s, struct error *err)
{
    size_t n = 0;
    for (size_t i = 0; i < s->n_features; i++) n += s->features[i].training_only;
    if (!n || n < s->n_features) return ST_OK;
    config_fail(err, s->features[0].at, "features: all of them are for training only, so nothing is left to score");
    return error_hint(err, ST_USAGE, "add a feature without training_only");
}

enum status check_bias(struct settings *s, struct error *err)
{
    TRY(check_negatives(s, err));
    return check_training_only(s, err);
}
