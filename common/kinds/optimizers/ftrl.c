/* FTRL-Proximal (McMahan et al. 2013, algorithm 1). In a step of k base batches, g is k times the mean gradient:
 *
 *   n += g^2
 *   z += lr g - (sqrt(n) - sqrt(n before)) w
 *   w = -sign(z) max(|z| - lr l1, 0) / (beta + sqrt(n) + lr l2)
 *
 * This z is the paper's z times lr. So a schedule may change lr, and with l1 = l2 = 0 the rule is Adagrad. A weight
 * that has had no gradient yet (n = z = 0) starts from z = -beta w, so that its initial value is not lost
 * (docs/internals/reasons.md). */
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

ALWAYS_INLINE void ftrl(const struct optim *o, size_t n, const float *restrict g, float *restrict w, float *restrict z,
                        float *restrict a)
{
    const struct optim c = *o;
    AS_VECTORS
    for (size_t i = 0; i < n; i++) {
        float before = sqrtf(a[i]), sum = tiny_flush(c.batches * g[i]);
        bool fresh = (a[i] == 0.0f) & (z[i] == 0.0f);
        a[i] += sum * sum;
        float root = sqrtf(a[i]);
        float stand = fresh ? -c.beta * w[i] : z[i];
        z[i] = tiny_flush_state(stand + (c.lr * sum - (root - before) * w[i]));
        float excess = fabsf(z[i]) - c.l1;
        excess = excess > 0.0f ? excess : 0.0f;
        w[i] = tiny_flush(-copysignf(excess, z[i]) / (c.beta + root + c.l2));
    }
}

OPTIMIZER_KERNELS(ftrl)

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
