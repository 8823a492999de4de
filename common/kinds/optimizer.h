/* What mtps knows about an optimiser. Each optimiser is one entry, in a file of optimizers/ and on
 * a line of optimizers.def. Other code asks the entry, or calls it through common/math/optim.h.
 * The entries are constant, so any thread may read them.
 *
 * A step may stand for k base batches, and the gradient g is then their mean. An update must scale
 * g so that the state means the same for every k. */
#ifndef MTPS_KINDS_OPTIMIZER_H
#define MTPS_KINDS_OPTIMIZER_H

#include "common/config/sections/features.h"
#include "common/config/table/options.h"

enum { OPTIM_MAX_SLOTS = 2, OPTIMIZER_HELP_BYTES = 512 };

/* An optimiser's coefficients for one step. optim_make() sets kind, lr, eps, batches and shrink, and the optimiser's
 * own `prepare` function sets what else its update reads. */
struct optim {
    enum optimizer_kind kind;
    float lr; /* adam: lr / (1 - beta1^t) */
    float eps;
    float batches; /* k, the base batches in the step */
    float rise;    /* adam: the factor by which a larger batch has raised lr */
    float beta1, beta2, one_minus_beta1, one_minus_beta2;
    float root_scale;   /* adam: 1 / sqrt(1 - beta2^t) */
    float beta, l1, l2; /* ftrl: l1 and l2 times lr */
    float shrink;       /* lr * weight_decay */
};

/* The help text and the keys that an optimiser has in one use: for the embedding tables and the wide part, or for
 * the network. */
struct optimizer_use {
    char help[OPTIMIZER_HELP_BYTES]; /* an array, so that the option table can point to it */
    struct option_group keys;        /* fields of struct optimizer_cfg */
    bool allows_auto_batch;          /* the optimiser's quality has been measured with raised batches */
};

struct optimizer_slot {
    const char *name; /* the name of this state array in checkpoints; NULL if it is not used */
    bool has_squares; /* the state holds squares of gradients; otherwise it grows in proportion to the gradients */
};

struct optimizer_entry {
    struct optimizer_use tables, network;
    struct optimizer_slot slots[OPTIM_MAX_SLOTS]; /* the state: a float for each weight */
    /* The two update functions, which OPTIMIZER_KERNELS makes from one loop. `update` takes n weights with their two
     * arrays of state, and `update_rows` takes embedding rows, as optim_rows() does. */
    void (*update)(const struct optim *o, size_t n, const float *g, float *w, float *first, float *second);
    void (*update_rows)(const struct optim *o, size_t n, size_t dim, const float *g, float *const *rows);

    /* The fields from here on are optional. */
    /* Completes the coefficients of update t, from 1, whose scheduled rate is lr. */
    void (*prepare)(struct optim *o, const struct optimizer_cfg *cfg, double lr, uint64_t t);
    /* Adapts the coefficients to an id that occurs in only this fraction of the step's base batches. */
    void (*for_id)(struct optim *o, float share);
    /* If this is set, the optimiser's state is one float for a whole embedding row, and dense weights use the
     * optimiser that it points to. */
    const struct optimizer_entry *rowwise_of;
    bool has_accumulator; /* the state starts at initial_accumulator instead of 0 */
    bool has_means;       /* the state holds moving means instead of sums */
    bool counts_updates;  /* the state is valid only together with the number of updates */
    bool raises_rate;     /* lr rises with the batch, by optim.rise; train.rescale_beta2 applies */
    bool is_sgd;          /* a form of SGD: no state bounds the step, so a large batch may diverge */

    /* The remaining functions convert the optimiser's state in a hot start (common/math/optim_convert.h). */
    /* Returns a setting whose change from `then` to `now` gives the optimiser's stored state another meaning, or
     * NULL. */
    const char *(*other_meaning)(const struct optimizer_cfg *now, const struct optimizer_cfg *then);
    /* Multiplies factor[s], by which state array s is converted, by what makes up for the changed settings that
     * other_meaning() finds. */
    void (*convert)(const struct optim *now, const struct optim *then, double *factor);
    /* For an optimiser that computes weights anew from its state: returns the value of the first state array with
     * which the weight stays w. */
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

/* x^n by multiplications only, so the bits depend on no library. */
double optimizer_power(double x, uint64_t n);
/* x^k, and linear between whole k. */
double optimizer_compound(double x, double k);

#endif
