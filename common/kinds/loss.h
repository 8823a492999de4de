/* What mtps knows about a loss. Each loss is one entry, in a file of losses/ and on a line of
 * losses.def. Other code asks the entry, and never tests which loss it has.
 *
 * z is the output of the network, and y is the target: the label, unless the link or the duration
 * transforms it (common/math/target.h). The entries are constant, so any thread may read them. */
#ifndef MTPS_KINDS_LOSS_H
#define MTPS_KINDS_LOSS_H

#include "common/config/sections/model.h"

/* The valid labels, which also decide the metrics. The values are bits, for sets of them. */
enum loss_labels {
    LABELS_BINARY = 1,  /* labels from 0 to 1; the link must be LINK_SIGMOID */
    LABELS_NUMBERS = 2, /* labels of any sign; the link must be LINK_IDENTITY */
    LABELS_AMOUNTS = 4, /* labels of at least 0, such as times or money */
    LABELS_ITEMS = 8    /* the labels of retrieval: 1 or absent */
};

/* How an output becomes a prediction, in training, in scoring and in ONNX. */
enum loss_link {
    LINK_IDENTITY,
    LINK_SIGMOID,
    LINK_EXP,
    LINK_EXPM1 /* predicts e^z - 1, at least 0; the target is log(1 + label) */
};

struct loss_entry {
    const char *help;
    enum loss_labels labels;
    enum loss_link link;
    /* The loss of one example, which is never negative. *dz gets its derivative by z. This is loss_NAME() of
     * losses/NAME.h, which the card compiles too. */
    double (*value)(double parameter, double z, double y, double *dz);

    /* The members from here on are optional: a loss that does not need one leaves it zero. */
    const char *key;   /* the task's key that gives the loss's parameter */
    size_t key_offset; /* the offset of that parameter, a double, in struct task_cfg */
    bool has_duration; /* the target is the label's share of the task's `duration` */
    bool is_squared;   /* the loss is (z - y)^2 */
    bool is_entropy;   /* the loss is loss_bce(), which training computes in vectors */
    /* For LINK_IDENTITY: returns roughly the loss that a prediction error of this size causes. When a task is
     * standardised, its loss is divided by this value for a typical error. If NULL, the result is the error itself. */
    double (*of_error)(double parameter, double error);
    /* With LINK_IDENTITY: the limit of the loss's derivative by the output, in magnitude, if it has one. */
    double (*largest_slope)(double parameter);
    /* For LINK_EXP: returns how many times larger the loss's derivative is for labels with this mean than for labels
     * with a mean of 1. Training divides the loss by that factor, so that the labels' unit does not matter. */
    double (*unit)(double parameter, double mean);
};
#define LOSS_KEY(field) .key = #field, .key_offset = offsetof(struct task_cfg, field)

/* The entries and names of the losses, by enum loss_kind; both end with NULL. */
extern const struct loss_entry *const loss_entries[];
extern const char *const loss_names[];

static inline bool loss_is_binary(enum loss_kind kind)
{
    return loss_entries[kind]->labels == LABELS_BINARY;
}

static inline bool loss_has_amounts(enum loss_kind kind)
{
    return loss_entries[kind]->labels == LABELS_AMOUNTS;
}

static inline bool loss_is_retrieval(enum loss_kind kind)
{
    return loss_entries[kind]->labels == LABELS_ITEMS;
}

static inline bool loss_has_duration(enum loss_kind kind)
{
    return loss_entries[kind]->has_duration;
}

/* Whether the output has the unit of the label, and so can be standardised. */
static inline bool loss_outputs_label(enum loss_kind kind)
{
    return loss_entries[kind]->link == LINK_IDENTITY && !loss_is_retrieval(kind);
}

/* Whether one huge label can dominate the gradient or the initial output bias. */
static inline bool loss_grows_with_label(enum loss_kind kind)
{
    return loss_outputs_label(kind) || loss_entries[kind]->link == LINK_EXP;
}

static inline double loss_value(enum loss_kind kind, double parameter, double z, double y, double *dz)
{
    return loss_entries[kind]->value(parameter, z, y, dz);
}

/* These four functions give the optional parts of the struct loss_entry of a task's loss, or their defaults. */
double loss_parameter(const struct task_cfg *t); /* 0 by default */
double loss_of_error(const struct task_cfg *t, double error);
double loss_largest_slope(const struct task_cfg *t);     /* a bound on the derivative; infinite by default */
double loss_unit(const struct task_cfg *t, double mean); /* loss_entry.unit; 1 without one, or with a loss_expression */

#endif
