/* Makes a run keep the tasks' loss weights with which it has begun (auto_weight.h). This is apart from the other
 * code of that header because it edits the YAML tree, and the scoring library does not link YAML. */
#include <string.h>

#include "common/config/auto_weight.h"
#include "common/config/config.h"

/* Sets a task's key in the configuration's tree, and appends the key's name to the text *kept unless `kept` is NULL. */
static enum status write_key(struct settings *s, const char *task, const char *key, const char *text, const char **kept,
                             struct error *err)
{
    struct node *keys = node_get(config_node(s, "tasks"), task);
    const struct node *open = node_get(keys, key);
    if (!open) return ST_OK;
    struct node *value = node_scalar(s->arena, text, strlen(text), true, open->at);
    if (!value) return config_no_memory(err);
    keys->items[node_find(keys, key)] = value;
    if (!kept) return ST_OK;
    *kept = arena_printf(s->arena, "%s%stasks.%s.%s: %s", *kept ? *kept : "", *kept ? ", " : "", task, key, text);
    return *kept ? ST_OK : config_no_memory(err);
}

static enum status keep_task(struct settings *s, size_t k, const struct settings *run, size_t of_run, const char **kept,
                             struct error *err)
{
    struct task_cfg *t = &s->tasks[k];
    const struct task_cfg *had = &run->tasks[of_run];
    if (auto_weight_is_set(s, k) && !auto_weight_is_set(run, of_run) && had->weight == 1)
        TRY(write_key(s, t->name, "weight", "1", auto_weight_applies(s, k) ? kept : NULL, err));
    if (!t->standardize_is_auto || had->standardize_is_auto || !had->standardize) return ST_OK;
    t->standardize_is_auto = false;
    return write_key(s, t->name, "standardize", "true", auto_weight_depends_on_standardize(t) ? kept : NULL, err);
}

enum status auto_weight_keep(struct settings *s, const struct settings *run, const char **kept, struct error *err)
{
    if (kept) *kept = NULL;
    for (size_t k = 0; k < s->n_tasks; k++)
        for (size_t i = 0; i < run->n_tasks; i++) {
            if (strcmp(s->tasks[k].name, run->tasks[i].name) != 0) continue;
            TRY(keep_task(s, k, run, i, kept, err));
            if (s->holdout) TRY(keep_task(s->holdout, k, run, i, NULL, err));
        }
    return ST_OK;
}

enum status auto_weight_keep_stored(struct settings *s, const char *config, const char **kept, struct error *err)
{
    struct settings *run;
    TRY(settings_parse(config, "the run's configuration", NULL, 0, &run, err));
    enum status st = auto_weight_keep(s, run, kept, err);
    settings_destroy(run);
    return st;
}
