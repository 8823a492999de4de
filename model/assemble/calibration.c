#include "model/assemble/calibration.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/text/nearest.h"
#include "common/config/config.h"
#include "common/kinds/loss.h"
#include "data/feature/batch.h"
#include "data/feature/feature.h"
#include "data/feature/fit_impl.h"

#define BY_ARRAY CALIBRATION_PREFIX "by"
#define SEGMENTS_ARRAY CALIBRATION_PREFIX "segments"
#define TASK_ARRAY CALIBRATION_PREFIX "task/%s"

enum { MAX_KNOWN = 256 };

/* ---- what the configuration asks for ---- */

bool calibration_covers(const struct settings *s, size_t task)
{
    const struct list_cfg *listed = &s->calibration.tasks;
    for (size_t i = 0; i < listed->n; i++)
        if (strcmp(listed->v[i], s->tasks[task].name) == 0) return true;
    return s->calibration.given && !listed->n && loss_is_binary(s->tasks[task].loss);
}

static size_t find_feature(const struct schema *schema, const char *name, size_t bytes)
{
    for (size_t i = 0; i < schema->n_features; i++) {
        const char *own = schema->features[i].name;
        if (strlen(own) == bytes && memcmp(own, name, bytes) == 0) return i;
    }
    return SIZE_MAX;
}

const char *calibration_obstacle(const struct schema_feature *f)
{
    if (f->cfg->training_only) return "is for training only";
    if (f->kind == FEATURE_DENSE) return "is a number";
    return f->multi ? "is a list" : NULL;
}

static enum status unknown_feature(const struct schema *schema, const char *name, struct error *err)
{
    const char *known[MAX_KNOWN];
    size_t n = 0;
    for (; n < schema->n_features && n < MAX_KNOWN; n++) known[n] = schema->features[n].name;
    const char *nearest = nearest_word(name, known, n);
    config_fail(err, schema->settings->calibration.by.at, "calibration.by: there is no feature '%s'", name);
    error_because(err, ST_USAGE, CAUSE_UNKNOWN_FEATURE, name);
    if (nearest) return error_hint(err, ST_USAGE, "did you mean '%s'?", nearest);
    return error_hint(err, ST_USAGE,
                      "name a feature; a column or an expression must be added to "
                      "`features` first");
}

enum status calibration_feature(const struct schema *schema, size_t *by, struct error *err)
{
    const char *name = schema->settings->calibration.by.text;
    *by = name ? find_feature(schema, name, strlen(name)) : SIZE_MAX;
    if (!name) return ST_OK;
    if (*by == SIZE_MAX) return unknown_feature(schema, name, err);
    const char *why = calibration_obstacle(&schema->features[*by]);
    if (!why) return ST_OK;
    config_fail(err, schema->settings->calibration.by.at, "calibration.by: feature '%s' %s", name, why);
    return error_hint(err, ST_USAGE,
                      "name a single id, a one_hot or a bucketized feature that "
                      "requests have");
}

/* ---- making ---- */

static void list_array(struct calibration *c, const char *name, enum dtype type, size_t rows, size_t cols, void *data)
{
    c->arrays[c->n_arrays++] = (struct named_array){name, type, rows, cols, 0, data};
}

static enum status make(struct calibration *c, const struct schema *schema, size_t by, size_t n_segments,
                        struct error *err)
{
    c->schema = schema;
    c->by = by;
    c->n_segments = n_segments;
    ARENA_ARRAY(&c->arena, c->segments, n_segments);
    ARENA_ARRAY(&c->arena, c->maps, schema->settings->n_tasks);
    ARENA_ARRAY(&c->arena, c->holds, schema->settings->n_tasks);
    ARENA_ARRAY(&c->arena, c->arrays, schema->settings->n_tasks + 2);
    char *name = arena_strdup(&c->arena, by == SIZE_MAX ? "" : schema->features[by].name);
    TRY(arena_status(&c->arena, "the calibration", err));
    list_array(c, BY_ARRAY, DTYPE_U8, strlen(name), 0, name);
    list_array(c, SEGMENTS_ARRAY, DTYPE_U64, n_segments, 0, c->segments);
    return ST_OK;
}

enum status calibration_add_task(struct calibration *c, size_t task, struct error *err)
{
    const struct task_cfg *t = &c->schema->settings->tasks[task];
    const char *name = arena_printf(&c->arena, TASK_ARRAY, t->name);
    ARENA_ARRAY(&c->arena, c->maps[task], 1 + c->n_segments);
    list_array(c, name, DTYPE_F32, 1 + c->n_segments, CALIBRATION_KNOTS, c->maps[task]);
    return arena_status(&c->arena, "the calibration", err);
}

static enum status hand_over(struct calibration *c, enum status st, struct calibration **out)
{
    if (st != ST_OK) calibration_destroy(c);
    *out = st == ST_OK ? c : NULL;
    return st;
}

enum status calibration_create_empty(const struct schema *schema, size_t by, size_t n_segments,
                                     struct calibration **out, struct error *err)
{
    struct calibration *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "the calibration", sizeof *c);
    return hand_over(c, make(c, schema, by, n_segments, err), out);
}

enum status calibration_create(const struct schema *schema, size_t n_segments, struct calibration **out,
                               struct error *err)
{
    size_t by;
    struct calibration *c = NULL;
    TRY(calibration_feature(schema, &by, err));
    enum status st = calibration_create_empty(schema, by, n_segments, &c, err);
    for (size_t k = 0; k < schema->settings->n_tasks && st == ST_OK; k++)
        if (calibration_covers(schema->settings, k)) st = calibration_add_task(c, k, err);
    return hand_over(c, st, out);
}

void calibration_blend(struct calibration *c, size_t task, float share, float shift)
{
    assert(share >= 0 && share <= 1); /* so the maps still rise */
    for (struct calibration_map *map = c->maps[task]; map <= c->maps[task] + c->n_segments; map++)
        for (size_t j = 0; j < CALIBRATION_KNOTS; j++) map->shift[j] = share * map->shift[j] + (1 - share) * shift;
}

void calibration_destroy(struct calibration *c)
{
    if (!c) return;
    arena_close(&c->arena);
    mem_free(c);
}

/* ---- reading ---- */

static enum status malformed(const char *name, const char *expected, struct error *err)
{
    return error_set(err, ST_MISMATCH, "the array %s is malformed: expected %s", name, expected);
}

static bool rises(const struct calibration_map *map)
{
    for (size_t j = 0; j < CALIBRATION_KNOTS; j++)
        if (!isfinite(map->shift[j]) || (j && map->shift[j - 1] - map->shift[j] >= 1)) return false;
    return true;
}

static enum status read_task(struct calibration *c, size_t task, const struct fit_source *from, struct error *err)
{
    const struct task_cfg *t = &c->schema->settings->tasks[task];
    const char *name = arena_printf(&c->arena, TASK_ARRAY, t->name);
    TRY(arena_status(&c->arena, "the calibration", err));
    const struct named_array *a = from->find(from->arg, name);
    if (!a) return ST_OK;
    if (!loss_is_binary(t->loss) || a->type != DTYPE_F32 || a->rows != 1 + c->n_segments ||
        a->cols != CALIBRATION_KNOTS)
        return malformed(name, "a map for each segment of a task with the loss bce", err);
    TRY(calibration_add_task(c, task, err));
    memcpy(c->maps[task], a->data, a->rows * sizeof **c->maps);
    for (size_t i = 0; i < a->rows; i++)
        if (!rises(&c->maps[task][i])) return malformed(name, "maps that rise", err);
    return ST_OK;
}

static enum status read_segments(struct calibration *c, const struct schema *schema, const struct named_array *name,
                                 const struct named_array *keys, struct error *err)
{
    bool is_text = name->type == DTYPE_U8 && !name->cols;
    size_t by = is_text && name->rows ? find_feature(schema, name->data, name->rows) : SIZE_MAX;
    if (by == SIZE_MAX ? !is_text || name->rows : calibration_obstacle(&schema->features[by]) != NULL)
        return malformed(BY_ARRAY, "the name of a feature with one key in each row", err);
    size_t most = by == SIZE_MAX ? 0 : CALIBRATION_MOST_SEGMENTS;
    if (!keys || keys->type != DTYPE_U64 || keys->cols || keys->rows > most)
        return malformed(SEGMENTS_ARRAY, "at most 1,024 keys of that feature", err);
    TRY(make(c, schema, by, keys->rows, err));
    if (keys->rows) memcpy(c->segments, keys->data, keys->rows * sizeof *c->segments);
    for (size_t i = 1; i < keys->rows; i++)
        if (c->segments[i - 1] >= c->segments[i]) return malformed(SEGMENTS_ARRAY, "keys in ascending order", err);
    return ST_OK;
}

enum status calibration_read(const struct schema *schema, const struct fit_source *from, struct calibration **out,
                             struct error *err)
{
    const struct named_array *by = from->find(from->arg, BY_ARRAY);
    *out = NULL;
    if (!by) return ST_OK;
    struct calibration *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "the calibration", sizeof *c);
    enum status st = read_segments(c, schema, by, from->find(from->arg, SEGMENTS_ARRAY), err);
    for (size_t k = 0; k < schema->settings->n_tasks && st == ST_OK; k++) st = read_task(c, k, from, err);
    return hand_over(c, st, out);
}

/* ---- applying ---- */

uint64_t calibration_level_key(const struct fit *fit, size_t one_hot, uint32_t level)
{
    return level == ONE_HOT_NONE ? feature_missing_key() : fit->levels[one_hot][level];
}

size_t calibration_find(const struct calibration *c, uint64_t segment)
{
    size_t low = 0, high = c->n_segments;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (c->segments[middle] == segment) return 1 + middle;
        if (c->segments[middle] < segment)
            low = middle + 1;
        else
            high = middle;
    }
    return 0;
}

double calibration_map_value(const struct calibration_map *map, double z)
{
    double place = z + CALIBRATION_REACH;
    if (!(place > 0)) return z + (double)map->shift[0];
    if (place >= CALIBRATION_KNOTS - 1) return z + (double)map->shift[CALIBRATION_KNOTS - 1];
    size_t knot = (size_t)place;
    double low = (double)map->shift[knot], high = (double)map->shift[knot + 1];
    return z + (low + (place - (double)knot) * (high - low));
}

void calibration_apply(const struct calibration *c, uint64_t segment, float *logits)
{
    const struct settings *s = c->schema->settings;
    const size_t map = calibration_find(c, segment), *steps = s->model.steps.v;
    for (size_t k = 0; k < s->n_tasks; k++)
        if (c->maps[k]) logits[k] = (float)calibration_map_value(&c->maps[k][map], (double)logits[k]);
    for (size_t i = 1; i < s->model.steps.n; i++)
        if (c->maps[steps[i]] && logits[steps[i]] > logits[steps[i - 1]]) logits[steps[i]] = logits[steps[i - 1]];
}
