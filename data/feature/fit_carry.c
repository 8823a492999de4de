#include "data/feature/fit_carry.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/mem.h"
#include "data/feature/feature.h"
#include "data/feature/fit_values.h"
#include "data/feature/label_rules.h"
#include "data/feature/number_lists.h"
#include "data/feature/number_ranges.h"

enum {
    FEW_VALUES = 30,  /* a feature's statistics are unreliable if they rest on fewer values */
    MORE_VALUES = 10, /* unreliable statistics are refitted on so many times more new values */
    /* A numeric feature has drifted if its spread, such as its standard deviation, has grown or shrunk by this
     * factor since the old model. It has also drifted if its center has moved by this many times the spread. */
    MOVED_SCALES = 10,
    MOVED_RANGES = 100, /* like MOVED_SCALES, for `minmax`, whose range one outlier can decide */
    MOVED_BUCKETS = 4,  /* a feature has drifted if each old bucket spans so many new ones, on average */
    SPAN_REACH = 2,     /* a range is widened only for a value more than so many range widths outside it */
    FEW_EXTREMES = 10   /* a deviation that fewer values account for is blamed on outliers */
};

static enum status no_memory(struct error *err)
{
    return mem_error(err, "statistics", 0);
}

static const struct schema_feature *feature_of(const struct fit *f, size_t feature)
{
    return &f->schema->features[feature];
}

static struct fit_observed *observed(const struct fit *f, size_t feature, size_t j)
{
    return &f->observed[number_list_statistics_at(f->schema, feature) + j];
}

static struct fit_column *column(const struct fit *f, size_t feature, size_t j)
{
    return &f->columns[feature_of(f, feature)->place + j];
}

/* Checks whether a feature had too few values in the old model's data for its statistics to be trusted, and has far
 * more in the new data. Returns "no values" or "very few values" for the message, and otherwise NULL. */
static const char *poor_values(const struct fit_observed *old, const struct fit_observed *now)
{
    if (old->count == FIT_COUNT_UNKNOWN || now->count == 0) return NULL;
    if (old->count == 0) return "no values";
    if (old->count < FEW_VALUES && now->count >= MORE_VALUES * old->count) return "very few values";
    return NULL;
}

/* ---- one value for each run ---- */

/* Whether a numeric feature is constant in the new data, and was constant within each earlier run of incremental
 * training too, like a discount that changes daily. Such a feature's statistics are fitted to the range of all its
 * constants so far. The checkpoint stores that range as if the feature had just two values, so a count of 2 marks
 * it. */
static bool continues_span(const struct fit_observed *old, const struct fit_observed *now)
{
    return now->count > 0 && now->low == now->high && old->count > 0 && (old->count == 2 || old->low == old->high);
}

/* For a numeric feature that is constant within each run, such as a daily discount: if the new constant lies far
 * outside the range of the earlier ones, sets `now` to a range that covers them all. It then returns the reason, for
 * a message, and otherwise NULL. A new range means that the feature's weights are learnt from scratch. That is rare,
 * because the range at least triples each time. */
static const char *widen_span(const struct fit_observed *old, struct fit_observed *now)
{
    const double x = now->low, reach = SPAN_REACH * (old->high - old->low);
    const struct fit_observed span = {2, fmin(old->low, x), fmax(old->high, x)};
    if (x >= old->low - reach && x <= old->high + reach) return NULL;
    if (fit_is_rounding_noise(span.low, span.high)) return NULL;
    *now = span;
    return reach > 0 ? "constants far from the new one" : "a constant";
}

static void fit_column_to_span(struct fit_column *c, const struct fit_observed *span)
{
    if (c->cfg->default_mean) c->default_value = (span->low + span->high) / 2;
    for (size_t t = 0; t < c->cfg->n_transforms; t++) {
        const enum transform_kind kind = c->cfg->transform[t].kind;
        if (kind != TRANSFORM_STANDARDIZE && kind != TRANSFORM_MINMAX) continue;
        const double low = fit_transform_first(c, span->low, t);
        const double high = fit_transform_first(c, span->high, t);
        c->stat[t][0] = kind == TRANSFORM_MINMAX ? low : (low + high) / 2;
        c->stat[t][1] = kind == TRANSFORM_MINMAX ? high : (high - low) / 2;
    }
}

/* ---- numbers ---- */

struct scale {
    double center, spread;
    size_t transform; /* which of the feature's transforms has this center and spread */
};

/* Gives the scale of the column's first `standardize` or `minmax`; false when there is neither. */
static bool fitted_scale(const struct fit_column *c, struct scale *out)
{
    for (size_t t = 0; t < c->cfg->n_transforms; t++) {
        const double *stat = c->stat[t];
        enum transform_kind kind = c->cfg->transform[t].kind;
        if (kind != TRANSFORM_STANDARDIZE && kind != TRANSFORM_MINMAX) continue;
        *out = (struct scale){stat[0], kind == TRANSFORM_MINMAX ? stat[1] - stat[0] : stat[1], t};
        return true;
    }
    return false;
}

static struct scale range_of(const struct fit_column *c, const struct fit_observed *o)
{
    if (o->count <= 0) return (struct scale){0};
    double low = fit_transform_first(c, o->low, c->cfg->n_transforms);
    double high = fit_transform_first(c, o->high, c->cfg->n_transforms);
    return (struct scale){.center = low, .spread = high - low};
}

static bool is_far(struct scale old, struct scale now, double factor)
{
    if (old.spread == 0) return false;
    return fabs(now.center - old.center) > factor * old.spread || now.spread > factor * old.spread ||
           (now.spread > 0 && old.spread > factor * now.spread);
}

static bool column_has_moved(const struct fit_pair *p, size_t j)
{
    const struct fit_column *old = column(p->old, p->old_feature, j);
    const struct fit_column *now = column(p->now, p->feature, j);
    const struct fit_observed *values = observed(p->now, p->feature, j);
    struct scale a, b;
    if (values->count < FEW_VALUES) return false;
    if (fitted_scale(old, &a) && fitted_scale(now, &b)) return is_far(a, b, MOVED_SCALES);
    return is_far(range_of(old, observed(p->old, p->old_feature, j)), range_of(now, values), MOVED_RANGES);
}

/* Whether the values of the feature's column j have moved so far that the old model's scale must be replaced. A mean
 * and deviation stay if the new rows merely have an outlier, or cover only a narrow part of the old values. A
 * `minmax` range may rest on a single outlier, so it needs a larger move. */
static bool column_is_outdated(const struct fit_pair *p, size_t j)
{
    const struct fit_column *now = column(p->now, p->feature, j);
    struct scale a, b;
    if (!column_has_moved(p, j) || !fitted_scale(now, &b) || b.spread == 0 ||
        !fitted_scale(column(p->old, p->old_feature, j), &a))
        return false;
    if (now->cfg->transform[b.transform].kind == TRANSFORM_MINMAX) return is_far(a, b, MOVED_RANGES);
    struct fit_spread then, today;
    if (!fit_spread(p->now, feature_of(p->now, p->feature)->place + j, &today)) return false;
    bool narrower = fabs(b.center - a.center) <= MOVED_SCALES * a.spread && b.spread < a.spread;
    if (!narrower) return today.values >= FEW_EXTREMES;
    return fit_spread(p->old, feature_of(p->old, p->old_feature)->place + j, &then) && then.values < FEW_EXTREMES &&
           today.values >= FEW_EXTREMES;
}

/* Returns why the old model's scaling of the feature's column j is useless, such as "a constant", or NULL. A spread
 * of 0 shows that the column was constant. So does a spread as tiny as rounding errors, in checkpoints that do not
 * record the values' count and range. */
static const char *unfounded_column(const struct fit_pair *p, size_t j)
{
    const struct fit_column *old = column(p->old, p->old_feature, j);
    const struct fit_observed *then = observed(p->old, p->old_feature, j);
    const char *poor = poor_values(then, observed(p->now, p->feature, j));
    struct scale a, b;
    if (!fitted_scale(column(p->now, p->feature, j), &b)) return old->cfg->default_mean ? poor : NULL;
    if (poor) return poor;
    if (!fitted_scale(old, &a)) return "a constant"; /* the old model left it unscaled, as it was constant */
    bool constant =
        a.spread == 0 || (then->count == FIT_COUNT_UNKNOWN && fit_is_rounding_noise(a.center, a.center + a.spread));
    bool same = a.spread == b.spread && a.center == b.center;
    return constant && !same ? "a constant" : NULL;
}

/* Returns why a hot start must replace the old model's scaling (`standardize` or `minmax`) of column j of a numeric
 * feature, or NULL if it can keep it. If the feature is constant within each run, such as a daily discount, the new
 * scaling is also fitted here, to the range of all its constants so far. */
static const char *refit_column(const struct fit_pair *p, size_t j, bool keep)
{
    struct fit_column *now = column(p->now, p->feature, j);
    struct fit_observed *values = observed(p->now, p->feature, j);
    const struct fit_observed *then = observed(p->old, p->old_feature, j);
    struct scale unused;
    if (!keep || !fitted_scale(now, &unused) || !continues_span(then, values)) return unfounded_column(p, j);
    const char *why = widen_span(then, values);
    if (why) fit_column_to_span(now, values);
    return why;
}

/* Sets the range of column j, whose transforms are final. `own` has its values in the new rows. All columns of a
 * feature have a range, or none. */
static void carry_range(const struct fit_pair *p, size_t j, bool keep, bool is_refitted, struct fit_observed own)
{
    const size_t k = feature_of(p->now, p->feature)->place + j;
    own.low = fmin(own.low, p->now->ranges[k][0]);
    own.high = fmax(own.high, p->now->ranges[k][1]);
    if (!keep || (is_refitted && feature_of(p->now, p->feature)->width == 1)) {
        number_ranges_set(p->now, k, own.low, own.high);
        return;
    }
    number_ranges_inherit(p->now, k, p->old, feature_of(p->old, p->old_feature)->place + j);
    if (is_refitted || !p->now->keeps_ranges) number_ranges_widen(p->now, k, own.low, own.high);
}

static enum status carry_numbers(const struct fit_pair *p, bool keep, struct fit_carried *out, struct error *err)
{
    size_t width = feature_of(p->now, p->feature)->width;
    int *inputs = arena_take(p->now->arena, width, sizeof *inputs);
    if (!inputs) return no_memory(err);
    for (size_t j = 0; j < width; j++) {
        const char *unfounded = refit_column(p, j, keep);
        inputs[j] = unfounded ? FIT_NEW_INPUT : (int)j;
        if (unfounded) {
            out->unfounded = unfounded;
            out->inputs = inputs;
        }
        struct fit_column *now = column(p->now, p->feature, j);
        const struct fit_column *old = column(p->old, p->old_feature, j);
        const struct fit_observed *then = observed(p->old, p->old_feature, j);
        bool constant = then->count != FIT_COUNT_UNKNOWN && then->low == then->high;
        out->informative |= !unfounded && !constant;
        struct scale unused;
        bool has_statistics = now->cfg->default_mean || fitted_scale(now, &unused);
        const struct fit_observed own = *observed(p->now, p->feature, j);
        if (!unfounded && keep && has_statistics) {
            if (now->cfg->default_mean && old->cfg->default_mean) now->default_value = old->default_value;
            memcpy(now->stat, old->stat, sizeof now->stat);
            *observed(p->now, p->feature, j) = *then;
        }
        carry_range(p, j, keep, unfounded, own);
    }
    return ST_OK;
}

/* ---- buckets ---- */

static size_t n_boundaries(const struct fit_pair *p)
{
    return feature_of(p->now, p->feature)->cfg->bucketize - 1;
}

/* Whether the new values begin where the old model's end, as times do. They then belong to the last bucket. A change
 * of unit would multiply the values instead. */
static bool advances_like_time(const struct fit_pair *p)
{
    const struct fit_observed *then = observed(p->old, p->old_feature, 0);
    const size_t n = n_boundaries(p);
    return then->count > 0 && then->low > 0 && observed(p->now, p->feature, 0)->high < 1.5 * then->low &&
           p->now->borders[p->feature][n / 2] >= p->old->borders[p->old_feature][n - 1];
}

static bool buckets_have_moved(const struct fit_pair *p)
{
    if (advances_like_time(p)) return false;
    const float *old = p->old->borders[p->old_feature], *now = p->now->borders[p->feature];
    const struct fit_observed *values = observed(p->now, p->feature, 0);
    size_t n = n_boundaries(p), buckets = 1, old_buckets = 1;
    float below = (float)values->low;
    for (size_t i = 0; i < n; below = now[i++]) {
        buckets += now[i] > below;
        old_buckets += fit_bucket(old, n, now[i]) > fit_bucket(old, n, below);
    }
    return values->count >= FEW_VALUES && buckets >= MOVED_BUCKETS * old_buckets;
}

static size_t distinct_buckets(const float *boundaries, size_t n)
{
    size_t buckets = 2;
    for (size_t i = 1; i < n; i++) buckets += boundaries[i] > boundaries[i - 1];
    return buckets;
}

/* Whether a bucketized feature has drifted so far that it needs new boundaries. That is so if the median of its new
 * values lies outside the range of the old values, or if the old boundaries give far fewer distinct buckets than new
 * ones would. */
static bool buckets_are_outdated(const struct fit_pair *p)
{
    const float *old = p->old->borders[p->old_feature], *now = p->now->borders[p->feature];
    const struct fit_observed *then = observed(p->old, p->old_feature, 0);
    size_t n = n_boundaries(p);
    if (!buckets_have_moved(p)) return false;
    if (distinct_buckets(now, n) >= MOVED_BUCKETS * (distinct_buckets(old, n) - 1)) return true;
    double median = now[n / 2];
    return then->count != FIT_COUNT_UNKNOWN && (median < then->low || median > then->high);
}

static const char *unfounded_buckets(const struct fit_pair *p)
{
    const float *old = p->old->borders[p->old_feature], *now = p->now->borders[p->feature];
    const struct fit_observed *then = observed(p->old, p->old_feature, 0);
    const struct fit_observed *values = observed(p->now, p->feature, 0);
    size_t n = n_boundaries(p);
    const char *poor = poor_values(then, values);
    if (poor || values->low == values->high) return poor;
    if (then->count != FIT_COUNT_UNKNOWN) return then->low == then->high ? "a constant" : NULL;
    /* The checkpoint does not record the range of the old values, so a feature counts as having been constant if all
     * its old bucket boundaries are equal. Those boundaries are then replaced. They stay only if they still split
     * the new values in two, and the new boundaries are all equal too, so that replacing them gains nothing. */
    bool one = old[0] == old[n - 1];
    bool useless = old[0] <= (float)values->low || now[0] != now[n - 1];
    return one && useless ? "a constant" : NULL;
}

/* Whether the bucket boundaries fitted to the new data are close to the old model's. Each new boundary i must be at
 * least as near to old boundary i as to the old boundaries i - k and i + k. k is 1, plus 1 for every 20 boundaries. */
static bool are_similar_buckets(const struct fit_pair *p)
{
    const float *old = p->old->borders[p->old_feature], *now = p->now->borders[p->feature];
    size_t n = n_boundaries(p), reach = 1 + n / 20;
    for (size_t i = 0; i < n; i++)
        if ((i >= reach && now[i] - old[i - reach] < old[i] - now[i]) ||
            (i + reach < n && old[i + reach] - now[i] < now[i] - old[i]))
            return false;
    return true;
}

bool fit_has_similar_buckets(const struct fit_pair *p)
{
    return feature_of(p->now, p->feature)->cfg->bucketize && are_similar_buckets(p) && !buckets_have_moved(p);
}

/* The old boundaries are usable only if no value's bucket differs by more than a third of all buckets between the
 * old and the new ones. That is the Kolmogorov distance of the two distributions. */
bool fit_has_usable_buckets(const struct fit_pair *p)
{
    if (!feature_of(p->now, p->feature)->cfg->bucketize) return false;
    const float *old = p->old->borders[p->old_feature], *now = p->now->borders[p->feature];
    const size_t n = n_boundaries(p);
    for (size_t i = 0; i < 2 * n; i++) {
        const float x = i < n ? now[i] : old[i - n];
        if (3 * fabs((double)fit_bucket(old, n, x) - (double)fit_bucket(now, n, x)) > (double)(n + 1)) return false;
    }
    return !buckets_have_moved(p);
}

/* Returns why the old model's bucket boundaries must be replaced by new ones, or NULL. If the number is constant
 * within each run, as a day's discount is, it also sets the new boundaries: evenly spaced from the lowest to the
 * highest constant so far. */
static const char *refit_buckets(const struct fit_pair *p, bool keep)
{
    struct fit_observed *values = observed(p->now, p->feature, 0);
    const struct fit_observed *then = observed(p->old, p->old_feature, 0);
    if (!keep || !continues_span(then, values)) return unfounded_buckets(p);
    const char *why = widen_span(then, values);
    const double width = (values->high - values->low) / (double)(n_boundaries(p) + 1);
    for (size_t i = 0; why && i < n_boundaries(p); i++)
        p->now->borders[p->feature][i] = (float)(values->low + (double)(i + 1) * width);
    return why;
}

static void carry_buckets(const struct fit_pair *p, bool keep, struct fit_carried *out)
{
    out->unfounded = refit_buckets(p, keep);
    out->other_buckets = out->unfounded || (!keep && !fit_has_similar_buckets(p));
    if (out->unfounded || !keep) return;
    memcpy(p->now->borders[p->feature], p->old->borders[p->old_feature], n_boundaries(p) * sizeof(float));
    *observed(p->now, p->feature, 0) = *observed(p->old, p->old_feature, 0);
}

/* ---- levels ---- */

struct levels {
    const uint64_t *keys;
    size_t n;
};

/* Returns the levels of a one-hot feature. A feature that had no values stores a single dummy level, which is left
 * out here. */
static struct levels levels_of(const struct fit *f, size_t feature)
{
    size_t k = feature_of(f, feature)->place;
    bool none = f->n_levels[k] == 1 && f->levels[k][0] == feature_missing_key();
    return (struct levels){f->levels[k], none ? 0 : f->n_levels[k]};
}

/* Lists the old levels in their order, then the new ones that max_levels allows. */
static enum status append_levels(const struct fit_pair *p, const struct key_set *old, struct fit_carried *out,
                                 struct error *err)
{
    const struct schema_feature *f = feature_of(p->now, p->feature);
    struct levels now = levels_of(p->now, p->feature);
    uint64_t *keys = arena_take(p->now->arena, old->n + now.n, sizeof *keys);
    if (!keys) return no_memory(err);
    size_t n = old->n;
    memcpy(keys, old->keys, n * sizeof *keys);
    for (size_t i = 0; i < now.n; i++) {
        if (key_set_find(old, now.keys[i]) != SET_NONE) continue;
        if (n < f->cfg->max_levels)
            keys[n++] = now.keys[i];
        else /* max_levels is reached; rare values change daily, so only frequent ones are reported */
            out->full_levels += 2 * i < f->cfg->max_levels;
    }
    p->now->levels[f->place] = keys;
    p->now->n_levels[f->place] = n;
    return ST_OK;
}

static enum status map_levels(const struct fit_pair *p, const struct key_set *old, struct fit_carried *out,
                              struct error *err)
{
    struct levels now = levels_of(p->now, p->feature);
    int *inputs = arena_take(p->now->arena, now.n + 1, sizeof *inputs);
    if (!inputs) return no_memory(err);
    inputs[0] = FIT_NEW_INPUT;
    bool same = now.n == old->n;
    for (size_t i = 0; i < now.n; i++) {
        uint32_t at = key_set_find(old, now.keys[i]);
        inputs[i] = at == SET_NONE ? FIT_NEW_INPUT : (int)at;
        out->new_levels += at == SET_NONE;
        same &= at == i;
    }
    if (!same) out->inputs = inputs;
    out->informative = old->n > 0;
    return ST_OK;
}

static enum status carry_levels(const struct fit_pair *p, bool keep, struct fit_carried *out, struct error *err)
{
    struct levels levels = levels_of(p->old, p->old_feature);
    struct key_set old = {0};
    enum status st = ST_OK;
    for (size_t i = 0; i < levels.n && st == ST_OK; i++)
        if (key_set_add(&old, levels.keys[i]) == SET_NONE) st = no_memory(err);
    bool fit = old.n <= feature_of(p->now, p->feature)->cfg->max_levels;
    if (st == ST_OK && keep && old.n && fit) st = append_levels(p, &old, out, err);
    if (st == ST_OK) st = map_levels(p, &old, out, err);
    key_set_close(&old);
    return st;
}

/* ---- any feature ---- */

bool fit_has_moved(const struct fit_pair *p)
{
    const struct schema_feature *f = feature_of(p->now, p->feature);
    if (f->kind != FEATURE_DENSE) return f->cfg->bucketize && buckets_have_moved(p);
    size_t moved = 0;
    for (size_t j = 0; j < f->width; j++) moved += column_has_moved(p, j);
    return 2 * moved > f->width;
}

bool fit_keeps_range(const struct fit_pair *p)
{
    const struct schema_feature *f = feature_of(p->now, p->feature);
    if (f->kind != FEATURE_DENSE || f->width != 1 || !f->cfg->default_mean) return false;
    const struct fit_observed *a = observed(p->old, p->old_feature, 0);
    const struct fit_observed *b = observed(p->now, p->feature, 0);
    const struct scale old = {.center = a->low, .spread = a->high - a->low};
    const struct scale now = {.center = b->low, .spread = b->high - b->low};
    return a->count > 0 && a->low < b->high && b->low <= a->high && !is_far(old, now, MOVED_SCALES / 2.0);
}

bool fit_is_outdated(const struct fit_pair *p)
{
    const struct schema_feature *f = feature_of(p->now, p->feature);
    if (f->kind != FEATURE_DENSE) return f->cfg->bucketize && !unfounded_buckets(p) && buckets_are_outdated(p);
    size_t outdated = 0;
    for (size_t j = 0; j < f->width; j++) outdated += !unfounded_column(p, j) && column_is_outdated(p, j);
    return 2 * outdated > f->width;
}

enum status fit_carry(const struct fit_pair *p, bool keep, struct fit_carried *out, struct error *err)
{
    const struct schema_feature *f = feature_of(p->now, p->feature);
    *out = (struct fit_carried){0};
    if (f->kind == FEATURE_DENSE) return carry_numbers(p, keep, out, err);
    if (f->kind == FEATURE_ONE_HOT) return carry_levels(p, keep, out, err);
    if (f->cfg->bucketize) carry_buckets(p, keep, out);
    out->informative = !out->other_buckets;
    return ST_OK;
}

void fit_carry_task(struct fit *now, size_t task, const struct fit *old, size_t old_task)
{
    now->label_scales[task] = old->label_scales[old_task];
    /* A task with standardized labels has an upper limit on its loss weight, which is computed from the spread of
     * its labels. If the new labels are missing or all equal, they have no spread, so the task keeps the old model's
     * limit. */
    if (now->label_facts[task].distance <= 0 && now->schema->settings->tasks[task].standardize)
        now->weight_caps[task] = old->weight_caps[old_task];
}

void fit_convert_task(struct fit *now, size_t task, const struct fit *old, size_t old_task, double factor)
{
    const struct label_scale then = old->label_scales[old_task];
    now->label_scales[task] = (struct label_scale){factor * then.mean, factor * then.spread};
}

enum status fit_relist(struct fit *f, struct error *err)
{
    return fit_list_arrays(f, err);
}
