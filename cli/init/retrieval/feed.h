/* The draft of a feed: its plan (feed_plan.c, feed_trials.c) and its text (feed_data.c, feed_model.c). Private to
 * cli/init.
 *
 * The user's tower reads only counters, such as histories of items, and has no embedding of the user's id. So a
 * request needs only that id, a new user needs no training, and users with few rows are not memorised. The model
 * depends on how long items live:
 *
 *   lasting items       The histories are averaged in the items' own embedding table, and the score is a cosine.
 *                       Sharing that table makes the most of the few rows that each item has.
 *   short-lived items   Each history has a table of its own, and the score is a plain dot product. Such an item
 *                       has many rows at once, and must be learnt within minutes. */
#ifndef MTPS_CLI_INIT_RETRIEVAL_FEED_H
#define MTPS_CLI_INIT_RETRIEVAL_FEED_H

#include "cli/init/retrieval/feed_blend.h"
#include "cli/init/retrieval/guess_retrieval.h"

/* A behaviour, such as purchases, needs this many rows to get a retrieval task of its own. */
enum { FEED_TASK_ROWS = 50 };

/* The weights with which a user's vector sums three means of item embeddings: over the last item, the last three
 * items, and the whole history. Before the sum, each mean is scaled so that its length equals its weight. */
struct feed_weights {
    double newest, recent, all; /* the means of the last item, the last three, and the history */
};

struct feed_plan {
    bool is_short_lived;
    bool has_pause; /* the time since the user's last event is a feature */
    /* The behaviours that are tasks of their own, with the goal first. */
    const struct guess_behaviour *tasks[GUESS_BEHAVIOURS];
    size_t n_tasks;
    bool keeps_seen;        /* the feed repeats seen items, unless a request forbids that */
    bool offers_some_again; /* some behaviours, such as a view, do not make an item count as seen */
    const char *seen;       /* a filter for the rows after which the feed leaves their item out; NULL: all rows */
    struct feed_blend blend;
    struct feed_weights weights;
    size_t negatives;   /* sampled negative items; 0: the default */
    double temperature; /* the softmax temperature; 0: the default */
    bool is_trial;      /* the draft is that of a short trial run */
};

/* Chooses the settings of a feed's draft by fixed rules, without trial trainings, and stores them in g->feed. The
 * test rows must have been chosen before. */
enum status feed_plan(struct guess *g, struct error *err) MUST_USE;
/* Lets the feed recommend items that the user has seen. */
void feed_allow_repeats(struct guess *g);
/* Chooses the softmax temperature, the weights of the user's means and those of the named score by short trainings
 * on the newest training rows, if the log suits that, and sets g->trial_note. Gives ST_STOPPED after Ctrl-C. */
enum status feed_tune(struct guess *g, struct error *err) MUST_USE;
/* A batch that gives an epoch of so many rows enough steps. */
size_t feed_batch_for(double rows);

/* Appends the keys of `data` that only a feed has. */
void feed_write_data(struct guess *g, struct buffer *b);
/* Appends the entries of `features` that describe the user. */
void feed_write_features(struct guess *g, struct buffer *b);
/* Returns the names of the user tower's context features: the time since the user's last event, if the feed uses it,
 * and the user's last value of each context column. */
struct list_cfg feed_context(struct guess *g);
/* Appends all that follows `features`. */
void feed_write_model(struct guess *g, struct buffer *b);

/* Whether the items' side table has vectors of their content, such as text embeddings. Call the four functions below
 * only if it has. */
bool feed_has_content(const struct guess *g);
void feed_write_content_features(struct guess *g, struct buffer *b);
void feed_write_popularity(struct guess *g, struct buffer *b);
void feed_write_content_blocks(struct guess *g, struct buffer *b);
/* Returns the inputs of the user's or the item's tower: the learnt inputs `of`, and the items' content vector. If
 * the model takes that vector without projecting it, this appends blocks to `b` that sum `of` and concatenate the
 * vector to the sum. Their names begin with `name`. `of` must have room for one more name. */
struct list_cfg feed_add_content(struct guess *g, enum model_side side, const char *name, struct list_cfg of,
                                 struct buffer *b);

/* Returns a name like `name` for a counter, feature or block of the draft, which no column or task has. */
const char *feed_name(struct guess *g, const char *name);
/* Returns the name of the user's history of items with the goal behaviour, such as purchases. */
const char *feed_goal_list(struct guess *g);
/* A duration for the configuration, rounded to whole minutes, hours or days. */
const char *feed_duration(struct guess *g, double seconds);
/* Returns how long a user or an item must be inactive before a followed job may forget it, as a text such as "365
 * d". That is longer than the time span of the inspected log. It returns NULL if the rows are ordered by a number
 * that is not a time. If the rows have no order at all, it still returns a duration, which only serves to evict
 * embeddings. */
const char *feed_memory(struct guess *g);

#endif
