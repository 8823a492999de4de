#include "worker/learnt/source_reading.h"

#include <string.h>

#include "data/prepared/dataset_impl.h"
#include "data/prepared/fit/lists.h"
#include "data/prepared/fit/trained_model.h"

/* Returns the new run's data source `now`, with the settings by which the old model reads values. */
static struct source_cfg as_read_by(const struct source_cfg *then, struct source_cfg now)
{
    now.values = then->values;
    now.features = then->features;
    now.n_features = then->n_features;
    now.settings = then->settings;
    return now;
}

/* Gives the source the joins that the new run has added after its own, since the run's conditions may read them. */
static void add_joins(const struct data_cfg *now, struct data_cfg *then, struct arena *arena)
{
    for (size_t i = 0; i < then->n_joins; i++)
        if (i >= now->n_joins || strcmp(now->joins[i].key.text, then->joins[i].key.text) != 0) return;
    struct join_cfg *all = now->n_joins > then->n_joins ? arena_take(arena, now->n_joins, sizeof *all) : NULL;
    if (!all) return;
    for (size_t i = 0; i < now->n_joins; i++) all[i] = i < then->n_joins ? then->joins[i] : now->joins[i];
    then->joins = all;
    then->n_joins = now->n_joins;
}

void source_reading_redirect(const struct data_cfg *now, bool has_training, struct data_cfg *then)
{
    then->cache = now->cache;
    then->one_pass = false;
    if (!then->group.text) then->group = now->group; /* with the new data.group, the old model gets a GAUC too */
    then->eval = as_read_by(&then->eval, now->eval);
    if (has_training) {
        add_joins(now, then, then->train.settings->arena);
        then->holdout = now->holdout; /* lets the cached rows be reused: their key depends on data.holdout */
        then->valid = now->valid;
        then->valid.source = as_read_by(&then->train, now->valid.source);
        then->train = as_read_by(&then->train, now->train);
        /* The source's counters may read labels, which the files may lack as they may for the new run. */
        then->train.settings = now->train.settings;
    }
    /* Points the old model's joins at the new run's event logs and side tables, since only those have the labels and
     * the items of the new rows. A run may have added joins after them. */
    for (size_t i = 0; i < now->n_joins && i < then->n_joins && now->n_joins >= then->n_joins; i++)
        if (!strcmp(now->joins[i].key.text, then->joins[i].key.text))
            then->joins[i].source.files = now->joins[i].source.files;
}

static bool reads_column(const struct schema *s, const char *name)
{
    for (size_t i = 0; i < s->plan->n_columns; i++)
        if (!strcmp(s->plan->columns[i].name, name)) return true;
    return false;
}

/* Sets *reads_more if the source reads a column of these files that the run does not read. */
static enum status check_columns(const struct session *s, const struct settings *then, const struct source_cfg *source,
                                 bool *reads_more, struct error *err)
{
    struct schema *schema = NULL;
    TRY(session_schema(then, source, true, NULL, &schema, err));
    for (size_t i = 0; i < schema->plan->n_columns; i++)
        *reads_more |= !reads_column(s->schema, schema->plan->columns[i].name);
    schema_destroy(schema);
    return ST_OK;
}

static enum status build_schema(const struct session *s, struct settings *then, struct error *err)
{
    TRY(lists_attach(then, lists_of_ckpt(s->hot), then, err));
    source_reading_redirect(&s->spec.settings->data, true, &then->data);
    then->follow.enabled = false;
    TRY(trained_model_attach_features(then, s->hot, err));
    bool reads_more = false;
    TRY(check_columns(s, then, &then->data.train, &reads_more, err));
    /* That has looked only at the first file, and the log may have lost such a column since. */
    const struct inputs *inputs = &s->train->inputs;
    struct source_cfg one = then->data.train;
    for (size_t i = 1; reads_more && !one.command.n && i < inputs->n_files; i++) {
        const char *path = inputs->files[i].path;
        one.files = (struct list_cfg){&path, 1, one.files.at};
        TRY(check_columns(s, then, &one, &reads_more, err));
    }
    return ST_OK;
}

enum status source_reading_obstacle(const struct session *s, const char **out, struct error *err)
{
    struct settings *then = NULL;
    struct error why = {0};
    enum status st = ST_OK;
    if (!team_self(s->team)) st = settings_parse(ckpt_meta(s->hot)->config, ckpt_path(s->hot), NULL, 0, &then, &why);
    if (then) st = build_schema(s, then, &why);
    settings_destroy(then);
    st = team_agree(s->team, st, &why);
    *out = st == ST_OK ? NULL : arena_strdup(s->spec.settings->arena, why.text);
    if (st != ST_PEER && st != ST_STOPPED && st != ST_NOMEM) return arena_status(s->spec.settings->arena, "text", err);
    *err = why;
    return st;
}
