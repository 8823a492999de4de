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

/* The candidate.place of a new item that exploration has drawn without scoring it. */
enum { CANDIDATE_UNSCORED = UINT32_MAX };

struct candidate {
    double key; /* the score to order by */
    uint32_t item;
    uint32_t place; /* how many candidates the request had retrieved before this one */
};

struct sampler_pool {
    struct pooled_item *v;
    size_t n, max;
    double scale; /* the temperature in the unit of the scores */
};

/* The items from which exploration draws a list: the scored candidates and the new items. A zeroed struct is ready. */
struct sampler {
    struct sampler_pool scored; /* the ranked candidates; once empty, it must be refilled before a draw */
    /* This member and those after it are private. */
    struct sampler_pool new_items;
    struct item_rules *rules;
    struct mtps_exploration how;
};
void sampler_close(struct sampler *s);

/* Checks the numbers of an exploration. ST_USAGE says which is out of range. */
enum status sampler_check(const struct mtps_exploration *how, struct error *err) MUST_USE;
/* Begins drawing a list, with no items to draw from yet. The rules are borrowed. */
void sampler_begin(struct sampler *s, struct mtps_exploration how, struct item_rules *rules);
/* Set the new items, or the scored candidates, from which exploration draws. They are those that the rules have just
 * allowed, best first. */
enum status sampler_set_new(struct sampler *s, const struct scan_hit *hits, size_t n, enum draw_new draw,
                            struct error *err) MUST_USE;
enum status sampler_set_scored(struct sampler *s, const struct candidate *candidates, size_t n,
                               struct error *err) MUST_USE;

struct sampler_draw {
    struct candidate candidate;
    double probability;
};
/* Draws the item for one position of the list, and counts it towards the `max_per` limits. It cannot be drawn again,
 * and neither can items whose limits are now reached. */
enum status sampler_draw(struct sampler *s, uint64_t position, struct sampler_draw *out, struct error *err) MUST_USE;

#endif
