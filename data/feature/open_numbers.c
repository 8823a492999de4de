#include "data/feature/open_numbers.h"

#include <math.h>

#include "common/config/config.h"
#include "data/feature/fit_impl.h"

/* A number is standardized if its root mean square is above LARGE, or if all its values are below SMALL. A rare
 * flag has a small mean square, but is not small. */
static const double LARGE = 10, SMALL = 0.01;

static struct fit_column *column_of(const struct fit *f, size_t feature)
{
    return &f->columns[f->schema->features[feature].place];
}

static const struct fit_observed *values_of(const struct fit *f, size_t feature)
{
    return &f->observed[f->schema->features[feature].place];
}

bool open_numbers_has_key(const struct schema *s, size_t feature, const char *key)
{
    const struct schema_feature *f = &s->features[feature];
    if (f->kind != FEATURE_DENSE || f->width != 1) return false;
    const struct node *entries = config_node(s->settings, "features");
    const size_t entry = (size_t)(f->cfg - s->settings->features);
    return entries && entry < entries->n && !node_get(entries->items[entry], key);
}

enum status open_numbers_scale(struct fit *f, size_t feature, struct error *err)
{
    struct feature_cfg *scaled = arena_take(f->arena, 1, sizeof *scaled);
    if (!scaled) return mem_error(err, "statistics", sizeof *scaled);
    *scaled = *f->schema->features[feature].cfg;
    scaled->transform[0] = (struct transform_cfg){.kind = TRANSFORM_STANDARDIZE};
    scaled->n_transforms = 1;
    column_of(f, feature)->cfg = scaled;
    return ST_OK;
}

void open_numbers_unscale(struct fit *f, size_t feature)
{
    column_of(f, feature)->cfg = f->schema->features[feature].cfg;
    column_of(f, feature)->has_range = false;
}

/* ---- a new model ---- */

enum status open_numbers_begin(struct fit *f, struct error *err)
{
    for (size_t i = 0; i < f->schema->n_features; i++)
        if (open_numbers_has_key(f->schema, i, "transform")) TRY(open_numbers_scale(f, i, err));
    return ST_OK;
}

void open_numbers_offer_mean(struct fit *f, size_t feature, double mean, uint64_t rows)
{
    /* In a sparse text format an absent number means 0, so the mean must not be its default. */
    if (source_is_sparse(f->schema->settings->data.train.format)) return;
    if (open_numbers_has_key(f->schema, feature, "default") && values_of(f, feature)->count == (double)rows)
        column_of(f, feature)->default_value = mean;
}

static bool is_far_from_unit_size(const struct fit *f, size_t feature)
{
    const double mean = column_of(f, feature)->stat[0][0], deviation = column_of(f, feature)->stat[0][1];
    const struct fit_observed *values = values_of(f, feature);
    if (mean * mean + deviation * deviation > LARGE * LARGE) return true;
    return deviation > 0 && fmax(-values->low, values->high) < SMALL;
}

void open_numbers_settle(struct fit *f)
{
    for (size_t i = 0; i < f->schema->n_features; i++)
        if (open_numbers_has_key(f->schema, i, "transform") && !is_far_from_unit_size(f, i)) open_numbers_unscale(f, i);
}

/* ---- a hot start ---- */

/* Whether a numeric feature without a configured `transform` was always missing or constant in the old model's data,
 * and varies in the new data. No old weight depends on its scale, so a hot start may choose anew whether to
 * standardize it. */
static bool has_gone_live(const struct fit_pair *p)
{
    const struct fit_observed *old = values_of(p->old, p->old_feature), *now = values_of(p->now, p->feature);
    return open_numbers_has_key(p->now->schema, p->feature, "transform") &&
           !column_of(p->old, p->old_feature)->cfg->n_transforms && old->count != FIT_COUNT_UNKNOWN &&
           old->low == old->high && now->low < now->high;
}

enum status open_numbers_inherit(const struct fit_pair *p, bool keeps_default, struct error *err)
{
    const struct schema_feature *then = &p->old->schema->features[p->old_feature];
    if (then->kind != FEATURE_DENSE || then->width != 1) return ST_OK;
    const struct fit_column *old = column_of(p->old, p->old_feature);
    if (keeps_default && open_numbers_has_key(p->now->schema, p->feature, "default"))
        column_of(p->now, p->feature)->default_value = old->default_value;
    if (!open_numbers_has_key(p->now->schema, p->feature, "transform")) return ST_OK;
    if (old->cfg->n_transforms == 1 && old->cfg->transform[0].kind == TRANSFORM_STANDARDIZE)
        return open_numbers_scale(p->now, p->feature, err);
    if (!old->cfg->n_transforms && !has_gone_live(p)) open_numbers_unscale(p->now, p->feature);
    return ST_OK;
}

bool open_numbers_same_transforms(const struct fit_pair *p)
{
    const struct feature_cfg *a = column_of(p->now, p->feature)->cfg, *b = column_of(p->old, p->old_feature)->cfg;
    if (a->n_transforms != b->n_transforms) return has_gone_live(p);
    for (size_t i = 0; i < a->n_transforms; i++) {
        const struct transform_cfg *x = &a->transform[i], *y = &b->transform[i];
        if (x->kind != y->kind) return false;
        if (x->kind == TRANSFORM_CLIP && (x->low != y->low || x->high != y->high)) return false;
    }
    return true;
}
