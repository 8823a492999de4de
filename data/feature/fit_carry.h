/* Carries the statistics of a feature from an older model into a hot start. */
#ifndef MTPS_DATA_FEATURE_FIT_CARRY_H
#define MTPS_DATA_FEATURE_FIT_CARRY_H

#include "data/feature/fit.h"

/* A feature that a hot start's old and new model both have, with the same kind, buckets, transforms and default. */
struct fit_pair {
    struct fit *now; /* the statistics of the new training rows */
    const struct fit *old;
    size_t feature, old_feature; /* the feature's index in the new and in the old schema */
};

/* Whether the new values have such a different center or spread that the old statistics
 * do not describe them. Ask before fit_carry(). */
bool fit_has_moved(const struct fit_pair *p);
/* For a numeric feature with `default: mean`, whether its values in the new data have about the same range as in the
 * old model's. fit_has_moved() is unreliable for such a feature if it is mostly missing, because the filled-in means
 * make its standard deviation tiny. Call it before fit_carry(). */
bool fit_keeps_range(const struct fit_pair *p);
/* Whether the values have moved so that the old statistics would ruin the feature, and the new
 * ones would not. Ask before fit_carry(). */
bool fit_is_outdated(const struct fit_pair *p);
/* Whether the feature is bucketized, and the old boundaries suit the new values about as well
 * as new ones. Ask before fit_carry(). */
bool fit_has_similar_buckets(const struct fit_pair *p);
/* Whether the feature is bucketized, and the old boundaries still divide the new values well enough to keep their
 * embeddings. Ask before fit_carry(). */
bool fit_has_usable_buckets(const struct fit_pair *p);

enum { FIT_NEW_INPUT = -1 };

struct fit_carried {
    /* For each input of a dense or one_hot feature, its index in the old model or
     * FIT_NEW_INPUT. NULL: the same inputs. Valid until fit_destroy(now). */
    const int *inputs;
    /* Why the old model's statistics were useless and are refitted, such as "no values"; or NULL. */
    const char *unfounded;
    bool informative;   /* some input keeps its old statistics, and varied in the old model's data */
    bool other_buckets; /* the boundaries have changed, so the old embedding rows do not fit */
    size_t new_levels;  /* new one-hot levels that get an input */
    size_t full_levels; /* frequent new values that get no input, because of max_levels */
};

/* Decides which statistics a feature has after a hot start. With `keep`, it gets those of the old model, unless they
 * are useless (out->unfounded), and new one-hot levels are appended to the old ones. Without `keep`, it has those of
 * the new data. Call fit_relist() after the last feature. */
enum status fit_carry(const struct fit_pair *p, bool keep, struct fit_carried *out, struct error *err) MUST_USE;
/* Makes a task in a hot start scale its labels as the old model did, so that its loaded output layer still fits. If
 * the new labels do not vary, it also keeps the old cap on its loss weight (label_rules.h). */
void fit_carry_task(struct fit *now, size_t task, const struct fit *old, size_t old_task);
/* Gives a task in a hot start the old model's scaling of its labels, converted to a new unit in which the labels are
 * `factor` times the old ones. */
void fit_convert_task(struct fit *now, size_t task, const struct fit *old, size_t old_task, double factor);
enum status fit_relist(struct fit *f, struct error *err) MUST_USE;

#endif
