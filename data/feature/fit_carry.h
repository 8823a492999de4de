/* Carries the statistics of a feature from an older model into a hot start. */
#ifndef MTPS_DATA_FEATURE_FIT_CARRY_H
#define MTPS_DATA_FEATURE_FIT_CARRY_H

#include "data/feature/fit.h"

/* A feature in both models, with the same kind, buckets, transforms and default. */
struct fit_pair {
    struct fit *now; /* the statistics of the new training rows */
    const struct fit *old;
    size_t feature, old_feature; /* the feature's index in the new and in the old schema */
};

/* Whether the new values have such a different center or spread that the old statistics
 * do not describe them. Ask before fit_carry(). */
bool fit_has_moved(const struct fit_pair *p);
/* Whether a number with `default: mean` has about its old range. If it is mostly missing, its deviation is so
 * small that it seems to have moved. Ask before fit_carry(). */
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
    /* Why old statistics were useless and are refitted, such as "no values"; or NULL. */
    const char *unfounded;
    bool informative;   /* an input that is carried took several values in the old model */
    bool other_buckets; /* the old embedding rows belong to other ranges of values */
    size_t new_levels;  /* new one-hot levels that get an input */
    size_t full_levels; /* frequent new values that get no input, because of max_levels */
};

/* Settles which statistics a feature has after a hot start. With keep, the old ones replace the new ones unless they
 * are unfounded, and new levels follow the old ones. Without it, the new statistics stay. Call fit_relist() after
 * the last feature. */
enum status fit_carry(const struct fit_pair *p, bool keep, struct fit_carried *out, struct error *err) MUST_USE;
/* Gives a task the scale of its old output, and its old cap too if the new labels do not vary. */
void fit_carry_task(struct fit *now, size_t task, const struct fit *old, size_t old_task);
/* Gives a task the scale of its old output, for labels that are `factor` times the old ones. */
void fit_convert_task(struct fit *now, size_t task, const struct fit *old, size_t old_task, double factor);
enum status fit_relist(struct fit *f, struct error *err) MUST_USE;

#endif
