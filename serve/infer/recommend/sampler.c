#include "serve/infer/recommend/sampler.h"

#include <assert.h>
#include <float.h>
#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/math/fmath.h"

enum {
    DRAWN_AMONG_STEPS = 8,
    WEIGHT_STEPS = 30
}; /* what each pooled item adds to a request's metered work: per draw, and per weighing */

/* If the best remaining item's sampling weight falls below this, the weights are computed anew, before they lose
 * their precision. */
static const double LEAST_BEST_WEIGHT = 1e-100;
static const double LEAST_EXPONENT = -700;

struct pooled_item {
    struct candidate candidate;
    double weight;
    uint64_t groups; /* the item's values in the columns with limits, from rules_group_bits() */
};

void sampler_close(struct sampler *s)
{
    mem_free(s->scored.v);
    mem_free(s->new_items.v);
}

enum status sampler_check(const struct mtps_exploration *how, struct error *err)
{
    if (!isfinite(how->temperature) || how->temperature < 0)
        return error_set(err, ST_USAGE, "explore: temperature: expected a number from 0 on, but got %g",
                         how->temperature);
    if (how->new_share >= 0 && how->new_share <= 1) return ST_OK;
    return error_set(err, ST_USAGE, "explore: new_share: expected a number from 0 to 1, but got %g", how->new_share);
}

void sampler_begin(struct sampler *s, struct mtps_exploration how, struct item_rules *rules)
{
    s->scored.n = s->new_items.n = 0;
    s->how = how;
    s->rules = rules;
}

/* ---- the pools ---- */

/* The standard deviation of the scores that are not missing, which come first. */
static double deviation_of(const struct sampler_pool *pool)
{
    double sum = 0, squares = 0;
    size_t n = 0;
    for (; n < pool->n && !isnan(pool->v[n].candidate.key); n++) sum += pool->v[n].candidate.key;
    for (size_t i = 0; i < n; i++) {
        double distance = pool->v[i].candidate.key - sum / (double)n;
        squares += distance * distance;
    }
    return n ? sqrt(squares / (double)n) : 0;
}

enum status sampler_set_new(struct sampler *s, const struct scan_hit *hits, size_t n, enum draw_new draw,
                            struct error *err)
{
    struct sampler_pool *pool = &s->new_items;
    TRY(ARRAY_NEED(pool->v, pool->max, n + 1, "new items", err));
    /* For a draw by score, the sampling weights start at 0, which makes the next draw compute them. */
    for (size_t i = 0; i < n; i++)
        pool->v[i] = (struct pooled_item){{(double)hits[i].score, hits[i].item, CANDIDATE_UNSCORED},
                                          draw == DRAW_NEW_EVENLY ? 1 : 0,
                                          rules_group_bits(s->rules, hits[i].item)};
    pool->n = n;
    pool->scale = s->how.temperature * deviation_of(pool);
    return ST_OK;
}

enum status sampler_set_scored(struct sampler *s, const struct candidate *candidates, size_t n, struct error *err)
{
    struct sampler_pool *pool = &s->scored;
    TRY(ARRAY_NEED(pool->v, pool->max, n + 1, "candidates", err));
    for (size_t i = 0; i < n; i++) {
        struct candidate c = candidates[i];
        /* Limits the score to the range of float, since squaring it for the standard deviation could otherwise
         * overflow. */
        if (fabs(c.key) > (double)FLT_MAX) c.key = copysign((double)FLT_MAX, c.key);
        pool->v[i] = (struct pooled_item){c, 0, rules_group_bits(s->rules, c.item)};
    }
    pool->n = n;
    pool->scale = s->how.temperature * deviation_of(pool);
    return ST_OK;
}

/* Returns the sampling weight of an item whose score minus the best one is above_best, which is at most 0. A missing
 * score gets the weight 0. */
static double weight_of(const struct sampler *s, const struct sampler_pool *pool, double above_best)
{
    if (!(s->how.temperature > 0) || isnan(above_best)) return 0;
    if (above_best >= 0) return 1;
    double exponent = above_best / pool->scale;
    return exponent > LEAST_EXPONENT ? fmath_exp(exponent) : 0;
}

static void renew_weights(const struct sampler *s, const struct sampler_pool *pool)
{
    struct pooled_item *v = pool->v;
    if (!pool->n || v[0].weight >= LEAST_BEST_WEIGHT) return;
    meter_note(&s->rules->parser->meter, METER_SEARCH, pool->n * WEIGHT_STEPS);
    v[0].weight = 1;
    for (size_t i = 1; i < pool->n; i++) v[i].weight = weight_of(s, pool, v[i].candidate.key - v[0].candidate.key);
}

static double total_of(const struct sampler_pool *pool)
{
    double total = 0;
    for (size_t i = 0; i < pool->n; i++) total += pool->v[i].weight;
    return total;
}

static const struct pooled_item *find(const struct sampler_pool *pool, uint32_t item)
{
    for (size_t i = 0; i < pool->n; i++)
        if (pool->v[i].candidate.item == item) return &pool->v[i];
    return NULL;
}

/* Updates the pool of items to draw from after `listed` has been put into the list. It removes that item, and all
 * items that would now exceed a `max_per` limit, such as that of their category. Only items that share such a value
 * with `listed` need to be checked. */
static void prune(struct sampler_pool *pool, struct item_rules *rules, struct pooled_item listed)
{
    size_t n = 0;
    for (const struct pooled_item *p = pool->v; p && p < pool->v + pool->n; p++) {
        if (p->candidate.item == listed.candidate.item) continue;
        if ((p->groups & listed.groups) && !rules_have_room(rules, p->candidate.item)) continue;
        pool->v[n++] = *p;
    }
    pool->n = n;
}

/* ---- a draw ---- */

enum random_choice { CHOICE_OF_POOL, CHOICE_OF_ITEM };

/* Uniform in [0, 1). */
static double random_number(const struct sampler *s, uint64_t position, enum random_choice choice)
{
    const uint64_t counter[] = {position, choice};
    return (double)(hash_bytes(counter, sizeof counter, s->how.seed) >> 11) * 0x1p-53;
}

/* Returns the pool's item at this point of the sampling weights, laid end to end. */
static struct pooled_item item_at(const struct sampler_pool *pool, double point)
{
    double sum = 0;
    for (size_t i = 0; i < pool->n; i++) {
        sum += pool->v[i].weight;
        if (point < sum) return pool->v[i];
    }
    return pool->v[0];
}

enum status sampler_draw(struct sampler *s, uint64_t position, struct sampler_draw *out, struct error *err)
{
    assert(s->scored.n > 0);
    TRY(meter_add(&s->rules->parser->meter, METER_SEARCH, (s->scored.n + s->new_items.n) * DRAWN_AMONG_STEPS, err));
    renew_weights(s, &s->scored);
    renew_weights(s, &s->new_items);
    double total = total_of(&s->scored), total_new = total_of(&s->new_items);
    double share = s->new_items.n ? s->how.new_share : 0;
    double point = random_number(s, position, CHOICE_OF_ITEM);
    const struct pooled_item drawn = random_number(s, position, CHOICE_OF_POOL) < share
                                         ? item_at(&s->new_items, point * total_new)
                                         : item_at(&s->scored, point * total);

    uint32_t item = drawn.candidate.item;
    const struct pooled_item *scored = find(&s->scored, item);
    out->candidate = scored ? scored->candidate : drawn.candidate;
    out->probability = scored ? (1 - share) * scored->weight / total : 0;
    const struct pooled_item *as_new = find(&s->new_items, item);
    if (as_new) out->probability += share * as_new->weight / total_new;

    rules_drop(s->rules, item);
    TRY(rules_count(s->rules, item, err));
    prune(&s->scored, s->rules, drawn);
    prune(&s->new_items, s->rules, drawn);
    return ST_OK;
}
