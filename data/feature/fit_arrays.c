#include <math.h>
#include <string.h>

#include "common/base/mem.h"
#include "data/feature/fit_impl.h"
#include "data/feature/label_rules.h"
#include "data/feature/number_lists.h"
#include "data/feature/number_ranges.h"
#include "data/feature/open_numbers.h"

/* Names: fit/feature/NAME/{default,statistics,range,borders,levels,repeat}, fit/task/NAME, limits/TASK, weight_cap/TASK,
 * task_weight/TASK, funnel_fill/TASK and observed/NAME. Everything is found by name, so the order of features may change. */

enum { REPEAT = 2, LABELS = 2, LIMITS = 2, OBSERVED = sizeof(struct fit_observed) / sizeof(double) };

static enum status no_memory(struct error *err)
{
    return mem_error(err, "statistics", sizeof(struct named_array));
}

/* How many numbers feature i has. */
static size_t numbers_of(const struct schema *s, size_t i)
{
    const struct schema_feature *g = &s->features[i];
    return g->kind == FEATURE_DENSE ? g->width : g->kind == FEATURE_ID && g->cfg->bucketize;
}

/* ---- listing ---- */

static bool add(struct fit *f, const char *name, enum dtype type, size_t rows,
                size_t cols, const void *from)
{
    size_t bytes = rows * (cols ? cols : 1) * dtype_bytes(type);
    void *data = arena_take(f->arena, bytes + 1, 1);
    if (!name || !data) return false;
    if (bytes) memcpy(data, from, bytes);
    f->arrays[f->n_arrays++] = (struct named_array){name, type, rows, cols, 0, data};
    return true;
}

static const char FEATURE_PREFIX[] = "fit/feature/";

static const char *feature_array(struct fit *f, const char *feature, const char *what)
{
    return arena_printf(f->arena, "%s%s/%s", FEATURE_PREFIX, feature, what);
}

struct text fit_feature_of_array(const char *array)
{
    const struct text none = {NULL, 0};
    if (strncmp(array, FEATURE_PREFIX, strlen(FEATURE_PREFIX)) != 0) return none;
    const char *name = array + strlen(FEATURE_PREFIX), *end = strrchr(name, '/');
    const bool is_main =
        end && (!strcmp(end, "/default") || !strcmp(end, "/repeat") || !strcmp(end, "/levels"));
    return is_main ? (struct text){name, (size_t)(end - name)} : none;
}

/* Outside fit/, because scoring does not need it and bundles leave it out. */
static const char *observed_array(struct fit *f, const char *feature)
{
    return arena_printf(f->arena, "observed/%s", feature);
}

static bool list_dense(struct fit *f, const struct schema_feature *g)
{
    size_t n = f->columns[g->place].cfg->n_transforms;
    double *def = arena_take(f->arena, g->width, sizeof *def);
    double *stat = arena_take(f->arena, g->width * (n + 1) * 2, sizeof *stat);
    if (!def || !stat) return false;
    for (size_t j = 0; j < g->width; j++) {
        def[j] = f->columns[g->place + j].default_value;
        memcpy(stat + j * n * 2, f->columns[g->place + j].stat, n * 2 * sizeof *stat);
    }
    return add(f, feature_array(f, g->name, "default"), DTYPE_F64, g->width, 0, def) &&
           (!n || add(f, feature_array(f, g->name, "statistics"), DTYPE_F64, g->width,
                      2 * n, stat));
}

/* The array is a view, because a followed job widens the ranges. */
static bool list_ranges(struct fit *f, const struct schema_feature *g)
{
    if (!f->columns[g->place].has_range) return true;
    const char *name = feature_array(f, g->name, "range");
    f->arrays[f->n_arrays++] = (struct named_array){name, DTYPE_F64, g->width, 2, 0, f->ranges + g->place};
    return name != NULL;
}

static bool list_id(struct fit *f, size_t i, const struct schema_feature *g)
{
    double repeat[REPEAT] = {f->distinct_share[g->place], f->mean_per_row[g->place]};
    return add(f, feature_array(f, g->name, "repeat"), DTYPE_F64, REPEAT, 0, repeat) &&
           (!f->borders[i] || add(f, feature_array(f, g->name, "borders"), DTYPE_F32,
                                  g->cfg->bucketize - 1, 0, f->borders[i]));
}

static const char *limits_array(struct fit *f, size_t task)
{
    return arena_printf(f->arena, "limits/%s", f->schema->settings->tasks[task].name);
}

static bool list_limits(struct fit *f, size_t task)
{
    const float limits[LIMITS] = {f->limits[task].label, f->limits[task].weight};
    if (isinf(limits[0]) && isinf(limits[1])) return true;
    return add(f, limits_array(f, task), DTYPE_F32, LIMITS, 0, limits);
}

static const char *task_array(struct fit *f, const char *prefix, size_t task)
{
    return arena_printf(f->arena, "%s/%s", prefix, f->schema->settings->tasks[task].name);
}

/* Leaves out the value that a reader assumes anyway. */
static bool list_number(struct fit *f, const char *prefix, size_t task, double value, double implied)
{
    return value == implied || add(f, task_array(f, prefix, task), DTYPE_F64, 1, 0, &value);
}

static bool list_weights(struct fit *f, size_t k)
{
    return list_number(f, "weight_cap", k, f->weight_caps[k], FIT_NO_CAP) &&
           list_number(f, "task_boost", k, f->boosts[k], 1) &&
           list_number(f, "task_weight", k, fit_task_weight(f, k), label_rules_implied_weight(f, k));
}

/* The scale makes a task's array longer, so that no reader can overlook it. */
enum { SCALED_LABELS = LABELS + 2 };

enum status fit_list_arrays(struct fit *f, struct error *err)
{
    const struct schema *s = f->schema;
    size_t most = 4 * s->n_features + 6 * s->settings->n_tasks + 1;
    f->arrays = arena_take(f->arena, most, sizeof *f->arrays);
    f->n_arrays = 0;
    bool ok = f->arrays != NULL;
    for (size_t i = 0; ok && i < s->n_features; i++) {
        const struct schema_feature *g = &s->features[i];
        if (g->kind == FEATURE_DENSE)
            ok = list_dense(f, g) && list_ranges(f, g);
        else if (g->kind == FEATURE_ID)
            ok = list_id(f, i, g);
        else
            ok = add(f, feature_array(f, g->name, "levels"), DTYPE_U64,
                     f->n_levels[g->place], 0, f->levels[g->place]);
        if (!ok || !numbers_of(s, i)) continue;
        ok = add(f, observed_array(f, g->name), DTYPE_F64, numbers_of(s, i), OBSERVED,
                 &f->observed[number_list_statistics_at(s, i)]);
    }
    for (size_t k = 0; ok && k < s->settings->n_tasks; k++) {
        const struct label_scale scale = f->label_scales[k];
        const double labels[SCALED_LABELS] = {f->presence[k], f->base[k], scale.mean, scale.spread};
        const size_t n = label_scale_is_set(scale) ? SCALED_LABELS : LABELS;
        const char *name =
            arena_printf(f->arena, "fit/task/%s", s->settings->tasks[k].name);
        ok = add(f, name, DTYPE_F64, n, 0, labels) && list_limits(f, k) && list_weights(f, k) &&
             list_number(f, "funnel_fill", k, f->funnel_fills[k], false);
    }
    return ok ? ST_OK : no_memory(err);
}

const struct named_array *fit_arrays(const struct fit *f, size_t *n)
{
    *n = f->n_arrays;
    return f->arrays;
}

/* ---- finding ---- */

/* cols SIZE_MAX: any number of rows, one dimension. */
static enum status find(struct fit *f, const struct fit_source *from, const char *name, enum dtype type,
                        size_t rows, size_t cols, const struct named_array **out,
                        struct error *err)
{
    if (!name) return no_memory(err);
    const struct named_array *a = from->find(from->arg, name);
    if (!a) {
        error_set(err, ST_MISMATCH, "the model's training-data statistics %s are missing",
                  name);
        return error_hint(
            err, ST_MISMATCH,
            "use the features and tasks that the checkpoint was trained with");
    }
    bool fits =
        a->type == type && (cols == SIZE_MAX ? a->cols == 0 && a->rows <= rows
                                             : a->rows == rows && a->cols == cols);
    if (!fits)
        return error_set(err, ST_MISMATCH,
                         "the model's training-data statistics %s have a different shape "
                         "than the configuration needs",
                         name);
    (void)f;
    *out = a;
    return ST_OK;
}

/* A number without transforms has statistics if training has chosen to standardize it. */
static enum status restore_scaling(struct fit *f, const struct fit_source *from, size_t i, struct error *err)
{
    const struct schema_feature *g = &f->schema->features[i];
    const char *name = feature_array(f, g->name, "statistics");
    if (!name) return no_memory(err);
    if (g->cfg->n_transforms || !from->find(from->arg, name)) return ST_OK;
    if (open_numbers_has_key(f->schema, i, "transform")) return open_numbers_scale(f, i, err);
    error_set(err, ST_MISMATCH, "the model standardizes feature %s, but the configuration does not", g->name);
    return error_hint(err, ST_MISMATCH, "remove the feature's `transform`, or train a new model");
}

static enum status restore_ranges(struct fit *f, const struct fit_source *from, const struct schema_feature *g,
                                  struct error *err)
{
    const struct named_array *a;
    const char *name = feature_array(f, g->name, "range");
    if (name && !from->find(from->arg, name)) return ST_OK;
    TRY(find(f, from, name, DTYPE_F64, g->width, 2, &a, err));
    const double *v = a->data;
    for (size_t j = 0; j < g->width; j++) number_ranges_set(f, g->place + j, v[2 * j], v[2 * j + 1]);
    return ST_OK;
}

static enum status restore_dense(struct fit *f, const struct fit_source *from, size_t i,
                                 const struct schema_feature *g, struct error *err)
{
    const struct named_array *def, *stat;
    TRY(restore_scaling(f, from, i, err));
    size_t n = f->columns[g->place].cfg->n_transforms;
    TRY(find(f, from, feature_array(f, g->name, "default"), DTYPE_F64, g->width, 0, &def,
             err));
    for (size_t j = 0; j < g->width; j++)
        f->columns[g->place + j].default_value = ((const double *)def->data)[j];
    if (!n) return ST_OK;
    TRY(find(f, from, feature_array(f, g->name, "statistics"), DTYPE_F64, g->width, 2 * n,
             &stat, err));
    for (size_t j = 0; j < g->width; j++)
        memcpy(f->columns[g->place + j].stat, (const double *)stat->data + j * n * 2,
               n * 2 * sizeof(double));
    return restore_ranges(f, from, g, err);
}

static enum status restore_id(struct fit *f, const struct fit_source *from, size_t i,
                              const struct schema_feature *g, struct error *err)
{
    const struct named_array *a;
    TRY(find(f, from, feature_array(f, g->name, "repeat"), DTYPE_F64, REPEAT, 0, &a, err));
    f->distinct_share[g->place] = ((const double *)a->data)[0];
    f->mean_per_row[g->place] = ((const double *)a->data)[1];
    size_t n = g->cfg->bucketize;
    if (!n) return ST_OK;
    TRY(find(f, from, feature_array(f, g->name, "borders"), DTYPE_F32, n - 1, 0, &a, err));
    f->borders[i] = arena_take(f->arena, n, sizeof(float));
    if (!f->borders[i]) return no_memory(err);
    memcpy(f->borders[i], a->data, (n - 1) * sizeof(float));
    return ST_OK;
}

static enum status restore_levels(struct fit *f, const struct fit_source *from,
                                  const struct schema_feature *g, struct error *err)
{
    const struct named_array *a;
    TRY(find(f, from, feature_array(f, g->name, "levels"), DTYPE_U64, g->cfg->max_levels,
             SIZE_MAX, &a, err));
    uint64_t *keys = arena_take(f->arena, a->rows + 1, sizeof *keys);
    if (!keys) return no_memory(err);
    if (a->rows) memcpy(keys, a->data, a->rows * sizeof *keys);
    f->levels[g->place] = keys;
    f->n_levels[g->place] = a->rows;
    return ST_OK;
}

static void restore_observed(struct fit *f, const struct fit_source *from, size_t i)
{
    const struct schema *s = f->schema;
    size_t n = numbers_of(s, i);
    if (!n) return;
    struct fit_observed *o = &f->observed[number_list_statistics_at(s, i)];
    const char *name = observed_array(f, s->features[i].name);
    const struct named_array *a = name ? from->find(from->arg, name) : NULL;
    if (a && a->type == DTYPE_F64 && a->rows == n && a->cols == OBSERVED)
        memcpy(o, a->data, n * sizeof *o);
    else
        for (size_t j = 0; j < n; j++) o[j].count = FIT_COUNT_UNKNOWN;
}

static enum status restore_limits(struct fit *f, const struct fit_source *from, size_t task,
                                  struct error *err)
{
    const struct named_array *a;
    const char *name = limits_array(f, task);
    if (name && !from->find(from->arg, name)) return ST_OK;
    TRY(find(f, from, name, DTYPE_F32, LIMITS, 0, &a, err));
    const float *limits = a->data;
    f->limits[task] = (struct fit_limits){.label = limits[0], .weight = limits[1]};
    return ST_OK;
}

/* *value stays if there is no such array. */
static enum status restore_number(struct fit *f, const struct fit_source *from, const char *name,
                                  double *value, struct error *err)
{
    const struct named_array *a;
    if (name && !from->find(from->arg, name)) return ST_OK;
    TRY(find(f, from, name, DTYPE_F64, 1, 0, &a, err));
    *value = *(const double *)a->data;
    return ST_OK;
}

static enum status restore_weights(struct fit *f, const struct fit_source *from, size_t k,
                                   struct error *err)
{
    TRY(restore_number(f, from, task_array(f, "weight_cap", k), &f->weight_caps[k], err));
    TRY(restore_number(f, from, task_array(f, "task_boost", k), &f->boosts[k], err));
    f->stored_weights[k] = label_rules_implied_weight(f, k);
    return restore_number(f, from, task_array(f, "task_weight", k), &f->stored_weights[k], err);
}

static enum status restore_labels(struct fit *f, const struct fit_source *from, size_t task,
                                  struct error *err)
{
    const char *name = arena_printf(f->arena, "fit/task/%s", f->schema->settings->tasks[task].name);
    const struct named_array *a = name ? from->find(from->arg, name) : NULL;
    const bool is_scaled = a && a->rows == SCALED_LABELS;
    TRY(find(f, from, name, DTYPE_F64, is_scaled ? SCALED_LABELS : LABELS, 0, &a, err));
    const double *v = a->data;
    f->presence[task] = v[0];
    f->base[task] = v[1];
    if (is_scaled) f->label_scales[task] = (struct label_scale){v[2], v[3]};
    return ST_OK;
}

static enum status restore(struct fit *f, const struct fit_source *from, struct error *err)
{
    const struct schema *s = f->schema;
    for (size_t i = 0; i < s->n_features; i++) {
        const struct schema_feature *g = &s->features[i];
        if (g->kind == FEATURE_DENSE)
            TRY(restore_dense(f, from, i, g, err));
        else if (g->kind == FEATURE_ID)
            TRY(restore_id(f, from, i, g, err));
        else
            TRY(restore_levels(f, from, g, err));
        restore_observed(f, from, i);
    }
    for (size_t k = 0; k < s->settings->n_tasks; k++) {
        TRY(restore_labels(f, from, k, err));
        TRY(restore_limits(f, from, k, err));
        TRY(restore_weights(f, from, k, err));
        double fills = 0;
        TRY(restore_number(f, from, task_array(f, "funnel_fill", k), &fills, err));
        f->funnel_fills[k] = fills != 0;
    }
    return fit_list_arrays(f, err);
}

enum status fit_from_arrays(const struct schema *schema, const struct fit_source *from,
                            struct fit **out, struct error *err)
{
    struct fit *f;
    TRY(fit_create(schema, &f, err));
    enum status st = restore(f, from, err);
    if (st == ST_OK)
        *out = f;
    else
        fit_destroy(f);
    return st;
}
