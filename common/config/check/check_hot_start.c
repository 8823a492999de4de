/* Rules for `hot_start` that need no checkpoint. */
#include "common/config/check/check_hot_start.h"

#include <string.h>

#include "common/config/config.h"
#include "common/base/text/number.h"

/* What the mode decides unless it is written. */
static void fill_by_mode(struct settings *s)
{
    struct hot_start_cfg *h = &s->hot_start;
    if (!config_given(s, "hot_start.state.dense")) h->state_dense = h->mode == HOT_ALL ? HOT_KEEP : HOT_RESET;
    if (!config_given(s, "hot_start.statistics"))
        h->statistics = h->mode < HOT_SPARSE_SHARED ? HOT_STATISTICS_FIT : HOT_STATISTICS_KEEP;
}

/* `include` adds to the embeddings, so it would have no effect beside `all`. */
bool hot_mode_is_open(const struct settings *s)
{
    return s->hot_start.from && !s->hot_start.include.n && !config_given(s, "hot_start.mode");
}

/* The tree gets the mode too, because checkpoints and the other ranks read it there. */
enum status hot_mode_set(struct settings *s, enum hot_mode mode, struct error *err)
{
    struct node *section = node_get(s->tree->root, "hot_start");
    const struct origin at = node_get(section, "mode")->at;
    const char *name = hot_mode_name(mode);
    struct node *value = node_scalar(s->arena, name, strlen(name), true, at);
    if (!value) return config_no_memory(err);
    section->items[node_find(section, "mode")] = value;
    s->hot_start.mode = mode;
    fill_by_mode(s);
    return ST_OK;
}

static enum status read_factors(struct settings *s, struct error *err)
{
    struct hot_start_cfg *h = &s->hot_start;
    h->lr_factor = arena_take(s->arena, h->lr_scale.n + 1, sizeof *h->lr_factor);
    if (!h->lr_factor) return config_no_memory(err);
    for (size_t i = 0; i < h->lr_scale.n; i++) {
        double *x = &h->lr_factor[i];
        if (number_real(h->lr_scale.value[i], x) && *x >= 0 && *x <= 1e6) continue;
        return config_fail(err, h->lr_scale.where[i],
                           "hot_start.lr_scale: '%.60s' is not a number from 0 to 1e6",
                           h->lr_scale.value[i]);
    }
    return ST_OK;
}

/* The gate of a task that is itself new cannot be known here: the plan looks it up. */
static enum status check_gate(const struct settings *s, struct error *err)
{
    const char *gate = s->hot_start.new_task.gate;
    if (!strcmp(gate, "uniform")) return ST_OK;
    for (size_t k = 0; k < s->n_tasks; k++)
        if (!strcmp(s->tasks[k].name, gate)) return ST_OK;
    bool is_default;
    struct origin at = config_origin(s, "hot_start.new_task.gate", &is_default);
    return config_unknown_task(s, at, "hot_start.new_task.gate", gate, "uniform", err);
}

enum status check_hot_start(struct settings *s, struct error *err)
{
    struct hot_start_cfg *h = &s->hot_start;
    if (!h->given) return ST_OK;
    fill_by_mode(s);
    if (hot_mode_is_open(s)) TRY(hot_mode_set(s, HOT_ALL, err));
    for (size_t i = 0; i < h->n_freeze; i++)
        if (!h->freeze[i].until) h->freeze[i].until = UINT64_MAX;
    /* A job that follows a log starts from its own checkpoint. */
    if (!h->from && h->mode != HOT_COLD && !s->pretrain.given && !s->follow.enabled) {
        bool is_default;
        config_fail(err, config_origin(s, "hot_start", &is_default), "hot_start needs 'from'");
        return error_hint(err, ST_USAGE, "for example hot_start: {from: runs/yesterday}; to "
                                         "train from scratch, set hot_start=null");
    }
    TRY(read_factors(s, err));
    return check_gate(s, err);
}
