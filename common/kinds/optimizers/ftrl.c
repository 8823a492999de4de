#include "common/kinds/optimizers/ftrl.h"

#include <math.h>

#include "common/kinds/optimizer_parts.h"

#define PENALTY(key, field, what)                                                                                      \
    {                                                                                                                  \
        key, OPTION_REAL, .def = "0", .min = 0, .max = 1e6, AT(optimizer_cfg, field), .help = what                     \
    }
#define FTRL(rate)                                                                                                     \
    LR(rate),                                                                                                          \
        {"beta",                                                                                                       \
         OPTION_REAL,                                                                                                  \
         .def = "1e-4",                                                                                                \
         .min = 0,                                                                                                     \
         .max = 1e6,                                                                                                   \
         AT(optimizer_cfg, beta),                                                                                      \
         .flags = OPTION_ABOVE_MIN,                                                                                    \
         .help = "Added to the denominator, the root of the summed squared gradients."},                               \
        PENALTY("l1", l1, "L1 regularisation: it sets weights with small gradients to exactly 0."),                    \
        PENALTY("l2", l2, "L2 regularisation: it shrinks weights towards 0.")

static const struct option table_keys[] = {FTRL("0.1")};
static const struct option network_keys[] = {FTRL("0.01")};

OPTIMIZER_KERNELS(optimizer_ftrl)

static void prepare(struct optim *o, const struct optimizer_cfg *cfg, double lr, UNUSED uint64_t t)
{
    o->beta = (float)cfg->beta;
    o->l1 = (float)(lr * cfg->l1);
    o->l2 = (float)(lr * cfg->l2);
}

static const char *other_meaning(const struct optimizer_cfg *now, const struct optimizer_cfg *then)
{
    if (now->beta != then->beta) return "beta";
    if (now->l1 != then->l1) return "l1";
    if (now->l2 != then->l2) return "l2";
    return now->lr != then->lr && now->l1 + now->l2 > 0 ? "lr" : NULL;
}

static float anchor(const struct optim *o, float w, float z, float n)
{
    if (w == 0) return fmaxf(-o->l1, fminf(z, o->l1));
    return -w * (o->beta + sqrtf(n) + o->l2) - copysignf(o->l1, w);
}

const struct optimizer_entry optimizer_entry_ftrl = {
    .tables = {.help = "FTRL-Proximal: like AdaGrad, but l1 keeps weights with small gradients "
                       "at exactly 0. mtps averages gradients over the batch. To reuse beta, l1 "
                       "and l2 from a program that sums them, divide these by train.batch_size.",
               .keys = {ROWS(table_keys)},
               .allows_auto_batch = true},
    .network = {.help = "FTRL-Proximal, the same as for embedding tables.", .keys = {ROWS(network_keys)}},
    .update = update,
    .update_rows = update_rows,
    .slots = {{.name = "z"}, {"n", .has_squares = true}},
    .prepare = prepare,
    .other_meaning = other_meaning,
    .anchor = anchor,
};
