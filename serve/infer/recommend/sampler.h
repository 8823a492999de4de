/* Draws the items of an explored list, one place after another, from two pools:
 *
 *   - the *scored* candidates, each in proportion to exp(score / (temperature * deviation)), where
 *     the deviation is that of their scores, and
 *   - the *new* items, all alike or in the same way by their retrieval scores.
 *     A place is theirs with the probability new_share.
 *
 * An item may be in both. The pools depend on the request and on the places above, but never on
 * the seed. So the probability that a draw reports is exact (docs/spec/retrieval.md). */
#ifndef MTPS_SERVE_INFER_RECOMMEND_SAMPLER_H
#define MTPS_SERVE_INFER_RECOMMEND_SAMPLER_H

#include "serve/infer/recommend/rules.h"

/* The `place` of a new item that has been drawn without being scored. */
enum { CANDIDATE_UNSCORED = UINT32_MAX };

struct candidate {
    double key; /* the score to order by */
    uint32_t item;
    uint32_t place; /* the candidate's place in the order of retrieval, over all rounds */
};

struct sampler_pool {
    struct pooled_item *v;
    size_t n, max;
    double scale; /* the temperature in the unit of the scores */
};

/* The pools of an explored list. A zeroed struct is ready. */
struct sampler {
    struct sampler_pool scored; /* once it is empty, it must be filled before the next draw */
    /* This member and those after it are private. */
    struct sampler_pool new_items;
    struct item_rules *rules;
    struct mtps_exploration how;
};
void sampler_close(struct sampler *s);

/* Checks the numbers of an exploration. ST_USAGE says which is out of range. */
enum status sampler_check(const struct mtps_exploration *how, struct error *err) MUST_USE;
/* Begins a list with empty pools. The rules are borrowed. */
void sampler_begin(struct sampler *s, struct mtps_exploration how, struct item_rules *rules);
/* Fill the pool of new or of scored items with those that the rules have just allowed, best first. */
enum status sampler_set_new(struct sampler *s, const struct scan_hit *hits, size_t n, enum draw_new draw,
                            struct error *err) MUST_USE;
enum status sampler_set_scored(struct sampler *s, const struct candidate *candidates, size_t n,
                               struct error *err) MUST_USE;

struct sampler_draw {
    struct candidate candidate;
    double probability;
};
/* Draws the item of a position and counts it in the rules. The pools then lose it, and the items
 * for which the limits leave no room. */
enum status sampler_draw(struct sampler *s, uint64_t position, struct sampler_draw *out, struct error *err) MUST_USE;

#endif
