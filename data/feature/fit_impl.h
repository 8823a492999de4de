/* Statistics of the training rows, inside data/. */
#ifndef MTPS_DATA_FIT_IMPL_H
#define MTPS_DATA_FIT_IMPL_H

#include "data/feature/fit.h"
#include "data/feature/schema_plan.h"

/* A dense column: what stands for missing, and per transform mean and deviation
 * or lowest and highest. */
struct fit_column {
    const struct feature_cfg *cfg;
    double default_value;
    double stat[MAX_TRANSFORMS][2];
    bool has_range;    /* number_ranges.h */
    float least, most; /* with a range, the limits of the transformed value */
};

/* The values that a number had in the training rows, before its transforms. count is that
 * of the values that were not missing. low and high are 0 without any, until
 * fit_settle_constants() adds the default of a dense column. */
struct fit_observed {
    double count, low, high;
};
enum { FIT_COUNT_UNKNOWN = -1 }; /* in bundles and in older checkpoints */

#define FIT_NO_CAP 1.0 /* as checkpoints store it */

struct fit {
    const struct schema *schema;
    struct fit_column *columns; /* [n_dense] */
    double (*ranges)[2];        /* [n_dense] the lowest and highest raw value of a column with has_range */
    bool keeps_ranges;          /* a hot start does not widen the ranges that it inherits */
    struct fit_observed *observed; /* [n_number]: dense columns, then bucketized ones */
    float **borders;            /* [n_features] of bucketized ones: [bucketize - 1] */
    uint64_t **levels;          /* [n_one_hot] keys, most frequent first */
    size_t *n_levels;
    double *presence, *base;               /* [n_tasks] */
    double *weight_caps;                   /* [n_tasks] label_rules.h, or FIT_NO_CAP */
    double *stored_weights;                /* [n_tasks] of loaded statistics; else NaN */
    double *boosts;                        /* [n_tasks] task_boost.h */
    struct label_facts *label_facts;       /* [n_tasks] label_rules.h; 0 if loaded */
    struct label_scale *label_scales;      /* [n_tasks] */
    enum fit_labels *labels;               /* [n_tasks] */
    struct fit_limits *limits;             /* [n_tasks] */
    struct funnel_rows *funnel;            /* [n_tasks] counted by fit_compute alone */
    const struct overview *overview;       /* likewise; NULL if loaded */
    bool *funnel_fills;                    /* [n_tasks] funnel_fill() */
    double *distinct_share, *mean_per_row; /* [n_ids] */
    const struct histories *histories;     /* borrowed: fit_set_histories() */
    struct named_array *arrays;
    size_t n_arrays;
    struct arena *arena;
};

/* An empty fit of the schema: no statistics yet. */
enum status fit_create(const struct schema *s, struct fit **out,
                       struct error *err) MUST_USE;
/* Lists everything in it as named arrays. */
enum status fit_list_arrays(struct fit *f, struct error *err) MUST_USE;

/* Value after the first n transforms; NaN = missing. */
double fit_transform_first(const struct fit_column *c, double raw, size_t n);
/* The result of the other transforms on such a value. */
double fit_transform_rest(const struct fit_column *c, double x, size_t n);
static inline float fit_limit(const struct fit_column *c, float x)
{
    return !c->has_range ? x : x < c->least ? c->least : x > c->most ? c->most : x;
}
/* The model's input for a raw value. */
static inline float fit_transform(const struct fit_column *c, float raw)
{
    return fit_limit(c, (float)fit_transform_first(c, raw, c->cfg->n_transforms));
}
/* Writes the bits of fit_transform() for n numbers. */
void fit_transform_many(const struct fit_column *c, const float *raw, size_t n, void *out);

/* Bucket of a number: how many borders are at or below it. */
static inline size_t fit_bucket(const float *borders, size_t n, float v)
{
    size_t low = 0;
    while (n) {
        size_t half = n / 2;
        if (borders[low + half] <= v) {
            low += half + 1;
            n -= half + 1;
        } else {
            n = half;
        }
    }
    return low;
}

/* About the loss of a task with mse or huber whose errors have this size. */
double fit_loss_of_error(const struct task_cfg *t, double error);

/* The feature that an array of fit_arrays() stands for. Each feature has one such array, and for any
 * other array the text's s is NULL. */
struct text fit_feature_of_array(const char *array);

#endif
