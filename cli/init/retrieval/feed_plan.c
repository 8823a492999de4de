/* Chooses the model of a feed and its sizes, by rules. */
#include <math.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/retrieval/feed.h"

/* ---- names ---- */

static bool names_behaviour(const struct guess_retrieval *r, const char *name)
{
    for (size_t k = 0; k < r->n_behaviours; k++)
        if (!strcmp(r->behaviours[k].name, name)) return true;
    return false;
}

const char *feed_name(struct guess *g, const char *name)
{
    name = guess_free_name(g, name);
    while (*name && names_behaviour(g->retrieval, name)) name = guess_free_name(g, guess_print(g, "%s_", name));
    return name;
}

const char *feed_goal_list(struct guess *g)
{
    return feed_name(g, guess_print(g, "%s_history", g->retrieval->goal->name));
}

const char *feed_duration(struct guess *g, double seconds)
{
    if (!g->retrieval->is_real_time) return guess_print(g, "%.2f s", fmax(0.01, seconds));
    if (seconds >= 3 * 86400) return guess_print(g, "%.0f d", seconds / 86400);
    if (seconds >= 2 * 3600) return guess_print(g, "%.0f h", seconds / 3600);
    return guess_print(g, "%.0f min", fmax(1, seconds / 60));
}

/* ---- rules ---- */

/* Rounds the log's span up to whole years. A log of a few weeks cannot show after how long users come back, and a
 * year covers those who return each season. The unit is 90 days if the items are short-lived or the users are
 * sessions. */
const char *feed_memory(struct guess *g)
{
    const struct guess_retrieval *r = g->retrieval;
    const double most_days = 36500, margin = 1.25; /* margin: for the held-out rows, which `span` lacks */
    if (r->order && !r->is_real_time) return NULL;
    double unit = g->feed->is_short_lived || r->user_is_session ? 90 : 365;
    /* Measures the log's span by quantiles, so that a few wrong times do not decide. */
    double span = guess_time_before(&r->log, 0.999) - guess_time_before(&r->log, 0.001);
    double units = fmax(1, ceil(margin * span / 86400 / unit));
    return guess_print(g, "%.0f d", fmin(units * unit, most_days));
}

static void choose_tasks(const struct guess_retrieval *r, struct feed_plan *f)
{
    if (!r->goal || r->goal->rows < FEED_TASK_ROWS) return;
    f->tasks[f->n_tasks++] = r->goal;
    for (size_t k = r->n_behaviours; k-- > 0;) {
        const struct guess_behaviour *b = &r->behaviours[k];
        if (b != r->goal && b->is_positive && b->rows >= FEED_TASK_ROWS) f->tasks[f->n_tasks++] = b;
    }
    if (f->n_tasks == 1) f->n_tasks = 0; /* a lone behaviour's task would duplicate the task of all events */
}

void feed_allow_repeats(struct guess *g)
{
    g->feed->keeps_seen = true;
    g->feed->offers_some_again = false;
    g->feed->seen = g->retrieval->has_false_users ? g->retrieval->usable : NULL;
}

/* Decides whether the feed may recommend items that the user has seen. If users go on from a view to a purchase but
 * do not buy twice, it leaves out only the purchased items. If they often return to items in any other way, it
 * allows all repeats, and the named score decides which are worth showing. */
static void choose_repeats(struct guess *g)
{
    const double many_returns = 0.1;
    const struct guess_retrieval *r = g->retrieval;
    g->feed->seen = r->seen;
    for (size_t k = 0; k < r->n_behaviours; k++)
        g->feed->offers_some_again |= r->behaviours[k].is_positive && !r->behaviours[k].makes_seen;
    if (g->feed->offers_some_again && r->goal->makes_seen) return;
    if (r->repeats || r->log.return_share >= many_returns) feed_allow_repeats(g);
}

size_t feed_batch_for(double rows)
{
    size_t batch = 64;
    while (batch < 1024 && 400.0 * (double)batch < rows) batch *= 2;
    return batch;
}

/* Plans the training for short-lived items: at most three epochs, since such items have many rows each and are soon
 * learnt. */
static struct guess_plan plan_for_short_lived(struct guess *g)
{
    const double most_rows = 3e7;
    double epochs = fmax(1, fmin(3, floor(most_rows / g->retrieval->log.rows)));
    return (struct guess_plan){.batch_size = 128, .epochs = guess_number(g, epochs)};
}

/* Plans the training for long-lived items. A small log whose rows have an order gets 8 epochs, since they are cheap
 * and help if the log is sparse. A feed that may repeat seen items keeps the default, because further epochs would
 * only memorise the repeats, which its counters already predict. */
static struct guess_plan plan_for_lasting(const struct guess_retrieval *r, bool keeps_seen)
{
    bool is_small = r->order && r->log.rows < 200000 && !keeps_seen;
    return (struct guess_plan){.batch_size = feed_batch_for(r->log.rows), .epochs = is_small ? "8" : NULL};
}

enum status feed_plan(struct guess *g, struct error *err)
{
    const struct guess_retrieval *r = g->retrieval;
    struct feed_plan *f = g->feed = arena_take(g->arena, 1, sizeof *f);
    if (!f) return guess_no_memory(err);
    f->is_short_lived = guess_is_short_lived(&r->log);
    f->has_pause = r->is_real_time && !r->user_is_session;
    f->weights = (struct feed_weights){0.35, 0.3, 0.45};
    choose_tasks(r, f);
    choose_repeats(g);
    blend_plan(g);
    /* Lowers the number of sampled negatives, which cause most of the training's cost. If the named score has
     * counters, more negatives help only in a large catalogue. */
    if (f->is_short_lived || (f->blend.n && r->log.items < 20000)) f->negatives = 256;
    g->plan = f->is_short_lived ? plan_for_short_lived(g) : plan_for_lasting(r, f->keeps_seen);
    g->plan.type = "blocks";
    for (size_t i = 0; i < r->item_columns.n; i++) r->item_columns.v[i]->kind = GUESS_ID;
    /* If there are test rows, the draft has no validation rows, and so no early stopping. Recall levels off with
     * more training instead of falling, so it is better to train on those rows. */
    if (g->data.eval.files.n) {
        g->valid_where = NULL;
        g->valid_fraction = 0;
    }
    g->hours = g->weekdays = false;
    guess_learn_all_rows(g);
    return ST_OK;
}
