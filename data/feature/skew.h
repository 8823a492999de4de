/* Statistics of features and scores that both training and serving collect, so that skew between the two can be
 * detected (docs/reference/serving.md). Both count with these functions, so their numbers are comparable.
 *
 * A *subject* is a feature or a task. A *profile* has a weighted mean for each measure of each subject. Training
 * stores its profile in checkpoints and bundles, and no score depends on it. */
#ifndef MTPS_DATA_FEATURE_SKEW_H
#define MTPS_DATA_FEATURE_SKEW_H

#include <math.h>

#include "common/base/mem.h"
#include "data/feature/fit.h"

#define SKEW_PREFIX "skew/" /* begins the names of the stored arrays */

/* What is measured of each feature or task. The order is part of the stored form. */
enum skew_measure {
    /* The share of rows in which a feature is missing. That means that it has the value that it would have if the
     * row lacked all its columns: no value, an empty list, or what its expression gives for missing inputs. */
    SKEW_MISSING,
    SKEW_UNKNOWN,   /* the share of the present ids that have no embedding row or level */
    SKEW_ZERO,      /* the share of the present numbers that are 0 */
    SKEW_MAGNITUDE, /* log2 |x| of the numbers other than 0 */
    SKEW_SCORE,     /* the score of a task */
    SKEW_MEASURES
};

/* Sums of numbers x with weights w. Nothing was measured if w is 0. */
struct skew_sums {
    double w, wx, wxx;
};

static inline void skew_sums_add(struct skew_sums *s, double x, double w)
{
    s->w += w;
    s->wx += w * x;
    s->wxx += w * x * x;
}

/* Multiplies the weights in s by `keep`, and adds `more`. */
static inline void skew_sums_merge(struct skew_sums *s, double keep, struct skew_sums more)
{
    *s = (struct skew_sums){keep * s->w + more.w, keep * s->wx + more.wx, keep * s->wxx + more.wxx};
}

/* The weighted mean and deviation. Both are NaN if nothing was measured. */
static inline double skew_mean(struct skew_sums s)
{
    return s.w > 0 ? s.wx / s.w : (double)NAN;
}
double skew_deviation(struct skew_sums s);

enum { SKEW_ARRAYS = 2 };
enum { SKEW_FEWEST_PLACES = 8 }; /* training samples rows at this many or more places in the data */

struct skew_profile {
    const struct schema *schema;
    size_t n;           /* the number of the schema's features and tasks; the arrays have the features first */
    uint64_t *subjects; /* [n] hashes of the features' and tasks' names */
    struct skew_sums (*sums)[SKEW_MEASURES]; /* [n] */
    struct skew_blank *blanks;               /* [n_features] each feature's value on a row without columns */
    struct named_array arrays[SKEW_ARRAYS];  /* views of `subjects` and `sums` */
    struct arena arena;
};

/* Makes empty statistics of the schema's features and tasks, for comparing requests with training. The schema is
 * borrowed. Close the profile also after a failure. */
enum status skew_open(const struct schema *s, struct skew_profile *out, struct error *err) MUST_USE;
void skew_close(struct skew_profile *p);
void skew_clear(struct skew_profile *p);

static inline size_t skew_task(const struct skew_profile *p, size_t task)
{
    return p->schema->n_features + task;
}

/* Whether `key`, or the number `x`, is the value that the feature gets in a row that lacks all its columns. Such a
 * value counts as missing. */
bool skew_is_blank_key(const struct skew_profile *p, size_t feature, uint64_t key);
bool skew_is_blank_number(const struct skew_profile *p, size_t feature, float x);

/* Counts the n keys that a row has of an id or one-hot feature, and returns false if the feature
 * is missing. The caller counts which keys are unknown. */
bool skew_add_keys(struct skew_profile *p, size_t feature, const uint64_t *keys, size_t n, double weight);
/* Counts a number before its transforms; NaN is missing. A vector counts by its first number. */
void skew_add_number(struct skew_profile *p, size_t feature, float x, double weight);

/* Loads the stored sums of the features and tasks that the profile has too. *found is false if there are no such
 * arrays, or if they have another shape. */
enum status skew_read(struct skew_profile *p, const struct fit_source *from, bool *found, struct error *err) MUST_USE;
/* The mean of SKEW_MISSING that the stored arrays have for the feature of this name, or NaN. */
double skew_stored_missing(const struct fit_source *from, const char *feature);

#endif
