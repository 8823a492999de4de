/* The named score of a feed's draft, which blends the model's scores with counts: the item's demand at
 * several half-lives, and how often, how lately and in what way the user has had the item. Private to
 * cli/init/retrieval. */
#ifndef MTPS_CLI_INIT_RETRIEVAL_FEED_BLEND_H
#define MTPS_CLI_INIT_RETRIEVAL_FEED_BLEND_H

#include "cli/init/retrieval/guess_retrieval.h"

enum { BLEND_MOST_TERMS = 12 };

struct blend_term {
    const char *name; /* the term's weight is called w_NAME */
    const char *text, *about;
    double weight;
    enum { STAYS_ALWAYS, STAYS_IF_POSITIVE, STAYS_IF_NEGATIVE, STAYS_IF_LARGE } stays;
    /* What the counter behind this term of the named score counts: the rows of each item, or those of each pair of
     * user and item. With COUNTS_NOTHING, the term adds no counter. A counter is named like its term. */
    enum { COUNTS_NOTHING, COUNTS_ITEM, COUNTS_PAIR } counts;
    const char *where; /* selects the rows that the term's counter counts; NULL: all */
    double half_life;  /* the half-life with which the term's count decays; 0: no decay */
};

/* The terms that a feed's named score adds to the model's scores. A zeroed struct has none. */
struct feed_blend {
    struct blend_term terms[BLEND_MOST_TERMS];
    size_t n;
    double of_model; /* the weight of the model's score; halved if behaviours have tasks too */
    bool has_pairs;
    const char *note; /* says where the weights come from; NULL: they are the usual ones */
};

/* Fills g->feed->blend with the terms of the named score that the log allows, and their usual weights. */
void blend_plan(struct guess *g);
/* Returns the name of the parameter (ranking.params) by which the named score multiplies the term or task called
 * `of`. */
const char *blend_weight_name(struct guess *g, const char *of);
/* Removes the terms of the named score whose fitted weights are too small to be worth a counter. The item's
 * popularity count with the longest half-life always stays, since the shorter ones fade when a bundle is served for
 * long. */
void blend_prune(struct feed_blend *blend);

/* These append to a draft's YAML what the feed's named score needs: the counters that it reads (data.counters), the
 * key retrieve.candidates, and the section `ranking`. */
void blend_write_counters(struct guess *g, struct buffer *b);
void blend_write_candidates(struct guess *g, struct buffer *b);
void blend_write_ranking(struct guess *g, struct buffer *b);

#endif
