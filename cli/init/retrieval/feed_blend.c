#include "cli/init/retrieval/feed_blend.h"

#include <assert.h>
#include <math.h>

#include "cli/init/guess_impl.h"
#include "cli/init/retrieval/feed.h"
#include "cli/init/write/guess_text.h"

/* The terms that add an item's recent popularity (*demand*) to the feed's named score. Each is a decaying count of
 * the item's rows. Its half-life is `periods` times period_of(), which is usually the time that the newest tenth of
 * the log's rows spans. `weight` is the term's default weight, near the middle of those fitted on public logs. */
static const struct {
    const char *name;
    double periods, weight;
} DEMANDS[] = {{"demand_now", 1 / 72.0, 0.05},
               {"demand", 1 / 12.0, 0.15},
               {"demand_longer", 1 / 2.0, 0.05},
               {"demand_longest", 3, 0}};
static const double OFTEN_PERIODS = 2, LATELY_PERIODS = 1 / 6.0;
static const double USUAL_OF_MODEL = 0.5, LEAST_LARGE_WEIGHT = 0.3;
/* If users return to their earlier items at least this often, the draft gets counters for each pair of user and
 * item. They help to rank the seen items that a request with keep_seen allows. */
static const double LEAST_RETURNS = 0.03;

/* ---- the terms ---- */

/* Returns the unit of the counters' half-lives: the time that the log's newest tenth of rows spans, or twice the
 * lifetime of short-lived items. It is 0 if the log has no clock that all users share. */
static double period_of(const struct guess *g)
{
    const struct guess_retrieval *r = g->retrieval;
    if (!r->order || !r->log.is_interleaved) return 0;
    if (g->feed->is_short_lived) return 2 * r->log.lifetime;
    /* Measures the time that the newest tenth of the rows spans. It uses the quantiles 0.895 and 0.995, so that a
     * few wrong times at the end do not matter. If times are coarse, such as days, that span may be 0. A tenth of
     * the whole log's span is then used instead. */
    const double end = guess_time_before(&r->log, 0.995);
    const double tenth = end - guess_time_before(&r->log, 0.895);
    const double period = tenth > 0 ? tenth : (end - guess_time_before(&r->log, 0.005)) / 10;
    return fmin(period, 10 * 365 * 86400.0);
}

static struct blend_term *add_term(struct guess *g, struct blend_term term)
{
    struct feed_blend *blend = &g->feed->blend;
    assert(blend->n < BLEND_MOST_TERMS);
    term.name = feed_name(g, term.name);
    blend->terms[blend->n] = term;
    return &blend->terms[blend->n++];
}

static void add_demand(struct guess *g, double period)
{
    enum { N = sizeof DEMANDS / sizeof *DEMANDS };
    /* The shortest half-life for counting an item's recent rows, in seconds if the time is real. A count with a
     * shorter one would have faded before the feed's next version is published. */
    const double shortest = !g->retrieval->is_real_time ? 0.25 : g->feed->is_short_lived ? 300 : 3600;
    double weight = 0;
    for (size_t i = 0; i < N; i++) {
        const double half_life = DEMANDS[i].periods * period;
        weight += DEMANDS[i].weight;
        if (half_life < shortest && i + 1 < N) continue;
        struct blend_term *t = add_term(g, (struct blend_term){.name = DEMANDS[i].name,
                                                               .weight = weight,
                                                               .counts = COUNTS_ITEM,
                                                               .stays = STAYS_IF_POSITIVE,
                                                               .where = g->retrieval->positive,
                                                               .half_life = fmax(half_life, shortest)});
        t->text = guess_print(g, "log1p(coalesce(%s, 0))", t->name);
        t->about = guess_print(g, "the item's demand, with a half-life of %s", feed_duration(g, t->half_life));
        weight = 0;
    }
}

/* Adds to the named score a term with the number of the user's earlier rows with the item, and returns the
 * expression for that number. The expression reads a missing count as 0. It is missing if a request has no user, or
 * if the bundle was exported without the counters' states. */
static const char *add_pair(struct guess *g, struct blend_term term)
{
    struct blend_term *t = add_term(g, term);
    const char *count = guess_print(g, "coalesce(%s, 0)", t->name);
    t->counts = COUNTS_PAIR;
    t->text = guess_print(g, "log1p(%s)", count);
    return count;
}

/* Adds to the named score a term for each of the most important behaviours, such as cart or purchase. It counts the
 * user's earlier events of that kind with the item. The least important behaviour gets no term: another term counts
 * all events, so its count follows from the others. */
static void add_ways(struct guess *g, double half_life)
{
    enum { MOST_BEHAVIOURS = 2 };
    const struct guess_retrieval *r = g->retrieval;
    for (size_t k = 0; k + 1 < g->feed->n_tasks && k < MOST_BEHAVIOURS; k++) {
        const struct guess_behaviour *b = g->feed->tasks[k];
        add_pair(g, (struct blend_term){.name = guess_print(g, "had_as_%s", b->name),
                                        .about = "how often with this behaviour",
                                        .weight = b->makes_seen ? -1 : 0,
                                        .where = b->test,
                                        .half_life = half_life});
    }
    if (r->label)
        add_pair(g, (struct blend_term){.name = "had_negative",
                                        .stays = STAYS_IF_NEGATIVE,
                                        .about = "how often in rows that are not positive",
                                        .weight = -1,
                                        .where = guess_both(g, guess_print(g, "not (%s)", r->label), r->usable),
                                        .half_life = half_life});
}

static void add_own_items(struct guess *g, double period)
{
    const char *positive = g->retrieval->positive;
    const char *had = add_pair(g, (struct blend_term){.name = "had",
                                                      .about = "how often the user has had the item",
                                                      .weight = 1,
                                                      .where = positive,
                                                      .half_life = OFTEN_PERIODS * period});
    if (period > 0)
        add_pair(g, (struct blend_term){.name = "had_lately",
                                        .stays = STAYS_IF_LARGE,
                                        .about = "how often of late",
                                        .weight = 0.2,
                                        .where = positive,
                                        .half_life = LATELY_PERIODS * period});
    add_ways(g, OFTEN_PERIODS * period);
    add_term(g, (struct blend_term){"repeat", guess_print(g, "(%s > 0)", had), "the user has had the item at all",
                                    .weight = 1.5});
    add_term(g, (struct blend_term){"repeat_model", guess_print(g, "(%s > 0) * %s", had, g->tasks[0].name),
                                    "how much more the model counts for such an item", .weight = 0});
}

void blend_plan(struct guess *g)
{
    const struct guess_retrieval *r = g->retrieval;
    struct feed_blend *blend = &g->feed->blend;
    const double period = period_of(g);
    *blend = (struct feed_blend){.of_model = USUAL_OF_MODEL};
    blend->has_pairs = r->order && (r->repeats || g->feed->offers_some_again || r->log.return_share >= LEAST_RETURNS);
    if (period > 0) add_demand(g, period);
    if (blend->has_pairs) add_own_items(g, period);
}

static bool is_longest_demand(const struct feed_blend *blend, size_t i)
{
    return blend->terms[i].counts == COUNTS_ITEM && (i + 1 == blend->n || blend->terms[i + 1].counts != COUNTS_ITEM);
}

static bool is_worth_counting(const struct feed_blend *blend, size_t i)
{
    const struct blend_term *t = &blend->terms[i];
    switch (t->stays) {
    case STAYS_IF_POSITIVE:
        return t->weight > 0 || is_longest_demand(blend, i);
    case STAYS_IF_NEGATIVE:
        return t->weight < 0;
    case STAYS_IF_LARGE:
        return fabs(t->weight) >= LEAST_LARGE_WEIGHT;
    default:
        return true;
    }
}

void blend_prune(struct feed_blend *blend)
{
    size_t n = 0;
    for (size_t i = 0; i < blend->n; i++)
        if (is_worth_counting(blend, i)) blend->terms[n++] = blend->terms[i];
    blend->n = n;
}

/* ---- their counters ---- */

static void write_counter(struct guess *g, const struct blend_term *t, struct buffer *b)
{
    const struct guess_retrieval *r = g->retrieval;
    const char *user = r->user.column->name, *item = r->item.column->name;
    text_entry(b, "    - {name: ", t->name, "");
    if (t->counts == COUNTS_ITEM) {
        text_entry(b, ", of: ", item, "");
        text_entry(b, ", once_per: ", user, "");
    } else {
        text_entry(b, ", of: [", user, "");
        text_entry(b, ", ", item, "]");
        if (r->file_order) text_entry(b, ", time: ", r->order, "");
    }
    if (r->is_real_time) buffer_printf(b, ", gap: %s", feed_memory(g));
    if (t->half_life > 0) buffer_printf(b, ", half_life: %s", feed_duration(g, t->half_life));
    if (t->where) text_entry(b, ",\n       where: ", t->where, "");
    buffer_puts(b, "}\n");
}

void blend_write_counters(struct guess *g, struct buffer *b)
{
    const struct feed_blend *blend = &g->feed->blend;
    if (blend->n) text_comment(b, 4, "These counts order a list, together with the model: see `ranking`.");
    for (size_t i = 0; i < blend->n; i++)
        if (blend->terms[i].counts != COUNTS_NOTHING) write_counter(g, &blend->terms[i], b);
}

/* Appends retrieve.candidates: the counters whose items are ranked beside those that the model retrieves. Of the
 * counters of item popularity, the final draft lists the first, and those with a positive weight in the named score.
 * A trial lists all, since their weights are not fitted yet. */
void blend_write_candidates(struct guess *g, struct buffer *b)
{
    const struct feed_blend *blend = &g->feed->blend;
    const char *names[BLEND_MOST_TERMS + 2];
    struct list_cfg list = {.v = names};
    if (!blend->n) return;
    if (blend->has_pairs) {
        names[list.n++] = feed_name(g, "history");
        names[list.n++] = g->feed->seen ? feed_name(g, "seen") : "seen_items";
    }
    for (size_t i = 0; i < blend->n; i++) {
        const struct blend_term *t = &blend->terms[i];
        bool is_needed = t->weight > 0 || g->feed->is_trial || i == 0;
        if (t->counts == COUNTS_ITEM && is_needed) names[list.n++] = t->name;
    }
    text_comment(b, 6, "The items of these counters are ranked beside those that the model finds.");
    text_list(b, "      candidates: ", &list, 8, "\n");
}

/* ---- the score ---- */

const char *blend_weight_name(struct guess *g, const char *of)
{
    return feed_name(g, guess_print(g, "w_%s", of));
}

/* Fills terms[1 + n_tasks] with the terms of the model's own scores. */
static size_t terms_of_tasks(const struct guess *g, struct blend_term *terms)
{
    const struct feed_plan *f = g->feed;
    const double share = !f->blend.n ? 1 : f->blend.of_model / (f->n_tasks ? 2 : 1);
    terms[0] = (struct blend_term){g->tasks[0].name, g->tasks[0].name, "the model's score", .weight = share};
    for (size_t k = 0; k < f->n_tasks; k++)
        terms[1 + k] = (struct blend_term){f->tasks[k]->name, f->tasks[k]->name, "its score for this behaviour",
                                           .weight = k ? 0 : share};
    return 1 + f->n_tasks;
}

/* Appends the draft's section `ranking`, whose named score is a weighted sum of terms. A retrieval task's score is a
 * logarithm, so adding a term to it multiplies the item's predicted probability. */
void blend_write_ranking(struct guess *g, struct buffer *b)
{
    const struct feed_blend *blend = &g->feed->blend;
    struct blend_term terms[1 + GUESS_BEHAVIOURS + BLEND_MOST_TERMS];
    size_t n = terms_of_tasks(g, terms);
    for (size_t i = 0; i < blend->n; i++) terms[n++] = blend->terms[i];
    if (n == 1) return;
    text_comment(
        b, 0,
        "The order of a list. An export or a single request can change the weights, and `mtps weights RUN` fits them to a trained model.");
    text_entry(b, "ranking:\n  scores:\n    ", feed_name(g, "feed"), ": >-\n");
    for (size_t i = 0; i < n; i++)
        buffer_printf(b, "      %s%s * %s\n", i ? "+ " : "", blend_weight_name(g, terms[i].name), terms[i].text);
    text_comment(b, 2, "%s", blend->note ? blend->note : "These are usual weights, which were not fitted to this log.");
    buffer_puts(b, "  params:\n");
    for (size_t i = 0; i < n; i++)
        buffer_printf(b, "    %-24s # %s\n",
                      guess_print(g, "%s: %.2f", blend_weight_name(g, terms[i].name), terms[i].weight), terms[i].about);
    buffer_puts(b, "\n");
}
