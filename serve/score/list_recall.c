/* Asks a bundle for recommended lists and measures their recall. Asking is most of the work, so no list is asked for
 * twice, or if it cannot contain a test item. */
#include "serve/score/list_recall.h"

#include <string.h>

#include "common/base/log.h"
#include "common/config/seen.h"
#include "model/metrics/list_hits.h"
#include "serve/infer/recommend/items.h"
#include "serve/infer/recommend/recommender.h"
#include "serve/score/own_items.h"

/* The lists whose hits are counted for each query. BUY_AGAIN is the model's list if it may repeat the user's past
 * items, and OWN_ITEMS, just those past items, is its baseline. DISCOVER is the model's list without the past items,
 * and POPULAR_OTHERS, the popular items that the user has not had, is its baseline. From FIRST_SERVED on come the
 * lists as they are served, one for each task and each length K. */
enum slot { BUY_AGAIN, OWN_ITEMS, DISCOVER, POPULAR_OTHERS, FIRST_SERVED };

struct measuring {
    struct list_queries queries;
    struct sizes_cfg top_k;
    size_t n_tasks, n_slots;
    struct user_pasts *pasts; /* the users' earlier items; NULL: repeats are not measured */
    bool knows_all_seen;      /* the bundle stores every item that a user has had */
    enum slot served_as;      /* BUY_AGAIN or DISCOVER, if that list is the served one and needs no request */
    struct list_hits *hits;   /* [queries.n, n_slots] */
    bool *is_target;          /* [n_threads, items] whether each item of a list is one that the user went on to have */
    struct arena arena;
};

/* ---- one query ---- */

struct targets {
    uint64_t tasks;                 /* a bit for each task whose positive items count as hits */
    const struct own_items *unless; /* items that do not count as hits; or NULL */
};

struct target_count {
    size_t n;
    bool is_reachable; /* the catalogue has at least one of the query's test items */
};

static bool counts(struct targets t, const struct logged_row *row)
{
    if (!row || !(row->tasks & t.tasks)) return false;
    return !t.unless || !own_items_have(t.unless, row->item);
}

static struct target_count count_targets(const struct measuring *m, const struct list_query *query, struct targets t)
{
    struct target_count count = {0};
    for (size_t i = query->first; i < query->end; i++) {
        const struct logged_row *row = &m->queries.rows.v[i];
        if (!counts(t, row)) continue;
        count.n++;
        count.is_reachable = count.is_reachable || key_set_find(&m->queries.items->keys, row->item) != SET_NONE;
    }
    return count;
}

static struct list_hits judge(const struct measuring *m, const struct list_turn *turn, struct id_list list,
                              struct targets t, size_t k)
{
    bool *is_target = m->is_target + turn->thread * m->queries.items->n;
    size_t n_targets = count_targets(m, turn->query, t).n;
    if (!n_targets) return (struct list_hits){0};
    for (size_t i = 0; i < list.n; i++)
        is_target[i] = counts(t, list_queries_target(&m->queries, turn->query, &list.v[i]));
    return list_hits_of((struct judged_list){is_target, list.n, n_targets}, k);
}

static enum status ask_feed(const struct measuring *m, const struct list_turn *turn, struct mtps_query query,
                            struct targets t, struct id_list *out, struct error *err)
{
    struct mtps_recommendations list = {0};
    query.user = turn->query->request;
    if (count_targets(m, turn->query, t).is_reachable) TRY(recommender_run(turn->scorer, &query, &list, err));
    *out = (struct id_list){list.items, list.n};
    return ST_OK;
}

/* Makes the query for a list without the items that the user has had. If the bundle does not store all of those, the
 * query lists them as excluded, as an application would have to. */
static struct mtps_query query_for_new(const struct measuring *m, struct own_items *own)
{
    if (m->knows_all_seen) return (struct mtps_query){.top_k = m->top_k.v[0], .keeps_seen = MTPS_DROP_SEEN};
    const struct id_list had = own_items_all(own);
    return (struct mtps_query){.top_k = m->top_k.v[0], .excluded = had.v, .n_excluded = had.n};
}

/* Counts one query's hits in four lists: the model's list that may repeat the user's past items (buy again), its
 * list without them (discover), and the baseline of each. `list` is the list as it is served, with the first length
 * in metrics.top_k. It is valid only until the scorer's next request. */
static enum status compare(const struct measuring *m, const struct list_turn *turn, struct id_list list,
                           struct error *err)
{
    struct list_hits *hits = m->hits + turn->index * m->n_slots;
    struct own_items *own = own_items_of(m->pasts, turn->thread, turn->query);
    const struct targets all = {.tasks = 1}, unseen = {.tasks = 1, .unless = own};
    size_t k = m->top_k.v[0];
    hits[OWN_ITEMS] = judge(m, turn, own_items_best(own, k), all, k);
    hits[POPULAR_OTHERS] = judge(m, turn, own_items_popular_others(own, k), unseen, k);
    if (m->served_as != DISCOVER) TRY(ask_feed(m, turn, query_for_new(m, own), unseen, &list, err));
    hits[DISCOVER] = judge(m, turn, list, unseen, k);
    hits[BUY_AGAIN] = hits[FIRST_SERVED];
    if (m->served_as == BUY_AGAIN) return ST_OK;
    const struct mtps_query again = {.top_k = k, .keeps_seen = MTPS_KEEP_SEEN};
    TRY(ask_feed(m, turn, again, all, &list, err));
    hits[BUY_AGAIN] = judge(m, turn, list, all, k);
    return ST_OK;
}

static size_t served_slot(const struct measuring *m, size_t task, size_t j)
{
    return FIRST_SERVED + task * m->top_k.n + j;
}

/* Asks for a query's lists, and judges them. A shorter list need not be the beginning of a longer one, so each
 * length is a request. */
static enum status ask(void *measuring, const struct list_turn *turn, struct error *err)
{
    const struct measuring *m = measuring;
    struct list_hits *hits = m->hits + turn->index * m->n_slots;
    for (size_t j = 0; j < m->top_k.n; j++) {
        const struct mtps_query query = {.top_k = m->top_k.v[j]};
        struct id_list list;
        TRY(ask_feed(m, turn, query, (struct targets){.tasks = UINT64_MAX}, &list, err));
        for (size_t task = 0; task < m->n_tasks; task++) {
            const struct targets own = {.tasks = UINT64_C(1) << task};
            hits[served_slot(m, task, j)] = judge(m, turn, list, own, query.top_k);
        }
        if (j == 0 && m->pasts) TRY(compare(m, turn, list, err));
    }
    return ST_OK;
}

/* ---- means over users ---- */

/* Sums the hits of one kind of list (`slot`) over the queries of a user, which begin at `first`. */
static struct list_hits sum_of_user(const struct measuring *m, size_t first, size_t slot)
{
    struct list_hits sum = {0};
    for (size_t i = first, end = list_queries_next_user(&m->queries, first); i < end; i++)
        list_hits_add(&sum, m->hits[i * m->n_slots + slot]);
    return sum;
}

static struct list_means means_of(const struct measuring *m, size_t slot)
{
    struct list_means means = {0};
    for (size_t i = 0; i < m->queries.n; i = list_queries_next_user(&m->queries, i))
        list_means_add(&means, sum_of_user(m, i, slot));
    return means;
}

static struct metric_contest contest_of(const struct measuring *m, enum slot feed, enum slot rival)
{
    struct user_mean lead = {0};
    for (size_t i = 0; i < m->queries.n; i = list_queries_next_user(&m->queries, i)) {
        const struct list_hits a = sum_of_user(m, i, feed), b = sum_of_user(m, i, rival);
        if (a.targets > 0) user_mean_add(&lead, (a.found - b.found) / a.targets);
    }
    return (struct metric_contest){.feed = user_mean_value(means_of(m, feed).recall),
                                   .rival = user_mean_value(means_of(m, rival).recall),
                                   .error = user_mean_error(lead)};
}

static double share_of_repeats(const struct measuring *m)
{
    struct user_mean share = {0};
    for (size_t i = 0; i < m->queries.n;) {
        size_t n = 0, n_new = 0;
        for (size_t end = list_queries_next_user(&m->queries, i); i < end; i++) {
            const struct list_query *q = &m->queries.v[i];
            n += count_targets(m, q, (struct targets){1, NULL}).n;
            n_new += count_targets(m, q, (struct targets){1, own_items_of(m->pasts, 0, q)}).n;
        }
        if (n) user_mean_add(&share, (double)(n - n_new) / (double)n);
    }
    return user_mean_value(share);
}

/* ---- the whole ---- */

static void choose_requests(struct measuring *m)
{
    const struct settings *bundle = m->queries.spec->model->settings;
    const struct counter_cfg *all = seen_items(&bundle->data);
    const char *seen = bundle->retrieve->seen.text;
    m->knows_all_seen = all && seen && !strcmp(seen, all->name);
    if (!seen || bundle->retrieve->keep_seen)
        m->served_as = BUY_AGAIN;
    else
        m->served_as = m->knows_all_seen ? DISCOVER : FIRST_SERVED;
}

/* Sets m->pasts and *share if users come back to items that they have had. Training files that cannot be read are no
 * error, because only the baseline of the user's own items needs them. */
static enum status look_for_repeats(struct measuring *m, double *share, struct error *err)
{
    const struct list_recall_spec *spec = m->queries.spec;
    if (!spec->trained || !list_user_column(spec->model)) return ST_OK;
    enum status st = user_pasts_create(&m->queries, &m->pasts, err);
    if (st == ST_STOPPED) return st;
    if (st != ST_OK) log_line(LOG_INFO, "eval", "the feed is not compared with the users' own items: %s", err->text);
    double found = st == ST_OK ? share_of_repeats(m) : 0;
    if (spec->settings->retrieve->keep_seen ? found > 0 : found >= LIST_LEAST_REPEATS) {
        *share = found;
        return ST_OK;
    }
    user_pasts_destroy(m->pasts);
    m->pasts = NULL;
    return ST_OK;
}

static enum status measure(struct measuring *m, struct list_recall *out, struct error *err)
{
    m->n_slots = served_slot(m, m->n_tasks, 0);
    ARENA_ARRAY(&m->arena, m->hits, m->queries.n * m->n_slots);
    ARENA_ARRAY(&m->arena, m->is_target, m->queries.n_threads * m->queries.items->n);
    TRY(arena_status(&m->arena, "the lists of the evaluation", err));
    if (m->queries.n_thinned)
        log_line(LOG_INFO, "eval",
                 "%zu of the users made far more requests than the others, "
                 "so the served lists are measured on a sample of those requests",
                 m->queries.n_thinned);
    choose_requests(m);
    TRY(look_for_repeats(m, &out->repeats.share, err));
    TRY(list_queries_ask(&m->queries, ask, m, err));
    for (size_t task = 0; task < m->n_tasks; task++)
        for (size_t j = 0; j < m->top_k.n; j++) {
            const struct list_means means = means_of(m, served_slot(m, task, j));
            out->served[task][j] = list_means_value(&means, m->top_k.v[j]);
        }
    out->error = user_mean_error(means_of(m, FIRST_SERVED).recall);
    if (!m->pasts) return ST_OK;
    out->repeats.buy_again = contest_of(m, BUY_AGAIN, OWN_ITEMS);
    out->repeats.discover = contest_of(m, DISCOVER, POPULAR_OTHERS);
    return ST_OK;
}

enum status list_recall_measure(const struct list_recall_spec *spec, struct list_recall *out, struct error *err)
{
    struct measuring m = {.top_k = spec->settings->metrics.top_k, .n_tasks = 1 + spec->n_later};
    *out = (struct list_recall){0};
    enum status st = list_queries_open(spec, &m.queries, err);
    if (st == ST_OK) st = measure(&m, out, err);
    if (st == ST_OK) out->early = list_queries_early_share(&m.queries);
    user_pasts_destroy(m.pasts);
    list_queries_close(&m.queries);
    arena_close(&m.arena);
    return st;
}
