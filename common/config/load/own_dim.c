#include "common/config/load/own_dim.h"

#include <assert.h>
#include <string.h>

#include "common/config/config.h"
#include "common/config/presets/presets.h"
#include "common/config/same_meaning.h"
#include "common/config/shape.h"

static enum status set_dim(struct settings *s, size_t k, size_t dim, struct error *err)
{
    if (s->tasks[k].own_dim == dim) return ST_OK;
    s->tasks[k].own_dim = dim;
    struct node *task = node_get(config_node(s, "tasks"), s->tasks[k].name);
    const size_t i = node_find(task, "own_dim");
    assert(i < task->n);
    const char *text = dim ? arena_printf(s->arena, "%zu", dim) : "auto";
    struct node *value = text ? node_scalar(s->arena, text, strlen(text), true, task->items[i]->at) : NULL;
    if (!value) return config_no_memory(err);
    task->items[i] = value;
    return ST_OK;
}

/* The first training of data.holdout must test the same model as the run trains, so it gets the same own_dim. */
static enum status set_dim_of_run(struct settings *s, size_t k, size_t dim, struct error *err)
{
    TRY(set_dim(s, k, dim, err));
    if (!s->holdout) return ST_OK;
    s->holdout->tasks[k].own_dim_is_auto = false;
    return set_dim(s->holdout, k, dim, err);
}

static size_t dim_after(const struct settings *s, const char *task, const struct settings *then, bool is_hot_start)
{
    const char *renamed = is_hot_start ? rename_old_name(&s->hot_start, &then->hot_start, "task/", task) : NULL;
    for (size_t k = 0; k < then->n_tasks; k++)
        if (!strcmp(then->tasks[k].name, renamed ? renamed : task)) return then->tasks[k].own_dim;
    /* A new task gets no embeddings of its own if the checkpoint is the run's pretraining, because the shared
     * embeddings were pretrained for that very task. */
    const bool is_pretrained = s->pretrain.given && !then->pretrain.given;
    return is_hot_start && !is_pretrained ? OWN_DIM_ADDED : 0;
}

static enum status set_dims(struct settings *s, const struct settings *then, bool is_hot_start, struct error *err)
{
    for (size_t k = 0; k < s->n_ranking_tasks; k++) {
        if (!s->tasks[k].own_dim_is_auto) continue;
        const size_t dim = then ? dim_after(s, s->tasks[k].name, then, is_hot_start) : 0;
        TRY(set_dim_of_run(s, k, dim, err));
    }
    return ST_OK;
}

enum status own_dim_keep(struct settings *s, const struct settings *then, struct error *err)
{
    return preset_has_vectors(s) ? ST_OK : set_dims(s, then, false, err);
}

enum status own_dim_for_hot_start(struct settings *s, const char *config, struct error *err)
{
    struct settings *then = NULL;
    struct error unused;
    if (preset_has_vectors(s)) return ST_OK;
    if (config && settings_parse(config, "checkpoint", NULL, 0, &then, &unused) == ST_NOMEM)
        return config_no_memory(err);
    enum status st = set_dims(s, then, s->hot_start.from || s->hot_start.mode != HOT_COLD, err);
    settings_destroy(then);
    return st;
}

bool own_dim_is_possible(const struct settings *s)
{
    return !preset_has_vectors(s) && strcmp(settings_model_name(s), "lr") != 0;
}

enum status own_dim_for_import(struct settings *s, own_dim_of_task *width, void *arg, struct error *err)
{
    if (s->n_tasks < 2 || !own_dim_is_possible(s) || shape_counted_epochs(s, false) > 1) return ST_OK;
    for (size_t k = 0; k < s->n_ranking_tasks; k++)
        if (s->tasks[k].own_dim_is_auto && !s->tasks[k].own_dim)
            TRY(set_dim_of_run(s, k, width(arg, s, &s->tasks[k]), err));
    return ST_OK;
}
