#include "worker/eval/recall_warnings.h"

#include <math.h>

#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "data/feature/ranking/ranking.h"

static const double MOST_SEEN = 0.2, MOST_NEW = 0.5; /* warn above these shares of seen and new test items */
static const double LEAST_KEPT = 0.97; /* the share of retrieval's recall that must remain after ranking */
static const double NOISE = 2;         /* a gap of up to so many standard errors may be chance */

static bool loses(struct metric_contest c)
{
    return c.rival - c.feed > NOISE * c.error;
}

/* Whether the feed's named score blends counters with the model's scores. */
static bool is_blended(const struct settings *s)
{
    return s->retrieve->candidates.n && s->ranking.params.n;
}

/* Whether the recommendations lose to a list of the user's own past items, and also to recommendations that may
 * repeat seen items. */
static bool needs_repeats(const struct metric_retrieval *r)
{
    const struct metric_contest again = r->repeats.buy_again;
    const struct metric_contest usual = {r->served[0].recall, fmin(again.rival, again.feed),
                                         fmax(r->served_error, again.error)};
    return r->seen > 0 && r->repeats.share > 0 && loses(usual);
}

static void warn_of_targets(const struct settings *s, const struct metric_retrieval *r, const char *what)
{
    const char *task = s->tasks[s->n_ranking_tasks].name;
    if (r->seen > MOST_SEEN || needs_repeats(r))
        log_line(LOG_WARN, "eval",
                 "%s: %.0f %% of the targets are items that their users have seen, which are "
                 "never recommended; if users come back to items, set tasks.%s.retrieve.keep_seen: true",
                 what, 100 * r->seen, task);
    if (r->unreachable - r->seen > MOST_NEW)
        log_line(LOG_WARN, "eval",
                 "%s: %.0f %% of the targets are not in the catalogue, so they cannot be "
                 "recommended; %s",
                 what, 100 * (r->unreachable - r->seen),
                 s->tasks[s->n_ranking_tasks].retrieve.catalogue == CATALOGUE_TABLE
                     ? "add those items to the side table, or set retrieve.catalogue: both"
                     : log_remedy("FOLLOW", "train on newer rows, or use --follow if items are short-lived"));
}

/* Whether the score by which recommendations are ranked by default uses the prediction of any task whose index is at
 * least `first`. */
static bool default_score_reads(const struct settings *s, size_t first)
{
    struct ranking *r;
    bool reads = false;
    if (ranking_create(s, NULL, 0, &r, NULL) != ST_OK) return false;
    for (size_t k = first; k < s->n_tasks; k++) reads |= ranking_uses_task(r, 0, k);
    ranking_destroy(r);
    return reads;
}

static void warn_of_ranking(const struct settings *s, size_t k, double alone, double served, const char *what)
{
    /* There is no warning if the default score also reads the retrieval task of another behaviour. Such a score
     * gives up some recall of the goal on purpose, to gain recall of that behaviour. */
    if (default_score_reads(s, s->n_ranking_tasks + 1)) return;
    bool reads = default_score_reads(s, s->n_ranking_tasks);
    log_line(LOG_WARN, "eval",
             "%s: ranking by the score %s lowers the recall at %zu from %.4f to %.4f; "
             "%s the task %s %s, or rank fewer candidates",
             what, s->ranking.scores.key[0], k, alone, served, reads ? "give" : "let that score read",
             s->tasks[s->n_ranking_tasks].name, reads ? "more weight in that score" : "too");
}

struct contest_words {
    const char *feed, *rival;
};

static void warn_if_lost(const struct settings *s, struct metric_contest c, struct contest_words words,
                         const char *what)
{
    if (!loses(c)) return;
    log_line(LOG_WARN, "eval", "%s: %s have a lower recall than %s: %.4f against %.4f at %zu; %s", what, words.feed,
             words.rival, c.feed, c.rival, s->metrics.top_k.v[0],
             is_blended(s) ? log_remedy("WEIGHTS", "`mtps weights RUN` fits the feed's weights again, and "
                                                   "docs/serve/retrieval.md says what else helps")
                           : "docs/serve/retrieval.md says what helps");
}

/* Warns if the served recommendations have a lower recall than the retrieval task has without ranking, or than a
 * list of the most popular items. The gap to the popular items has no exact standard error, since that would need
 * each user's recalls from the workers. In its place this uses the larger of two known ones: the standard error of
 * the retrieval task's lead over the popular items, and that of the served recall. */
static void warn_of_feed(const struct settings *s, const struct metric_result *m, const char *what)
{
    const struct metric_retrieval *r = &m->retrieval;
    double alone = m->top[0].recall, served = r->served[0].recall;
    /* If a named score orders the served lists, the recall of the model alone says nothing about them. */
    if (isnan(served) && s->ranking.scores.n) return;
    double feed = isnan(served) ? alone : served;
    struct contest_words words = {s->ranking.scores.n ? "the feed's lists" : "the model's lists", "the model alone"};
    if (is_blended(s))
        warn_if_lost(s, (struct metric_contest){feed, alone, r->served_error}, words, what);
    else if (s->ranking.scores.n && served < LEAST_KEPT * alone)
        warn_of_ranking(s, m->top[0].k, alone, served, what);
    const struct metric_contest lately = {feed, r->lately[0].recall, fmax(r->lately_error, r->served_error)};
    const struct metric_contest popular = {feed, r->popular[0].recall, fmax(r->popular_error, r->served_error)};
    bool is_lately_better = lately.rival > popular.rival;
    words.rival = is_lately_better ? "the items that are popular lately" : "the most popular items";
    warn_if_lost(s, is_lately_better ? lately : popular, words, what);
}

static void warn_of_new_items(const struct metric_result *m, const char *what)
{
    enum { LEAST_JUDGED_USERS = 30 };
    const struct metric_new_items *n = &m->new_items;
    if (n->users >= LEAST_JUDGED_USERS && n->cosine.recall - n->model.recall > 2 * n->recall_error)
        log_line(LOG_WARN, "eval",
                 "%s: among new items, the model has a lower recall than the cosine of "
                 "their vectors: %.4f against %.4f at %zu; docs/serve/new-videos.md says what helps",
                 what, n->model.recall, n->cosine.recall, m->top[0].k);
}

void recall_warn(const struct settings *s, const struct metric_result *results, const char *what)
{
    static const struct contest_words buy_again = {"the lists for \"buy again\"", "the users' own items"};
    static const struct contest_words discover = {"the lists for \"discover\"", "the items that are popular lately"};
    if (!s->retrieve || !results[s->n_ranking_tasks].retrieval.users) return;
    const struct metric_result *m = &results[s->n_ranking_tasks];
    warn_of_targets(s, &m->retrieval, what);
    warn_of_feed(s, m, what);
    warn_of_new_items(m, what);
    warn_if_lost(s, m->retrieval.repeats.buy_again, buy_again, what);
    warn_if_lost(s, m->retrieval.repeats.discover, discover, what);
}
