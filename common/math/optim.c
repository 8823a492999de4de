#include "common/math/optim.h"

#include <math.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/math/fmath.h"
#include "common/math/tiny.h"

struct optim_layout optim_layout(enum optimizer_kind kind, size_t dim)
{
    const struct optimizer_entry *e = optimizer_entries[kind];
    struct optim_layout layout = {0};
    for (size_t s = 0; s < OPTIM_MAX_SLOTS && e->slots[s].name; s++) {
        layout.name[s] = e->slots[s].name;
        layout.width[s] = e->rowwise_of ? 1 : dim;
        layout.floats += layout.width[s];
        layout.n_slots++;
    }
    return layout;
}

float optim_initial_state(const struct optimizer_cfg *cfg)
{
    return optimizer_entry(cfg)->has_accumulator ? tiny_flush_state((float)cfg->initial_accumulator) : 0.0f;
}

struct optim optim_make(const struct optimizer_cfg *cfg, double lr, uint64_t t)
{
    const double k = optimizer_batches(cfg), shrink = lr * cfg->weight_decay;
    struct optim o = {.kind = (int)cfg->kind, .lr = (float)lr, .eps = (float)cfg->eps, .batches = (float)k};
    /* With eps 0, a flushed gradient and its state would give 0 / 0. This is too little to change
     * the root of any state that is kept. */
    o.eps = fmaxf(o.eps, TINY_VALUE * TINY_VALUE);
    o.shrink = (float)(k == 1 ? shrink : 1 - optimizer_compound(1 - shrink, k));
    if (optimizer_entry(cfg)->prepare) optimizer_entry(cfg)->prepare(&o, cfg, lr, t);
    return o;
}

bool optim_equal(const struct optim *a, const struct optim *b)
{
    return !memcmp(a, b, sizeof *a); // NOLINT(bugprone-suspicious-memory-comparison): the same bits
}

void optim_row(const struct optim *o, size_t dim, const float *g, float *w, float *state)
{
    const struct optimizer_entry *e = optimizer_entries[o->kind];
    e->update(o, dim, g, w, state, e->slots[1].name ? state + dim : NULL);
}

void optim_rows(const struct optim *o, size_t n, size_t dim, const float *g, float *const *rows)
{
    optimizer_entries[o->kind]->update_rows(o, n, dim, g, rows);
}

VECTOR_CLONES
bool optim_is_finite(size_t n, const float *g)
{
    uint32_t bad = 0;
    for (size_t i = 0; i < n; i++) {
        uint32_t bits;
        memcpy(&bits, &g[i], sizeof bits);
        bad |= (uint32_t)((bits & 0x7f800000u) == 0x7f800000u);
    }
    return !bad;
}

struct optim optim_for_id(const struct optim *o, float share)
{
    struct optim own = *o;
    if (optim_differs_by_id(o)) optim_adapt_to_id(&own, share);
    return own;
}

VECTOR_CLONES
void optim_add_l2(float l2, size_t dim, const float *g, const float *w, float *x)
{
    for (size_t i = 0; i < dim; i++) x[i] = optim_with_l2(l2, g[i], w[i]);
}

ALWAYS_INLINE void decay_weights(size_t n, float shrink, const float *restrict mask,
                          float *restrict w)
{
    for (size_t i = 0; i < n; i++) w[i] = optim_decayed(shrink, mask[i], w[i]);
}

VECTOR_CLONES
void optim_dense(const struct optim *o, size_t n, const float *g, float *w,
                 float *const slots[OPTIM_MAX_SLOTS], const float *decay)
{
    if (decay && o->shrink != 0.0f) decay_weights(n, o->shrink, decay, w);
    const struct optimizer_entry *e = optimizer_entries[o->kind];
    if (e->rowwise_of) e = e->rowwise_of;
    e->update(o, n, g, w, e->slots[0].name ? slots[0] : NULL, e->slots[1].name ? slots[1] : NULL);
}

static double decay_part(const struct schedule_cfg *s, uint64_t update, uint64_t total)
{
    if (s->decay == DECAY_STEP) {
        double part = s->decay_every ? scalar_power(s->decay_factor, update / s->decay_every) : 1.0;
        return part > s->decay_floor ? part : s->decay_floor;
    }
    if (s->decay != DECAY_COSINE) return 1.0;
    if (total <= s->warmup_steps) return 1.0;
    uint64_t past = update > s->warmup_steps ? update - s->warmup_steps : 0;
    double x = (double)past / (double)(total - s->warmup_steps);
    double wave = 0.5 * (1.0 + fmath_cos_pi(x < 1.0 ? x : 1.0));
    return s->decay_floor + (1.0 - s->decay_floor) * wave;
}

double optim_lr(const struct schedule_cfg *schedule, double lr, uint64_t update,
                uint64_t total)
{
    if (update < schedule->warmup_steps)
        return lr * (double)(update + 1) / (double)schedule->warmup_steps;
    return lr * decay_part(schedule, update, total);
}
