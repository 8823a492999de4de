/* Statistics of the training rows. They are part of the model and are stored in
 * checkpoints and bundles. fit_compute() in data/prepared/dataset.h computes them. */
#ifndef MTPS_FEATURE_FIT_H
#define MTPS_FEATURE_FIT_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/dtype.h"
#include "common/base/status.h"
#include "common/math/label_scale.h"
#include "data/feature/funnel.h"
#include "data/feature/schema.h"

struct fit; /* what is fitted to the data: transforms, bucket boundaries, levels, base and presence rates */
void fit_destroy(struct fit *f);
/* Makes placeholder statistics without reading rows, so that a model's structure can be checked. Each one_hot
 * feature has this many levels, without keys. */
enum status fit_assume(const struct schema *s, size_t levels, struct fit **out, struct error *err) MUST_USE;
/* Returns the share of the training rows that have a label for the task (its presence rate). Each labelled row
 * counts with its weight (funnel.h). */
double fit_presence(const struct fit *f, size_t task);
/* The weighted mean target (common/math/target.h): a rate, or the mean label. */
double fit_base(const struct fit *f, size_t task);
/* Get and set the mean and spread that turn a regression task's output into the unit of its label. Call fit_relist()
 * after setting them. */
struct label_scale fit_label_scale(const struct fit *f, size_t task);
void fit_set_label_scale(struct fit *f, size_t task, struct label_scale scale);
/* Returns the scale of the task's loss: roughly the loss of a prediction that is off by one standard deviation of
 * the labels. For a task without a label scale, it is loss_unit() or 1. */
double fit_loss_unit(const struct fit *f, size_t task);
/* A regression with standardised labels is weighted so that an error of one standard deviation has this loss. Its
 * gradients are then about as large as those of a binary task with equally frequent classes. */
#define FIT_EVEN_LOSS 0.25
/* The weight of the task's loss in training: its `weight`, adjusted so that the unit of its label
 * lets it neither drown the other tasks nor starve. */
double fit_task_weight(const struct fit *f, size_t task);
/* Whether the training rows had usable labels for the task, none, or only one class. */
enum fit_labels { FIT_LABELS_GIVEN, FIT_LABELS_ABSENT, FIT_LABELS_EQUAL };
/* Returns whether the task's training rows had usable labels, none, or only one class. In the last two cases its
 * mean label (base rate) comes from an earlier training. With no labels, so does its share of labelled rows
 * (presence rate). */
enum fit_labels fit_labels(const struct fit *f, size_t task);
/* A task's limits for outliers. Training and the metrics treat a label as missing if its row weight reaches
 * `weight`, or if it is a placeholder that reaches `label` (data/prepared/fit/extremes.h). Without a limit they are
 * INFINITY. */
struct fit_limits {
    float label, weight;
    bool were_reached; /* some training row is such an outlier; always false after loading a model */
};
const struct fit_limits *fit_limits(const struct fit *f, size_t task);
/* Whether a label that reaches the outlier limit stands for "unknown", rather than for a rare large value. */
bool fit_is_placeholder(float label, float limit);
static inline bool fit_is_extreme(const struct fit_limits *l, float label, float weight)
{
    bool is_far = label >= l->label || -label >= l->label;
    return (is_far && fit_is_placeholder(label, l->label)) || weight >= l->weight;
}
/* Returns the row counts of a task that requires an earlier one in a funnel. All are 0 if the statistics were
 * loaded. */
const struct funnel_rows *fit_funnel(const struct fit *f, size_t task);
size_t fit_levels(const struct fit *f, size_t one_hot);
double fit_distinct_share(const struct fit *f,
                          size_t id); /* an id feature's distinct keys per example in a lane's batch */
double fit_mean_per_row(const struct fit *f, size_t id); /* an id feature's mean number of ids per row: N / B */
/* The users' lists of items, for list counters without times (data/prepared/retrieval/histories.h). Batches take
 * their ids from them. The statistics only borrow them, and fit_arrays() leaves them out. */
struct histories;
void fit_set_histories(struct fit *f, const struct histories *h);
/* Converts to named arrays for a checkpoint (valid until fit_destroy), and back. find
 * returns the array with a name, or NULL. */
const struct named_array *fit_arrays(const struct fit *f, size_t *n);
struct fit_source {
    const struct named_array *(*find)(void *arg, const char *name);
    void *arg;
};
enum status fit_from_arrays(const struct schema *schema, const struct fit_source *from, struct fit **out,
                            struct error *err) MUST_USE;

/* The lowest and highest input that dense column k gave the model in the rows that its
 * statistics come from. False when they were not recorded. */
bool fit_input_range(const struct fit *f, size_t k, double *low, double *high);

/* Whether inputs of dense column k from `low` to `high` reach one of its limits (number_ranges.h). */
bool fit_reaches_limit(const struct fit *f, size_t k, double low, double high);

/* The values that the first `standardize` of a dense column was fitted on. */
struct fit_spread {
    double count;    /* the number of values that were not missing */
    double extreme;  /* the raw value that is farthest from the mean */
    double distance; /* that value's distance from the mean, after any transforms before `standardize` */
    /* How many values as far from the mean as the most extreme one would make up the column's whole variance. A
     * small number means that outliers dominate the variance. */
    double values;
};
/* Gives the spread of dense column k. Returns false if it is not standardized, is constant, or its values were not
 * recorded. */
bool fit_spread(const struct fit *f, size_t k, struct fit_spread *out);

#endif
