/* Makes loaded weights follow the fields (named ranges of a block's columns) that they belong to, wherever a block's
 * inputs or outputs have moved. The checkpoint's model tells what its tensors stood for. A tensor is restarted if
 * that has changed and its rows or columns cannot be told apart. */
#include <string.h>

#include "common/base/text/raw_text.h"
#include "worker/hot/plan/hot_plan_impl.h"

enum { NO_PLACE = -1 }; /* in a map from new rows or columns to the checkpoint's, marks one that it lacks */

static const struct hot_feature *feature_named(const struct planning *pl, const char *name)
{
    return name ? hot_changes_feature(pl->changes, raw_text_of(name)) : NULL;
}

/* ---- the source of a field's tensor ---- */

static const struct model_axis *field_axis(const struct model_tensor *m)
{
    if (m == NULL) return NULL;
    return m->of_rows.field ? &m->of_rows : m->of_cols.field ? &m->of_cols : NULL;
}

/* Finds the checkpoint's tensor to load into `t`, which holds a block's weights for one of its inputs. The tensor
 * for a block's first input has a base name such as STEM, and those for the others are named STEM/INPUT. So an
 * input's tensor changes its name when the input becomes the first, or stops being the first. If a new input
 * replaces the old first one, it gets the checkpoint's tensor STEM. */
size_t hot_field_source(struct planning *pl, const struct hot_target *t, size_t by_name)
{
    const struct model_axis *axis = field_axis(t->tensor);
    if (!pl->changes || !axis || axis->feature) return by_name;
    size_t n = strlen(t->name), k = strlen(axis->field);
    bool is_first = n <= k || t->name[n - k - 1] != '/' || strcmp(t->name + n - k, axis->field) != 0;
    const char *stem = hot_text(pl, "%.*s", (int)(is_first ? n : n - k - 1), t->name);
    const char *old_stem = hot_old_name(pl, stem), *field = hot_old_name(pl, axis->field);
    size_t named = hot_side_find(&pl->then, hot_text(pl, "%s/%s", old_stem, field));
    if (named != SIZE_MAX) return named;
    size_t first = hot_side_find(&pl->then, old_stem);
    const struct model_axis *old = first == SIZE_MAX ? NULL : field_axis(pl->then.tensors[first]);
    if (old == NULL) return by_name;
    if (strcmp(old->field, field) == 0) return first;
    bool has_moved = hot_side_find(&pl->now, hot_text(pl, "%s/%s", stem, old->field)) != SIZE_MAX;
    return has_moved && by_name == first ? SIZE_MAX : by_name;
}

/* ---- maps ---- */

/* Allocates a map from n new rows or columns to the checkpoint's. A failure gives NULL, and shows in the arena. */
static int *new_map(struct planning *pl, size_t n)
{
    int *map = arena_take(pl->p->arena, n + 1, sizeof *map);
    for (size_t i = 0; map && i < n; i++) map[i] = NO_PLACE;
    return map;
}

/* Returns which of the checkpoint's n_old rows or columns the new index i maps to. The map may be NULL. */
static int place_of(const int *map, size_t i, size_t n_old)
{
    return map ? map[i] : i < n_old ? (int)i : NO_PLACE;
}

static const int *same_places(struct planning *pl, size_t n, size_t n_old)
{
    int *map = new_map(pl, n);
    for (size_t i = 0; map && i < n; i++) map[i] = place_of(NULL, i, n_old);
    return map;
}

static const struct hot_feature *feature_of_field(const struct planning *pl, const struct shape_field *f)
{
    return f->feature == BLOCK_NONE ? NULL : feature_named(pl, pl->now.graph.graph->features[f->feature].name);
}

/* Returns the field (a named range of columns) of the checkpoint's shape that means what f means, or NO_PLACE. */
static int old_field(struct planning *pl, const struct shape_field *f, const struct shape *old)
{
    const struct hot_feature *feature = feature_of_field(pl, f);
    if (feature && (feature->old == SIZE_MAX || feature->other_input)) return NO_PLACE;
    bool has_feature_name = feature && feature == feature_named(pl, f->name);
    const char *name = has_feature_name ? pl->changes->then->features[feature->old].name : hot_old_name(pl, f->name);
    for (size_t i = 0; i < old->n_fields; i++)
        if (strcmp(old->fields[i].name, name) == 0) return (int)i;
    return NO_PLACE;
}

static const int *map_fields(struct planning *pl, const struct shape *now, const struct shape *old)
{
    int *map = new_map(pl, now->n_fields);
    for (size_t i = 0; map && i < now->n_fields; i++) map[i] = old_field(pl, &now->fields[i], old);
    return map;
}

static bool is_plain_vector(const struct shape *s)
{
    return s->n_fields == 1 && s->fields[0].feature == BLOCK_NONE;
}

/* Maps the columns of a shape to those of the checkpoint's; NULL if a shape has no fields to tell apart. */
static const int *map_columns(struct planning *pl, const struct shape *now, const struct shape *old)
{
    if (is_plain_vector(now) && is_plain_vector(old)) return NULL;
    int *map = new_map(pl, now->width), *to = map;
    bool any = false;
    for (const struct shape_field *f = now->fields; map && f < now->fields + now->n_fields; to += f++->width) {
        int at = old_field(pl, f, old), first = 0;
        if (at == NO_PLACE) continue;
        any = true;
        const struct hot_feature *feature = feature_of_field(pl, f);
        for (int i = 0; i < at; i++) first += (int)old->fields[i].width;
        for (size_t j = 0; j < f->width; j++) {
            int column = place_of(feature ? feature->inputs : NULL, j, old->fields[at].width);
            to[j] = column < 0 ? NO_PLACE : first + column;
        }
    }
    return any || !(is_plain_vector(now) || is_plain_vector(old)) ? map : NULL;
}

/* Maps the columns of a `pairs` block to the checkpoint's. The pair of fields i > j stands in column i (i - 1) / 2 +
 * j. */
static const int *map_pairs(struct planning *pl, const struct block *now, const struct block *old)
{
    const int *fields = map_fields(pl, &now->in, &old->in);
    int *map = new_map(pl, now->shape.width), *to = map;
    if (!map || !fields) return map;
    for (size_t i = 1; i < now->in.n_fields; i++)
        for (size_t j = 0; j < i; j++, to++) {
            int high = fields[i] > fields[j] ? fields[i] : fields[j], low = fields[i] + fields[j] - high;
            if (low != NO_PLACE) *to = high * (high - 1) / 2 + low;
        }
    return map;
}

static bool has_same_levels(const struct hot_feature *feature, size_t width)
{
    for (size_t j = 0; feature && feature->inputs && j < width; j++)
        if (feature->inputs[j] != (int)j) return false;
    return true;
}

/* Whether a block reads the same inputs in the same columns as it did in the checkpoint. */
static bool reads_the_same(struct planning *pl, const struct block *now, const struct block *old)
{
    if (now->kind != old->kind || now->reads.n != old->reads.n) return false;
    for (size_t i = 0; i < now->reads.n; i++) {
        const struct shape *a = &now->reads.v[i]->shape, *b = &old->reads.v[i]->shape;
        if (a->n_fields != b->n_fields) return false;
        for (size_t j = 0; j < a->n_fields; j++) {
            const struct shape_field *f = &a->fields[j];
            if (old_field(pl, f, b) != (int)j || !has_same_levels(feature_of_field(pl, f), f->width)) return false;
        }
    }
    return true;
}

/* ---- rows ---- */

/* Matches a tensor's rows with the checkpoint's when its input comes from a block without weights. What that block's
 * output columns mean depends on its own inputs. If those have changed, the columns of a `pairs` block are matched
 * pair by pair, and for any other block the tensor restarts. */
static void follow_input(struct planning *pl, struct hot_target *t, const struct model_tensor *old)
{
    const struct block *maker = hot_graph_find(&pl->now.graph, t->tensor->of_rows.field);
    const struct block *old_maker = hot_graph_find(&pl->then.graph, old->of_rows.field);
    if (!maker || !old_maker || pl->now.blocks[maker->index].has_tensors) return;
    if (reads_the_same(pl, maker, old_maker)) return;
    if (maker->kind == &block_pairs && old_maker->kind == &block_pairs && t->rows == maker->shape.width)
        t->inputs = map_pairs(pl, maker, old_maker);
    else
        hot_restart(pl, t, hot_text(pl, "its input %s is computed from other fields", maker->name));
}

/* Matches the rows and columns of a `senet` block's tensor with the checkpoint's. The first layer has a row for each
 * input field and the last layer a column, and these are matched by field. The hidden width in between follows the
 * number of fields, and is matched by position. */
static void follow_senet(struct planning *pl, struct hot_target *t, const struct block *old)
{
    const int *fields = map_fields(pl, &t->block->in, &old->in);
    bool is_last = hot_is_last_layer(&pl->now, t->name);
    t->outputs = is_last ? fields : same_places(pl, t->cols, t->source_cols);
    if (!hot_is_bias(t->name)) t->inputs = is_last ? same_places(pl, t->rows, t->source_rows) : fields;
}

/* ---- columns ---- */

/* Maps a tensor's columns to the checkpoint's, for a layer with a separate set of columns for each value of a
 * one-hot feature. Each set is matched by its value of that feature. Within a set, the array `layer` gives each
 * column's old index. */
static void follow_levels(struct planning *pl, struct hot_target *t, const struct model_tensor *old, const int *layer)
{
    const struct hot_feature *f = feature_named(pl, t->tensor->of_cols.feature);
    const char *old_name = f && f->old != SIZE_MAX ? pl->changes->then->features[f->old].name : NULL;
    if (!old_name || f->other_input || !old->of_cols.feature || strcmp(old_name, old->of_cols.feature) != 0) {
        hot_restart(pl, t, "the feature that chooses its weights has changed");
        return;
    }
    size_t width = t->tensor->of_cols.repeats, old_width = old->of_cols.repeats;
    int *map = new_map(pl, t->cols);
    for (size_t j = 0; map && j < t->cols; j++) {
        int level = place_of(f->inputs, j / width, t->source_cols / old_width);
        int column = place_of(layer, j % width, old_width);
        if (level >= 0 && column >= 0) map[j] = level * (int)old_width + column;
    }
    t->outputs = map;
}

/* Whether the tensor is of a block's last layer, and has a column for each column of the block's output. */
static bool gives_value(const struct hot_side *side, const struct block *b, const char *tensor)
{
    bool has_layers = b->kind == &block_mlp || b->kind == &block_gate || b->kind == &block_chosen;
    return has_layers && hot_is_last_layer(side, tensor);
}

static void follow_outputs(struct planning *pl, struct hot_target *t, const struct model_tensor *old,
                           const struct block *old_block)
{
    bool is_value = gives_value(&pl->now, t->block, t->name) && gives_value(&pl->then, old_block, t->source);
    const int *layer = is_value ? map_columns(pl, &t->block->shape, &old_block->shape) : NULL;
    if (t->tensor->of_cols.repeats > 0)
        follow_levels(pl, t, old, layer);
    else if (layer)
        t->outputs = layer;
}

/* ---- the whole ---- */

/* Whether the block's tensors mix several input fields without recording which rows belong to which, so that loaded
 * weights cannot follow a field that moves. Cross layers, and blocks that cover all tasks, are not opaque, because
 * their tensors' names give the fields. */
static bool is_opaque(const struct planning *pl, const struct block *b)
{
    bool names_fields = b->kind == &block_cross || (b->kind->flags & BLOCK_ALL_TASKS);
    return !names_fields && !pl->now.blocks[b->index].has_fields;
}

void hot_follow_fields(struct planning *pl, struct hot_target *t)
{
    const struct model_tensor *old = pl->then.tensors[pl->then.n_tables + t->place];
    const struct block *b = t->block, *old_block = old ? hot_graph_find(&pl->then.graph, old->block) : NULL;
    if (!b || !old_block) return;
    if (b->kind != old_block->kind) {
        hot_restart_block(pl, t, hot_text(pl, "its kind is %s, but was %s", b->kind->name, old_block->kind->name));
    } else if (b->kind == &block_senet) {
        follow_senet(pl, t, old_block);
    } else if (is_opaque(pl, b)) {
        if (!reads_the_same(pl, b, old_block)) hot_restart_block(pl, t, "the fields of its inputs have changed");
    } else {
        follow_outputs(pl, t, old, old_block);
        if (t->action == HOT_LOADED && !t->tensor->of_rows.feature) follow_input(pl, t, old);
    }
}
