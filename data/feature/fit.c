/* Statistics once they are known: transforms, and what they say. fit_compute.c makes
 * them, fit_arrays.c stores them. */
#include <float.h>
#include <math.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/kinds/loss.h"
#include "common/math/fmath.h"
#include "data/feature/fit_impl.h"
#include "data/feature/label_rules.h"

/* ---- transforms ---- */

/* Most inputs of log1p are small counts. Whichever thread first needs one stores its result. */
enum { KNOWN_COUNTS = 2048 };
static double log1p_of_count(size_t count)
{
    static _Atomic double known[KNOWN_COUNTS]; /* 0 until then */
    double y = atomic_load_explicit(&known[count], memory_order_relaxed);
    if (y != 0) return y;
    y = fmath_log1p((double)count);
    atomic_store_explicit(&known[count], y, memory_order_relaxed);
    return y;
}

static double log1p_above(double x)
{
    if (x >= 1 && x < KNOWN_COUNTS && x == (int)x) return log1p_of_count((size_t)(int)x);
    /* log1p ends at -1; what is at or below it (never in training: fit_compute
     * refuses it) counts as the last number above. */
    double lowest = -1 + 0x1p-53;
    return fmath_log1p(x > lowest ? x : lowest);
}

ALWAYS_INLINE double apply(const struct transform_cfg *t, const double stat[2], double x)
{
    switch (t->kind) {
    case TRANSFORM_LOG1P:
        return log1p_above(x);
    case TRANSFORM_STANDARDIZE:
        return (x - stat[0]) / (stat[1] > 0 ? stat[1] : 1);
    case TRANSFORM_MINMAX:
        return (x - stat[0]) / (stat[1] > stat[0] ? stat[1] - stat[0] : 1);
    case TRANSFORM_CLIP:
        return x < t->low ? t->low : x > t->high ? t->high : x;
    }
    return x;
}

double fit_transform_first(const struct fit_column *c, double raw, size_t n)
{
    double x = isnan(raw) ? c->default_value : raw;
    for (size_t i = 0; i < n; i++) x = apply(&c->cfg->transform[i], c->stat[i], x);
    return x;
}

double fit_transform_rest(const struct fit_column *c, double x, size_t n)
{
    for (size_t i = n; i < c->cfg->n_transforms; i++) x = apply(&c->cfg->transform[i], c->stat[i], x);
    return x;
}

/* With a constant kind and length, the compiler vectorises the loop. */
enum { STRIP = 16 };
ALWAYS_INLINE void apply_to_strip(struct transform_cfg t, enum transform_kind kind, const double stat[2], double *restrict x)
{
    t.kind = kind;
    for (size_t k = 0; k < STRIP; k++) x[k] = apply(&t, stat, x[k]);
}

VECTOR_CLONES
static void transform_strips(const struct fit_column *c, const float *raw, size_t n, char *to)
{
    const double fill = c->default_value;
    const float least = c->has_range ? c->least : -INFINITY, most = c->has_range ? c->most : INFINITY;
    for (; n >= STRIP; n -= STRIP, raw += STRIP, to += STRIP * sizeof *raw) {
        double x[STRIP];
        float y[STRIP];
        for (size_t k = 0; k < STRIP; k++) x[k] = raw[k];
        for (size_t k = 0; k < STRIP; k++) x[k] = isnan(x[k]) ? fill : x[k];
        for (size_t i = 0; i < c->cfg->n_transforms; i++) {
            const struct transform_cfg t = c->cfg->transform[i];
            if (t.kind == TRANSFORM_STANDARDIZE)
                apply_to_strip(t, TRANSFORM_STANDARDIZE, c->stat[i], x);
            else if (t.kind == TRANSFORM_CLIP)
                apply_to_strip(t, TRANSFORM_CLIP, c->stat[i], x);
            else
                apply_to_strip(t, t.kind, c->stat[i], x);
        }
        for (size_t k = 0; k < STRIP; k++) y[k] = (float)x[k];
        for (size_t k = 0; k < STRIP; k++) y[k] = y[k] < least ? least : y[k];
        for (size_t k = 0; k < STRIP; k++) y[k] = y[k] > most ? most : y[k];
        memcpy(to, y, sizeof y);
    }
}

void fit_transform_many(const struct fit_column *c, const float *raw, size_t n, void *out)
{
    transform_strips(c, raw, n, out);
    for (size_t k = n - n % STRIP; k < n; k++)
        memcpy((char *)out + k * sizeof *raw, &(float){fit_transform(c, raw[k])}, sizeof *raw);
}

/* ---- making ---- */

static enum status no_memory(struct error *err)
{
    return mem_error(err, "statistics", sizeof(struct fit));
}

enum status fit_create(const struct schema *s, struct fit **out, struct error *err)
{
    struct fit *f = mem_zeroed(1, sizeof *f);
    if (!f) return no_memory(err);
    f->schema = s;
    if (arena_create(&f->arena, err) != ST_OK) {
        mem_free(f);
        return ST_NOMEM;
    }
    size_t tasks = s->settings->n_tasks + 1;
    f->columns = arena_take(f->arena, s->n_dense + 1, sizeof *f->columns);
    f->ranges = arena_take(f->arena, s->n_dense + 1, sizeof *f->ranges);
    f->observed = arena_take(f->arena, s->plan->n_number + s->plan->n_multi + 1, sizeof *f->observed);
    f->borders = arena_take(f->arena, s->n_features + 1, sizeof *f->borders);
    f->levels = arena_take(f->arena, s->n_one_hot + 1, sizeof *f->levels);
    f->n_levels = arena_take(f->arena, s->n_one_hot + 1, sizeof *f->n_levels);
    f->presence = arena_take(f->arena, tasks, sizeof *f->presence);
    f->base = arena_take(f->arena, tasks, sizeof *f->base);
    f->label_scales = arena_take(f->arena, tasks, sizeof *f->label_scales);
    f->weight_caps = arena_take(f->arena, tasks, sizeof *f->weight_caps);
    f->stored_weights = arena_take(f->arena, tasks, sizeof *f->stored_weights);
    f->boosts = arena_take(f->arena, tasks, sizeof *f->boosts);
    f->label_facts = arena_take(f->arena, tasks, sizeof *f->label_facts);
    f->labels = arena_take(f->arena, tasks, sizeof *f->labels);
    f->limits = arena_take(f->arena, tasks, sizeof *f->limits);
    f->funnel = arena_take(f->arena, tasks, sizeof *f->funnel);
    f->funnel_fills = arena_take(f->arena, tasks, sizeof *f->funnel_fills);
    f->distinct_share = arena_take(f->arena, s->n_ids + 1, sizeof *f->distinct_share);
    f->mean_per_row = arena_take(f->arena, s->n_ids + 1, sizeof *f->mean_per_row);
    if (!f->columns || !f->observed || !f->borders || !f->levels || !f->n_levels ||
        !f->presence || !f->base || !f->labels || !f->funnel || !f->distinct_share ||
        !f->mean_per_row || !f->limits || !f->weight_caps || !f->label_scales ||
        !f->stored_weights || !f->boosts || !f->label_facts || !f->funnel_fills || !f->ranges) {
        fit_destroy(f);
        return no_memory(err);
    }
    for (size_t k = 0; k < tasks; k++) {
        f->limits[k].label = f->limits[k].weight = INFINITY;
        f->weight_caps[k] = FIT_NO_CAP;
        f->stored_weights[k] = NAN;
        f->boosts[k] = 1;
    }
    for (size_t i = 0; i < s->n_features; i++) {
        const struct schema_feature *g = &s->features[i];
        for (size_t j = 0; g->kind == FEATURE_DENSE && j < g->width; j++) {
            struct fit_column *c = &f->columns[g->place + j];
            c->cfg = g->cfg;
            c->default_value = g->cfg->default_mean ? 0 : g->cfg->default_value;
        }
    }
    *out = f;
    return ST_OK;
}

enum status fit_assume(const struct schema *s, size_t levels, struct fit **out,
                       struct error *err)
{
    TRY(fit_create(s, out, err));
    for (size_t i = 0; i < s->n_one_hot; i++) (*out)->n_levels[i] = levels;
    for (size_t k = 0; k < s->settings->n_tasks; k++) (*out)->base[k] = 0.5;
    return ST_OK;
}

void fit_destroy(struct fit *f)
{
    if (!f) return;
    arena_destroy(f->arena);
    mem_free(f);
}

bool fit_input_range(const struct fit *f, size_t k, double *low, double *high)
{
    const struct fit_column *c = &f->columns[k];
    const struct fit_observed *o = &f->observed[k];
    *low = fit_transform_first(c, o->low, c->cfg->n_transforms);
    *high = fit_transform_first(c, o->high, c->cfg->n_transforms);
    return o->count != FIT_COUNT_UNKNOWN;
}

bool fit_reaches_limit(const struct fit *f, size_t k, double low, double high)
{
    const struct fit_column *c = &f->columns[k];
    if (!c->has_range) return false;
    /* A limit has no effect on a side where the column's own transforms, such as `clip`, allow no more. */
    const float lowest = (float)fit_transform_first(c, -FLT_MAX, c->cfg->n_transforms);
    const float highest = (float)fit_transform_first(c, FLT_MAX, c->cfg->n_transforms);
    return (low <= (double)c->least && lowest != c->least) || (high >= (double)c->most && highest != c->most);
}

bool fit_spread(const struct fit *f, size_t k, struct fit_spread *out)
{
    const struct fit_column *c = &f->columns[k];
    const struct fit_observed *o = &f->observed[k];
    size_t t = 0;
    while (t < c->cfg->n_transforms && c->cfg->transform[t].kind != TRANSFORM_STANDARDIZE) t++;
    if (t == c->cfg->n_transforms || o->count <= 0) return false;
    double mean = c->stat[t][0], deviation = c->stat[t][1];
    double below = mean - fit_transform_first(c, o->low, t);
    double above = fit_transform_first(c, o->high, t) - mean;
    double distance = fmax(below, above);
    if (!(deviation > 0 && distance > 0)) return false;
    *out = (struct fit_spread){.count = o->count,
                               .extreme = below > above ? o->low : o->high,
                               .distance = distance,
                               .values = o->count * (deviation / distance) * (deviation / distance)};
    return true;
}

double fit_presence(const struct fit *f, size_t task)
{
    return f->presence[task];
}

const struct fit_limits *fit_limits(const struct fit *f, size_t task)
{
    return &f->limits[task];
}

bool fit_is_placeholder(float label, float limit)
{
    /* Such a distance from the other labels is a fault, such as a timestamp in place of a duration. */
    enum { ABSURD = 8192 };
    /* The ends of integer types, and rows of nines. Shorter rows are prices, unless they are negative. */
    static const float usual[] = {32767, 65535,  0x1p31f, 0x1p32f,     0x1p63f,     0x1p64f,
                                  99999, 999999, 9999999, 99999999.0f, 999999999.0f};
    for (size_t i = 0; i < sizeof usual / sizeof *usual; i++)
        if (fabsf(label) == usual[i]) return true;
    return label == -999 || label == -9999 || label == -32768 || fabsf(label) >= ABSURD * limit;
}

struct label_scale fit_label_scale(const struct fit *f, size_t task)
{
    return f->label_scales[task];
}

void fit_set_label_scale(struct fit *f, size_t task, struct label_scale scale)
{
    f->label_scales[task] = scale;
}

/* A formula is taken to grow like the error, as that of a quantile does. */
double fit_loss_of_error(const struct task_cfg *t, double error)
{
    if (t->loss_expression.text) return error;
    return loss_of_error(t, error);
}

double fit_loss_unit(const struct fit *f, size_t task)
{
    const struct label_scale scale = f->label_scales[task];
    const struct task_cfg *t = &f->schema->settings->tasks[task];
    if (label_scale_is_set(scale)) return fit_loss_of_error(t, scale.spread);
    return t->standardize ? loss_unit(t, f->base[task]) : 1;
}

double fit_base(const struct fit *f, size_t task)
{
    return f->base[task];
}

enum fit_labels fit_labels(const struct fit *f, size_t task)
{
    return f->labels[task];
}

const struct funnel_rows *fit_funnel(const struct fit *f, size_t task)
{
    return &f->funnel[task];
}

size_t fit_levels(const struct fit *f, size_t one_hot)
{
    return f->n_levels[one_hot];
}

double fit_distinct_share(const struct fit *f, size_t id)
{
    return f->distinct_share[id];
}

double fit_mean_per_row(const struct fit *f, size_t id)
{
    return f->mean_per_row[id];
}

void fit_set_histories(struct fit *f, const struct histories *h)
{
    f->histories = h;
}
