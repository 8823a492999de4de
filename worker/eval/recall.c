/* Sums over users are integers, so they do not depend on who adds them. */
#include "worker/eval/recall.h"

#include <math.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/smaller.h"
#include "common/config/seen.h"
#include "common/math/fmath.h"
#include "common/math/gemm/gemm.h"
#include "common/math/optim.h"
#include "data/feature/list_rules.h"
#include "data/prepared/retrieval/popularity.h"
#include "worker/eval/top_items.h"

#define WHAT "the metrics of retrieval"

/* A metric of 1 as an integer. The sums hold 2^28 users. */
static const double UNIT = 0x1p36;

enum ranker { BY_MODEL, BY_POPULARITY, BY_LATELY, N_RANKERS };

/* The kinds of targets that are counted. */
enum target_kind { TARGET_UNREACHABLE, TARGET_SEEN, TARGET_OF_UNKNOWN, N_TARGET_KINDS };

struct hits {
    double found, gain; /* recall and nDCG, each times the number of targets */
};

struct totals {
    uint64_t users, rows;
    uint64_t not_finite; /* workers that have met such a number */
    struct {
        uint64_t recall, ndcg;
    } sums[N_RANKERS][MOST_TOP_K];
    uint64_t shares[N_TARGET_KINDS];
};

struct recall_thread {
    struct top_items top;
    uint32_t *best_ranks; /* [N_RANKERS, n_items] in any list, from 0; or UINT32_MAX */
    bool *is_seen;        /* [n_items] false between two queries */
};

struct recall {
    const struct scorer_spec *spec;
    size_t task; /* among the retrieval tasks */
    struct sizes_cfg top_k;
    size_t longest; /* of the lists */
    struct queries queries;
    struct item_vectors items;
    float *packed, *users;
    const struct row_choice *rows; /* or NULL */
    bool *is_known;                /* [n_queries] */
    uint32_t *orders[N_RANKERS];   /* [n_items] places; the model has none */
    uint32_t *n_seen_targets;      /* [n_queries] */
    double *gains, *ideal; /* [longest + 1] of each rank, and of all ranks before it */
    struct hits *hits;     /* [n_queries, N_RANKERS, top_k.n] */
    struct recall_thread *threads;
    size_t n_threads;
    atomic_size_t next; /* query */
    struct totals totals;
    struct user_recall *by_user; /* of this worker */
    struct arena arena;
};

struct metric_result recall_unmeasured(uint64_t rows)
{
    return (struct metric_result){.auc = NAN,
                                  .logloss = NAN,
                                  .pcoc = NAN,
                                  .gauc = NAN,
                                  .mae = NAN,
                                  .rmse = NAN,
                                  .xauc = NAN,
                                  .gxauc = NAN,
                                  .label_mean = NAN,
                                  .label_variance = NAN,
                                  .positives = (double)rows,
                                  .rows = rows};
}

/* ---- preparing ---- */

static int compare_popularity(const void *a, const void *b, void *popularity)
{
    const uint64_t *keys = popularity;
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    if (keys[x] != keys[y]) return keys[x] > keys[y] ? -1 : 1;
    return (x > y) - (x < y);
}

static enum status order_items(struct recall *r, const struct catalogue *c,
                               enum ranker ranker, struct error *err)
{
    size_t n = r->items.n;
    float *weights;
    uint64_t *keys;
    ARENA_ARRAY(&r->arena, r->orders[ranker], n);
    ARENA_ARRAY(&r->arena, weights, n);
    ARENA_ARRAY(&r->arena, keys, n);
    TRY(arena_status(&r->arena, WHAT, err));
    TRY((ranker == BY_LATELY ? popularity_lately : popularity_ever)(c, weights, err));
    for (uint32_t i = 0; i < n; i++) {
        r->orders[ranker][i] = i;
        keys[i] = list_popularity(weights[i], catalogue_count(c, i));
    }
    qsort_r(r->orders[ranker], n, sizeof(uint32_t), compare_popularity, keys);
    return ST_OK;
}

/* The rows before data.eval that were not learnt; NULL if there are none, or if the lists are not for
 * data.eval. */
static const struct catalogue *earlier_rest(const struct scorer_spec *spec)
{
    const struct session *s = spec->session;
    const struct catalogue *rest = catalogue_rest(s->catalogue, REST_BEFORE_EVAL);
    return rest && catalogue_size(rest) && spec->data == s->eval ? rest : NULL;
}

static enum status order_lately(struct recall *r, struct error *err)
{
    struct catalogue *c = r->spec->session->catalogue;
    if (!earlier_rest(r->spec)) return order_items(r, c, BY_LATELY, err);
    TRY(catalogue_with_rests(c, REST_BEFORE_EVAL, &c, err));
    enum status st = order_items(r, c, BY_LATELY, err);
    catalogue_destroy(c);
    return st;
}

static enum status make_tables(struct recall *r, struct error *err)
{
    TRY(order_items(r, r->spec->session->catalogue, BY_POPULARITY, err));
    TRY(order_lately(r, err));
    ARENA_ARRAY(&r->arena, r->is_known, r->queries.n);
    ARENA_ARRAY(&r->arena, r->n_seen_targets, r->queries.n);
    ARENA_ARRAY(&r->arena, r->gains, r->longest + 1);
    ARENA_ARRAY(&r->arena, r->ideal, r->longest + 1);
    ARENA_ARRAY(&r->arena, r->hits, r->queries.n * N_RANKERS * r->top_k.n);
    TRY(arena_status(&r->arena, WHAT, err));
    for (size_t rank = 0; rank < r->longest; rank++) {
        r->gains[rank] = 1 / fmath_log2((double)rank + 2);
        r->ideal[rank + 1] = r->ideal[rank] + r->gains[rank];
    }
    return ST_OK;
}

static enum status make_threads(struct recall *r, struct error *err)
{
    size_t n_threads = threads_size(r->spec->threads), n = r->items.n;
    ARENA_ARRAY(&r->arena, r->threads, n_threads);
    TRY(arena_status(&r->arena, WHAT, err));
    r->n_threads = n_threads;
    for (struct recall_thread *t = r->threads; t < r->threads + n_threads; t++) {
        ARENA_WITH(mem_array, &r->arena, t->best_ranks, N_RANKERS * n);
        ARENA_ARRAY(&r->arena, t->is_seen, n);
        TRY(arena_status(&r->arena, WHAT, err));
        memset(t->best_ranks, 0xff, N_RANKERS * n * sizeof *t->best_ranks);
        TRY(top_items_open(r->longest, r->queries.most_seen, &t->top, err));
    }
    return ST_OK;
}

static enum status compute_side(const struct recall *r, enum model_side side,
                                struct rows_of_side rows, float *vectors, float *bias,
                                struct error *err)
{
    const struct scorer_spec spec = {.session = r->spec->session,
                                     .client = r->spec->client,
                                     .crew = r->spec->crew,
                                     .threads = r->spec->threads,
                                     .vectors = &side,
                                     .side_rows = &rows};
    return scorer_side(&spec, vectors, bias, err);
}

static void pack_items(void *recall, size_t thread)
{
    const struct recall *r = recall;
    const struct gemm_operand b = {r->items.vectors, r->items.width, true};
    gemm_pack(b, r->items.width, r->items.n, thread, r->n_threads, r->packed);
}

static enum status compute_vectors(struct recall *r, struct error *err)
{
    size_t n = r->items.n, width = r->items.width,
           n_packed = gemm_packed_floats(width, n);
    float *vectors, *bias;
    r->items.vectors = ARENA_WITH(mem_array, &r->arena, vectors, n * width);
    r->items.bias = ARENA_WITH(mem_array, &r->arena, bias, n);
    if (n_packed) r->items.packed = ARENA_WITH(mem_huge, &r->arena, r->packed, n_packed);
    ARENA_WITH(mem_array, &r->arena, r->users, r->queries.n * width);
    TRY(arena_status(&r->arena, WHAT, err));
    const struct rows_of_side items = {r->spec->session->items->store, NULL, r->task};
    TRY(compute_side(r, SIDE_ITEM, items, vectors, bias, err));
    if (n_packed) threads_run(r->spec->threads, "retrieve", pack_items, r);
    const struct rows_of_side users = {r->queries.store, r->is_known, r->task};
    TRY(compute_side(r, SIDE_USER, users, r->users, NULL, err));
    r->totals.not_finite = !optim_is_finite(n * width, vectors) ||
                           !optim_is_finite(n, bias) ||
                           !optim_is_finite(r->queries.n * width, r->users);
    for (size_t i = 0; r->spec->hidden_items && i < n; i++)
        if (r->spec->hidden_items[i]) bias[i] = NAN;
    return ST_OK;
}

/* ---- the lists of the queries ---- */

static bool is_target(const struct recall *r, const struct query *q, uint32_t place)
{
    const uint32_t *places = r->queries.places + q->first;
    size_t low = 0;
    for (size_t left = q->n_known; left > 1; left -= left / 2)
        low += places[low + left / 2] <= place ? left / 2 : 0;
    return q->n_known && places[low] == place;
}

static void note_list(const struct recall *r, struct recall_thread *t, size_t query,
                      enum ranker ranker, const struct top_list *list)
{
    const struct query *q = &r->queries.v[query];
    struct hits *hits = r->hits + (query * N_RANKERS + ranker) * r->top_k.n;
    uint32_t *best_ranks = t->best_ranks + ranker * r->items.n;
    for (uint32_t rank = 0; rank < list->n; rank++) {
        uint32_t place = list->v[rank].place;
        if (rank < best_ranks[place]) best_ranks[place] = rank;
        if (!is_target(r, q, place)) continue;
        for (size_t i = 0; i < r->top_k.n; i++) {
            hits[i].found += rank < r->top_k.v[i];
            hits[i].gain += rank < r->top_k.v[i] ? r->gains[rank] : 0;
        }
    }
    for (size_t i = 0; i < r->top_k.n; i++)
        hits[i].gain *= q->n_targets / r->ideal[smaller(q->n_targets, r->top_k.v[i])];
}

static void list_popular(const struct recall *r, const struct recall_thread *t,
                         enum ranker ranker, struct top_list *list)
{
    const uint32_t *order = r->orders[ranker];
    list->n = 0;
    for (size_t i = 0; i < r->items.n && list->n < r->longest; i++)
        if (!t->is_seen[order[i]]) list->v[list->n++].place = order[i];
}

/* The list is the model's at first. */
static void note_query(struct recall *r, struct recall_thread *t, size_t query,
                       struct top_list *list)
{
    const struct query *q = &r->queries.v[query];
    for (size_t i = 0; i < list->n_excluded; i++) t->is_seen[list->excluded[i]] = true;
    for (size_t i = 0; i < q->n_known; i++)
        r->n_seen_targets[query] += t->is_seen[r->queries.places[q->first + i]];
    if (!r->is_known[query]) list_popular(r, t, BY_LATELY, list);
    note_list(r, t, query, BY_MODEL, list);
    for (enum ranker ranker = BY_POPULARITY; ranker < N_RANKERS; ranker++) {
        list_popular(r, t, ranker, list);
        note_list(r, t, query, ranker, list);
    }
    for (size_t i = 0; i < list->n_excluded; i++) t->is_seen[list->excluded[i]] = false;
}

static void rank_queries(void *recall, size_t thread)
{
    struct recall *r = recall;
    struct recall_thread *t = &r->threads[thread];
    struct top_list *lists = t->top.lists;
    for (size_t first;
         (first = atomic_fetch_add(&r->next, TOP_QUERIES)) < r->queries.n;) {
        size_t n = smaller(TOP_QUERIES, r->queries.n - first);
        for (size_t q = 0; q < n; q++)
            lists[q].n_excluded = queries_seen(&r->queries, first + q, lists[q].excluded);
        top_items_find(&t->top, &r->items, r->users + first * r->items.width, n);
        for (size_t q = 0; q < n; q++) note_query(r, t, first + q, &lists[q]);
    }
}

/* ---- adding up ---- */

/* sums[N_RANKERS, top_k.n] are those of the user's queries. */
static void add_user(struct recall *r, size_t user, const struct hits *sums,
                     double targets)
{
    const size_t n = r->top_k.n;
    for (size_t ranker = 0; ranker < N_RANKERS; ranker++)
        for (size_t k = 0; k < n; k++) {
            const struct hits *h = &sums[ranker * n + k];
            r->totals.sums[ranker][k].recall +=
                (uint64_t)(h->found / targets * UNIT + 0.5);
            r->totals.sums[ranker][k].ndcg += (uint64_t)(h->gain / targets * UNIT + 0.5);
        }
    r->by_user[user] = (struct user_recall){
        r->queries.users.keys[user], (float)(sums[BY_MODEL * n].found / targets),
        (float)(sums[BY_POPULARITY * n].found / targets), NAN};
}

/* targets[n_users] are the numbers of each user's. */
static void add_shares(struct recall *r, const double *targets)
{
    for (size_t i = 0; i < r->queries.n; i++) {
        const struct query *q = &r->queries.v[i];
        const double counts[N_TARGET_KINDS] = {
            [TARGET_UNREACHABLE] =
                (double)(q->n_targets - q->n_known + r->n_seen_targets[i]),
            [TARGET_SEEN] = r->n_seen_targets[i],
            [TARGET_OF_UNKNOWN] = r->is_known[i] ? 0 : q->n_targets};
        for (size_t kind = 0; kind < N_TARGET_KINDS; kind++)
            r->totals.shares[kind] +=
                (uint64_t)(counts[kind] / targets[q->user] * UNIT + 0.5);
    }
}

static enum status add_known_users(struct recall *r, struct error *err)
{
    const struct queries *queries = &r->queries;
    double *found, *targets;
    ARENA_ARRAY(&r->arena, found, queries->users.n);
    ARENA_ARRAY(&r->arena, targets, queries->users.n);
    TRY(arena_status(&r->arena, WHAT, err));
    for (size_t q = 0; q < queries->n; q++) {
        size_t user = queries->v[q].user;
        if (!r->is_known[q]) continue;
        found[user] += r->hits[(q * N_RANKERS + BY_MODEL) * r->top_k.n].found;
        targets[user] += queries->v[q].n_targets;
        r->by_user[user].when_known = (float)(found[user] / targets[user]);
    }
    return ST_OK;
}

static enum status add_users(struct recall *r, struct error *err)
{
    const struct queries *queries = &r->queries;
    const size_t n = N_RANKERS * r->top_k.n, n_users = queries->users.n;
    struct hits *sums;
    double *targets;
    ARENA_ARRAY(&r->arena, sums, n_users * n);
    ARENA_ARRAY(&r->arena, targets, n_users);
    ARENA_ARRAY(&r->arena, r->by_user, n_users);
    TRY(arena_status(&r->arena, WHAT, err));
    for (size_t q = 0; q < queries->n; q++) {
        size_t user = queries->v[q].user;
        targets[user] += queries->v[q].n_targets;
        for (size_t i = 0; i < n; i++) {
            sums[user * n + i].found += r->hits[q * n + i].found;
            sums[user * n + i].gain += r->hits[q * n + i].gain;
        }
    }
    for (size_t user = 0; user < n_users; user++)
        add_user(r, user, sums + user * n, targets[user]);
    add_shares(r, targets);
    r->totals.users = n_users;
    r->totals.rows = queries->n_rows;
    return add_known_users(r, err);
}

static void take_best_ranks(const struct recall *r, const uint32_t *other)
{
    uint32_t *own = r->threads[0].best_ranks;
    for (size_t i = 0; i < N_RANKERS * r->items.n; i++)
        if (other[i] < own[i]) own[i] = other[i];
}

static enum status measure_share(struct recall *r, uint64_t one_in, struct error *err)
{
    const struct session *s = r->spec->session;
    const struct queries_spec spec = {.data = r->spec->data,
                                      .task = s->spec.settings->n_ranking_tasks + r->task,
                                      .fit = s->fit,
                                      .catalogue = s->catalogue,
                                      .items = s->items,
                                      .histories = &s->histories,
                                      .user_side = s->tables->side[SIDE_USER],
                                      .part = one_in * r->spec->crew->worker,
                                      .n_parts = one_in * r->spec->crew->n_workers,
                                      .choice = r->rows};
    TRY(queries_open(&spec, &r->queries, err));
    TRY(make_tables(r, err));
    TRY(make_threads(r, err));
    if (r->queries.n && r->items.n) TRY(compute_vectors(r, err));
    if (r->items.n) threads_run(r->spec->threads, "retrieve", rank_queries, r);
    for (size_t i = 1; i < r->n_threads; i++)
        take_best_ranks(r, r->threads[i].best_ranks);
    return add_users(r, err);
}

static enum status take_share(void *recall, size_t from, struct text bytes,
                              UNUSED struct error *err)
{
    struct recall *r = recall;
    const struct totals *other = (const void *)bytes.s;
    if (!from) return ST_OK;
    r->totals.users += other->users;
    r->totals.rows += other->rows;
    r->totals.not_finite += other->not_finite;
    for (size_t kind = 0; kind < N_TARGET_KINDS; kind++)
        r->totals.shares[kind] += other->shares[kind];
    for (size_t ranker = 0; ranker < N_RANKERS; ranker++)
        for (size_t k = 0; k < r->top_k.n; k++) {
            r->totals.sums[ranker][k].recall += other->sums[ranker][k].recall;
            r->totals.sums[ranker][k].ndcg += other->sums[ranker][k].ndcg;
        }
    take_best_ranks(r, (const void *)(other + 1));
    return ST_OK;
}

static double mean_over_users(const struct recall *r, uint64_t sum)
{
    if (!r->totals.users) return NAN;
    return (double)sum / (UNIT * (double)r->totals.users);
}

static struct metric_top mean_of(const struct recall *r, enum ranker ranker, size_t i)
{
    return (struct metric_top){.k = r->top_k.v[i],
                               .ndcg = mean_over_users(r, r->totals.sums[ranker][i].ndcg),
                               .recall =
                                   mean_over_users(r, r->totals.sums[ranker][i].recall)};
}

static bool are_lists_served(const struct scorer_spec *spec)
{
    const struct settings *s = spec->session->spec.settings;
    size_t n_own_counters = s->data.n_counters - (seen_items(&s->data) != NULL),
           n_columns;
    catalogue_columns(spec->session->catalogue, &n_columns);
    bool counters_move = n_own_counters && seen_clock(&s->data);
    bool cells_move = n_columns > 1 && earlier_rest(spec);
    bool has_unfit_items =
        spec->session->items->n_bad_cells > 0; /* which a server leaves out */
    return !s->ranking.scores.n && !counters_move && !cells_move && !has_unfit_items;
}

static double coverage_of(const struct recall *r, enum ranker ranker, size_t i)
{
    const uint32_t *best_ranks = r->threads[0].best_ranks + ranker * r->items.n;
    size_t n = 0;
    for (size_t place = 0; place < r->items.n; place++)
        n += best_ranks[place] < r->top_k.v[i];
    return n ? (double)n / (double)r->items.n : 0;
}

static struct metric_result result_of(const struct recall *r)
{
    struct metric_result m = recall_unmeasured(r->totals.rows);
    m.retrieval.users = r->totals.users;
    m.retrieval.unreachable = mean_over_users(r, r->totals.shares[TARGET_UNREACHABLE]);
    m.retrieval.seen = mean_over_users(r, r->totals.shares[TARGET_SEEN]);
    m.retrieval.unknown = mean_over_users(r, r->totals.shares[TARGET_OF_UNKNOWN]);
    m.n_top = r->top_k.n;
    for (size_t i = 0; i < m.n_top; i++) {
        m.top[i] = mean_of(r, BY_MODEL, i);
        m.retrieval.popular[i] = mean_of(r, BY_POPULARITY, i);
        m.retrieval.lately[i] = mean_of(r, BY_LATELY, i);
        m.retrieval.served[i] = m.top[i];
        if (r->task > 0 || !are_lists_served(r->spec))
            m.retrieval.served[i].recall = m.retrieval.served[i].ndcg = NAN;
        m.retrieval.coverage[i] = coverage_of(r, BY_MODEL, i);
        m.retrieval.popular_coverage[i] = coverage_of(r, BY_POPULARITY, i);
    }
    return m;
}

static enum status combine(struct recall *r, const struct team *team,
                           struct metric_result *out, struct error *err)
{
    struct buffer message = {0};
    buffer_add(&message, &r->totals, sizeof r->totals);
    buffer_add(&message, r->threads[0].best_ranks,
               N_RANKERS * r->items.n * sizeof(uint32_t));
    enum status st = team_gather(team, &message, take_share, r, err);
    *out = result_of(r);
    buffer_clear(&message);
    buffer_add(&message, out, sizeof *out);
    if (st == ST_OK) st = team_tell(team, &message, err);
    if (st == ST_OK) memcpy(out, message.text, sizeof *out);
    buffer_close(&message);
    return st;
}

void user_recalls_close(struct user_recalls *u)
{
    mem_free(u->v);
    *u = (struct user_recalls){0};
}

static enum status take_users(void *user_recalls, UNUSED size_t from, struct text bytes,
                              struct error *err)
{
    struct user_recalls *all = user_recalls;
    size_t n = bytes.n / sizeof *all->v;
    TRY(ARRAY_NEED(all->v, all->capacity, all->n + n, WHAT, err));
    if (n) memcpy(all->v + all->n, bytes.s, bytes.n);
    all->n += n;
    return ST_OK;
}

static int compare_users(const void *a, const void *b)
{
    const struct user_recall *x = a, *y = b;
    return (x->user > y->user) - (x->user < y->user);
}

static enum status gather_users(const struct recall *r, const struct team *team,
                                struct user_recalls *out, struct error *err)
{
    struct buffer message = {0};
    buffer_add(&message, r->by_user, r->queries.users.n * sizeof *r->by_user);
    out->n = 0;
    out->is_finite = !r->totals.not_finite;
    enum status st = team_gather(team, &message, take_users, out, err);
    if (out->n) qsort(out->v, out->n, sizeof *out->v, compare_users);
    buffer_close(&message);
    return st;
}

static enum status measure(const struct scorer_spec *spec, size_t task, uint64_t one_in,
                           const struct row_choice *rows, struct metric_result *out,
                           struct user_recalls *users, struct error *err)
{
    const struct session *s = spec->session;
    const struct team team = crew_team(spec->crew);
    struct recall r = {.spec = spec,
                       .task = task,
                       .rows = rows,
                       .top_k = s->spec.settings->metrics.top_k,
                       .items = {.n = catalogue_size(s->catalogue),
                                 .width = model_retrieval_width(s->model)}};
    for (size_t i = 0; i < r.top_k.n; i++)
        if (r.top_k.v[i] > r.longest) r.longest = r.top_k.v[i];
    enum status st = team_agree(&team, measure_share(&r, one_in, err), err);
    if (st == ST_OK) st = combine(&r, &team, out, err);
    if (st == ST_OK && users) st = gather_users(&r, &team, users, err);
    for (size_t i = 0; i < r.n_threads; i++) top_items_close(&r.threads[i].top);
    queries_close(&r.queries);
    arena_close(&r.arena);
    return st;
}

enum status recall_measure(const struct scorer_spec *spec, size_t task, uint64_t one_in,
                           struct metric_result *out, struct user_recalls *users,
                           struct error *err)
{
    return measure(spec, task, one_in, NULL, out, users, err);
}

enum status recall_measure_tasks(const struct scorer_spec *spec,
                                 const struct row_choice *rows,
                                 struct metric_result *results, struct error *err)
{
    const struct settings *s = spec->session->spec.settings;
    for (size_t k = s->n_ranking_tasks; k < s->n_tasks; k++)
        TRY(measure(spec, k - s->n_ranking_tasks, 1, rows, &results[k], NULL, err));
    return ST_OK;
}
