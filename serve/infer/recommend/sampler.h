/* Randomizes a recommended list for exploration. It draws the item for each position in turn, from one of two pools:
 *
 *   - the *scored* candidates, each with a probability in proportion to exp(score / (temperature * deviation)), where
 *     the deviation is the standard deviation of their scores, and
 *   - the *new* items, either uniformly or by the same formula with their retrieval scores. Each position draws
 *     from this pool with the probability new_share.
 *
 * An item may be in both pools. The pools depend only on the request and on the items at earlier positions, and not
 * directly on the seed. So the probability that is reported for each draw is exact (docs/spec/retrieval.md). */
#ifndef MTPS_SERVE_INFER_RECOMMEND_SAMPLER_H
#define MTPS_SERVE_INFER_RECOMMEND_SAMPLER_H

#include "serve/infer/recommend/rules.h"

/* The value of candidate.place for a new item that exploration has put into the list, although it was not among the
 * retrieved and scored candidates. */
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
/* These two fill the pools from which exploration draws a list's items: the new items, and the scored candidates.
 * Pass only items that the request's rules allow at this point, with the highest score first. */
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
