#include "common/kinds/optimizers/adam.h"

#include <math.h>

#include "common/kinds/optimizer_parts.h"

#define BETAS                                                                                                          \
    {"beta1",                                                                                                          \
     OPTION_REAL,                                                                                                      \
     .def = "0.9",                                                                                                     \
     .min = 0,                                                                                                         \
     .max = 0.999999,                                                                                                  \
     AT(optimizer_cfg, beta1),                                                                                         \
     .help = "Decay rate of the first moment."},                                                                       \
    {                                                                                                                  \
        "beta2", OPTION_REAL, .def = "0.999", .min = 0, .max = 0.999999, AT(optimizer_cfg, beta2),                     \
                              .help = "Decay rate of the second moment."                                               \
    }

static const struct option table_keys[] = {LR("0.001"), BETAS, EPS("1e-8")};
static const struct option network_keys[] = {LR("0.001"), BETAS, EPS("1e-8"), WEIGHT_DECAY};

OPTIMIZER_KERNELS(optimizer_adam)

/* Returns the factor on the learning rate at update t, for a batch that is k times the base batch. A larger batch
 * has less noisy gradients, which allows up to sqrt(k). But too high a rate diverges whatever the noise, most of all
 * in a new network, so the factor is capped and rises gradually over the first updates (docs/internals/reasons.md). */
static double adam_rise(double lr, double k, uint64_t t)
{
    enum { RISING_UPDATES = 50 };
    static const double HIGHEST_RATE = 0.01;
    if (k <= 1) return sqrt(k);
    const double most = lr * sqrt(k) > HIGHEST_RATE ? fmax(1, HIGHEST_RATE / lr) : sqrt(k);
    return t < RISING_UPDATES ? 1 + (most - 1) * (double)t / RISING_UPDATES : most;
}

/* Sets the coefficients so that Adam's mean of squared gradients decays by beta2 for each of a step's k base
 * batches, that is, by beta2^k in each step. With beta2 for each step, a run of only a thousand large steps would
 * never forget its large first gradients, and would learn too slowly.
 *
 * The stored v is still that mean times 1 - beta2^t, as in plain Adam. So it stays valid if a resume or a hot start
 * changes k. */
static void rescale_beta2(struct optim *o, double beta2, double k, uint64_t t)
{
    static const double LOWEST = 0.95; /* the lowest rescaled beta2: a mean of fewer squares is too noisy */
    const double decay = fmax(optimizer_compound(beta2, k), fmin(beta2, LOWEST));
    const double newest = (1 - decay) / (1 - scalar_power(decay, t));
    const double now = 1 - scalar_power(beta2, t), before = 1 - scalar_power(beta2, t - 1);
    o->beta2 = (float)((1 - newest) * now / before);
    o->one_minus_beta2 = (float)(newest * now * k);
}

static void prepare(struct optim *o, const struct optimizer_cfg *cfg, double lr, uint64_t t)
{
    const double k = optimizer_batches(cfg);
    const double rise = adam_rise(cfg->lr, k, t);
    o->rise = (float)rise;
    o->lr = (float)(lr * rise / (1.0 - scalar_power(cfg->beta1, t)));
    o->root_scale = (float)(1.0 / sqrt(1.0 - scalar_power(cfg->beta2, t)));
    o->beta1 = (float)cfg->beta1;
    o->beta2 = (float)cfg->beta2;
    o->one_minus_beta1 = (float)((1.0 - cfg->beta1) * sqrt(k));
    o->one_minus_beta2 = (float)((1.0 - cfg->beta2) * k);
    if (cfg->rescales_beta2 && k > 1 && t > 1) rescale_beta2(o, cfg->beta2, k, t);
}

static const char *other_meaning(const struct optimizer_cfg *now, const struct optimizer_cfg *then)
{
    if (now->beta1 != then->beta1) return "beta1";
    return now->beta2 != then->beta2 ? "beta2" : NULL;
}

/* Rescales Adam's stored moments when its betas change, so that their bias-corrected values stay the same. */
static void convert(const struct optim *now, const struct optim *then, double *factor)
{
    const double root = (double)then->root_scale / (double)now->root_scale;
    factor[0] *= (double)then->lr / (double)now->lr;
    factor[1] = factor[1] * root * root;
}

const struct optimizer_entry optimizer_entry_adam = {
    .tables = {.help = "Lazy Adam: an embedding row is updated only in steps whose batch "
                       "contains its id.",
               .keys = {ROWS(table_keys)}},
    .network = {.help = "Adam with bias correction. With weight_decay it is AdamW.",
                .keys = {ROWS(network_keys)},
                .allows_auto_batch = true},
    .update = update,
    .update_rows = update_rows,
    .slots = {{.name = "m"}, {"v", .has_squares = true}},
    .prepare = prepare,
    .adapts_to_id = true,
    .has_means = true,
    .counts_updates = true,
    .raises_rate = true,
    .other_meaning = other_meaning,
    .convert = convert,
};
