#include "model/assemble/trial.h"

#include "model/assemble/calibration.h"
#include "model/assemble/describe.h"

/* Limits the search for a one_hot feature's number of levels. Each number that is tried costs one build of the
 * graph. */
enum { MOST_LEVELS_TRIED = 1024 };

/* The one_hot feature that blocks read, or NULL unless there is exactly one. */
static const struct schema_feature *only_one_hot(const struct schema *schema, const struct model_tables *tables)
{
    const struct schema_feature *found = NULL;
    for (size_t i = 0; i < schema->n_features; i++) {
        if (schema->features[i].kind != FEATURE_ONE_HOT || !tables->deep[i]) continue;
        if (found) return NULL;
        found = &schema->features[i];
    }
    return found;
}

/* Replaces t->fit by assumed statistics with this number of one-hot levels, and checks the shapes of the blocks with
 * it. */
static enum status try_levels(const struct schema *schema, size_t levels, struct model_trial *t, struct error *err)
{
    struct arena arena = {0};
    struct graph_spec spec;
    struct graph *graph = NULL;
    fit_destroy(t->fit);
    t->fit = NULL;
    TRY(fit_assume(schema, levels, &t->fit, err));
    enum status st = assemble_graph_spec(&arena, schema->settings, schema, t->fit, &spec, err);
    if (st == ST_OK) st = graph_build(&spec, &graph, err);
    graph_destroy(graph);
    arena_close(&arena);
    return st;
}

/* Searches for a number of levels with which the blocks fit. A block such as `add` can tie the levels of a one_hot
 * feature to another width. */
static enum status find_levels(const struct schema *schema, struct model_trial *t, bool *found, struct error *err)
{
    const struct schema_feature *f = only_one_hot(schema, t->tables);
    bool tries_all = f && f->cfg->max_levels <= MOST_LEVELS_TRIED;
    size_t most = tries_all ? f->cfg->max_levels : 1;
    enum status st = ST_USAGE;
    for (size_t levels = 1; st == ST_USAGE && levels <= most; levels++) st = try_levels(schema, levels, t, err);
    *found = st == ST_OK;
    if (st != ST_USAGE) return st;
    if (!tries_all) return ST_OK;
    return error_hint(err, st,
                      "the widths do not match for any number of levels that "
                      "%s can have (max_levels: %zu); use an mlp with `out: "
                      "like %s`, which follows the number of levels",
                      f->name, most, f->name);
}

enum status model_trial_open(const struct schema *schema, struct model_trial *out, struct error *err)
{
    size_t segments;
    bool has_levels;
    *out = (struct model_trial){0};
    TRY(model_tables_make(schema->settings, schema, &out->tables, err));
    TRY(calibration_feature(schema, &segments, err));
    TRY(find_levels(schema, out, &has_levels, err));
    const struct assembly a = {.settings = schema->settings, .schema = schema, .fit = out->fit, .tables = out->tables};
    return has_levels ? assemble_model(&a, &out->model, err) : ST_OK;
}

void model_trial_close(struct model_trial *t)
{
    model_destroy(t->model);
    fit_destroy(t->fit);
    model_tables_destroy(t->tables);
}
