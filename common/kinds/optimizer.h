/* Describes the optimisers. Each is one entry, which a file in optimizers/ defines and a line of optimizers.def
 * lists. Other code asks the entry, or calls it through common/math/optim.h. The entries are constant, so any thread
 * may read them.
 *
 * With a raised batch, one step has the rows of k base batches, and its gradient g is the mean over them. An update
 * must scale g so that the optimiser's state means the same for every k. */
#ifndef MTPS_KINDS_OPTIMIZER_H
#define MTPS_KINDS_OPTIMIZER_H

#include "common/config/sections/features.h"
#include "common/config/table/options.h"
#include "common/kinds/optimizer_step.h"

enum { OPTIMIZER_HELP_BYTES = 512 };

/* The help text and the keys that an optimiser has in one use: for the embedding tables and the wide part, or for
 * the network. */
struct optimizer_use {
    char help[OPTIMIZER_HELP_BYTES]; /* the help text; an array, so that the option table has a constant address */
    struct option_group keys;        /* the optimiser's keys, which set fields of struct optimizer_cfg */
    bool allows_auto_batch;          /* the optimiser's quality has been measured with raised batches */
};

struct optimizer_slot {
    const char *name; /* the name of this state array in checkpoints; NULL if it is not used */
    bool has_squares; /* the state holds squares of gradients; otherwise it grows in proportion to the gradients */
};

struct optimizer_entry {
    struct optimizer_use tables, network;
    /* The optimiser's state arrays, such as Adam's two moments; each has a float per weight. */
    struct optimizer_slot slots[OPTIM_MAX_SLOTS];
    /* The two update functions, which OPTIMIZER_KERNELS makes from one loop. `update` takes n weights with their two
     * arrays of state, and `update_rows` takes embedding rows, as optim_rows() does. */
    void (*update)(const struct optim *o, size_t n, const float *g, float *w, float *first, float *second);
    void (*update_rows)(const struct optim *o, size_t n, size_t dim, const float *g, float *const *rows);

    /* The members from here on are optional, and may be zero. */
    /* Sets this optimiser's own coefficients in *o for update number t, counted from 1. `lr` is the learning rate
     * that the schedule gives for that update. */
    void (*prepare)(struct optim *o, const struct optimizer_cfg *cfg, double lr, uint64_t t);
    /* Set for a row-wise optimiser, whose state is one float for a whole embedding row. Dense weights have no rows,
     * so they use the elementwise optimiser that this points to. */
    const struct optimizer_entry *rowwise_of;
    bool adapts_to_id;    /* with a raised batch, optim_adapt_to_id() applies to each embedding row */
    bool has_accumulator; /* the state starts at initial_accumulator instead of 0 */
    bool has_means;       /* the state holds moving means instead of sums */
    bool counts_updates;  /* the state needs the number of updates, as Adam's bias correction does */
    /* The learning rate is raised for a batch above the base batch (optim.rise), and train.rescale_beta2 applies. */
    bool raises_rate;
    bool is_sgd; /* a form of SGD: no state bounds the step, so a large batch may diverge */

    /* The functions from here on serve a hot start with changed optimiser settings, which converts the checkpoint's
     * optimiser state to the new settings (common/math/optim_convert.h). */
    /* Returns a setting whose change from `then` to `now` gives the optimiser's stored state another meaning, or
     * NULL. */
    const char *(*other_meaning)(const struct optimizer_cfg *now, const struct optimizer_cfg *then);
    /* Corrects the factors that convert a stored optimiser state from the settings `then` to `now`. The caller
     * scales state array s by factor[s]. This function multiplies factor[s] by whatever the change that
     * other_meaning() reports requires. */
    void (*convert)(const struct optim *now, const struct optim *then, double *factor);
    /* For an optimiser such as FTRL, which computes each weight from its state instead of updating it: returns the
     * value that the first state array needs so that the computed weight is w. */
    float (*anchor)(const struct optim *o, float w, float first, float second);
};

/* The entries and names of the optimisers, by enum optimizer_kind; both end with NULL. */
extern const struct optimizer_entry *const optimizer_entries[];
extern const char *const optimizer_names[];

static inline const struct optimizer_entry *optimizer_entry(const struct optimizer_cfg *cfg)
{
    return optimizer_entries[cfg->kind];
}

/* Returns k, the number of base batches in a step. */
static inline double optimizer_batches(const struct optimizer_cfg *cfg)
{
    return cfg->batches > 0 ? cfg->batches : 1;
}

/* Returns x^k for a whole k, and interpolates linearly between those powers for any other k. */
double optimizer_compound(double x, double k);

#endif
