/* Measures a retrieval task (recall.h). The catalogue passes by in slices, and each query keeps its best items so
 * far. So a worker never holds the vectors of a large catalogue. */
#include "worker/eval/recall.h"

#include <assert.h>
#include <math.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/phase.h"
#include "common/base/smaller.h"
#include "common/config/seen.h"
#include "common/math/gemm/gemm.h"
#include "common/math/optim.h"
#include "data/feature/list_rules.h"
#include "data/prepared/retrieval/popularity.h"
#include "model/metrics/list_hits.h"
#include "worker/eval/evaluation_bytes.h"
#include "worker/eval/new_items.h"
#include "worker/eval/top_items.h"

#define WHAT "the metrics of retrieval"

enum { SLICE_BYTES = 8 << 20 }; /* the least bytes of vectors in a slice of the catalogue */

enum ranker { BY_MODEL, BY_POPULARITY, BY_LATELY, N_RANKERS };

/* Kinds of test items, whose shares are reported beside the recall: items that can never be recommended to the user,
 * items that the user has already seen, and items of users whom the model does not know. */
enum target_kind { TARGET_UNREACHABLE, TARGET_SEEN, TARGET_OF_UNKNOWN, N_TARGET_KINDS };

struct totals {
    uint64_t users, rows;
    uint64_t not_finite; /* the workers that have met a number that is not finite */
    struct list_means means[N_RANKERS][MOST_TOP_K];
    struct user_mean leads[N_RANKERS]; /* the model's lead in recall over each way of ranking, at the first K */
    struct user_mean shares[N_TARGET_KINDS];
    struct new_items_recall new_items;
};

struct recall_thread {
    struct top_items top;
    float *users;      /* [TOP_QUERIES, width] the users' vectors that are searched for */
    uint64_t *is_seen; /* a bit for each item; all clear between two queries */
    uint32_t *seen;    /* [most_seen] the seen items' positions in the catalogue */
    bool *is_target;   /* [longest] whether each item of a list is one of the query's test items */
};

struct recall {
    const struct scorer_spec *spec;
    size_t task; /* the task's index among the retrieval tasks */
    struct sizes_cfg top_k;
    size_t longest; /* the length of the longest list */
    bool with_new_items;
    struct queries queries;
    size_t n_items, slice_items;
    struct item_vectors slice;
    float *vectors, *bias, *packed; /* the item vectors of `slice`, their biases, and the vectors packed for products */
    float *users;
    struct scorer *scorer;
    struct new_items_search *new_items; /* or NULL */
    struct scored_item *best; /* [n_queries, longest] the best items so far, if the catalogue comes in several slices */
    uint32_t *n_best;         /* [n_queries] how many entries of `best` each query has */
    _Atomic uint32_t
        *best_ranks; /* [N_RANKERS, n_items] for coverage: an item's best rank in any list, from 0; or UINT32_MAX */
    const struct row_choice *rows; /* or NULL */
    bool *is_known;                /* [n_queries] whether the model knows the query's user */
    uint32_t *orders[N_RANKERS];   /* [n_items] each baseline's order of the catalogue's items; the model has none */
    uint32_t *n_seen_targets;      /* [n_queries] test items that the user has seen already */
    struct list_hits *hits;        /* [n_queries, N_RANKERS, top_k.n] test items found by the model and baselines */
    struct recall_thread *threads;
    size_t n_threads;
    atomic_size_t next; /* the next query to rank */
    struct totals totals;
    struct user_recall *by_user; /* the recalls of this worker's users */
    struct arena arena;
};

struct metric_result recall_unmeasured(uint64_t rows)
{
    struct metric_result r = metric_unmeasured(rows);
    r.label_mean = r.label_variance = NAN;
    r.positives = (double)rows;
    return r;
}

/* ---- preparing ---- */

static int compare_popularity(const void *a, const void *b, void *popularity)
{
    const uint64_t *keys = popularity;
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    if (keys[x] != keys[y]) return keys[x] > keys[y] ? -1 : 1;
    return (x > y) - (x < y);
}

static enum status order_items(struct recall *r, const struct catalogue *c, enum ranker ranker, struct error *err)
{
    size_t n = r->n_items;
    struct arena scratch = {0};
    float *weights;
    uint64_t *keys;
    ARENA_ARRAY(&r->arena, r->orders[ranker], n);
    TRY(arena_status(&r->arena, WHAT, err));
    ARENA_ARRAY(&scratch, weights, n);
    ARENA_ARRAY(&scratch, keys, n);
    enum status st = arena_status(&scratch, WHAT, err);
    if (st == ST_OK) st = (ranker == BY_LATELY ? popularity_lately : popularity_ever)(c, weights, err);
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        r->orders[ranker][i] = i;
        keys[i] = list_popularity(weights[i], catalogue_count(c, i));
    }
    if (st == ST_OK) qsort_r(r->orders[ranker], n, sizeof(uint32_t), compare_popularity, keys);
    arena_close(&scratch);
    return st;
}

/* Returns a second catalogue, collected from the rows that precede data.eval in time but were not trained on. NULL
 * if there are no such rows, or if the data being measured is not data.eval. */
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
    ARENA_WITH(mem_array, &r->arena, r->users, r->queries.n * r->slice.width);
    ARENA_ARRAY(&r->arena, r->is_known, r->queries.n);
    ARENA_ARRAY(&r->arena, r->n_seen_targets, r->queries.n);
    ARENA_ARRAY(&r->arena, r->hits, r->queries.n * N_RANKERS * r->top_k.n);
    ARENA_WITH(mem_array, &r->arena, r->best_ranks, N_RANKERS * r->n_items);
    TRY(arena_status(&r->arena, WHAT, err));
    for (size_t i = 0; i < N_RANKERS * r->n_items; i++) atomic_init(&r->best_ranks[i], UINT32_MAX);
    return ST_OK;
}

/* Returns how many of the catalogue's items have their vectors computed and searched at a time: at least one
 * SCORE_BLOCK for each thread. Searching in slices saves the memory for all vectors, but each query's best items
 * (n_listed in all) must be kept between slices. So with very many queries the slices grow, as smaller ones would
 * save nothing. */
static size_t items_of_slice(size_t n_items, size_t width, size_t n_listed, size_t threads)
{
    const size_t round = threads * SCORE_BLOCK;
    const size_t wanted = (SLICE_BYTES + n_listed * sizeof(struct scored_item)) / (width * sizeof(float));
    return smaller((wanted / round + 1) * round, n_items);
}

static size_t longest_list(struct sizes_cfg top_k)
{
    size_t longest = 0;
    for (size_t i = 0; i < top_k.n; i++)
        if (top_k.v[i] > longest) longest = top_k.v[i];
    return longest;
}

uint64_t recall_bytes(const struct session *s, uint64_t queries, uint64_t targets, size_t threads)
{
    const struct sizes_cfg top_k = s->spec.settings->metrics.top_k;
    const size_t n_items = catalogue_size(s->catalogue), width = model_retrieval_width(s->model);
    const size_t n_listed = queries * longest_list(top_k);
    const size_t n = items_of_slice(n_items, width, n_listed, threads);
    /* The bytes for each query. Its hits count twice, because they are stored for each query and again for each
     * user. */
    const size_t query = sizeof(struct query) + sizeof(struct user_recall) + width * sizeof(float) +
                         2 * top_k.n * N_RANKERS * sizeof(struct list_hits);
    return queries * query + (targets + n_items * (2 * N_RANKERS - 1)) * sizeof(uint32_t) +
           (n * (width + 1) + gemm_packed_floats(width, n)) * sizeof(float) +
           (n < n_items ? n_listed * sizeof(struct scored_item) : 0) + threads * (TOP_QUERIES * n + n_items) / 8;
}

static enum status make_slice(struct recall *r, struct error *err)
{
    const size_t width = r->slice.width, n_listed = r->queries.n * r->longest;
    const size_t n = r->slice_items = items_of_slice(r->n_items, width, n_listed, threads_size(r->spec->threads));
    const size_t n_packed = gemm_packed_floats(width, n);
    r->slice.vectors = ARENA_WITH(mem_array, &r->arena, r->vectors, n * width);
    r->slice.bias = ARENA_WITH(mem_array, &r->arena, r->bias, n);
    if (n_packed) ARENA_WITH(mem_huge, &r->arena, r->packed, n_packed);
    if (n < r->n_items) {
        ARENA_WITH(mem_array, &r->arena, r->best, n_listed);
        ARENA_ARRAY(&r->arena, r->n_best, r->queries.n);
    }
    return arena_status(&r->arena, WHAT, err);
}

static enum status make_threads(struct recall *r, struct error *err)
{
    size_t n_threads = threads_size(r->spec->threads);
    ARENA_ARRAY(&r->arena, r->threads, n_threads);
    TRY(arena_status(&r->arena, WHAT, err));
    r->n_threads = n_threads;
    for (struct recall_thread *t = r->threads; t < r->threads + n_threads; t++) {
        ARENA_WITH(mem_array, &r->arena, t->users, TOP_QUERIES * r->slice.width);
        ARENA_ARRAY(&r->arena, t->is_seen, r->n_items / 64 + 1);
        ARENA_ARRAY(&r->arena, t->seen, r->queries.most_seen + 1);
        ARENA_ARRAY(&r->arena, t->is_target, r->longest);
        TRY(arena_status(&r->arena, WHAT, err));
        TRY(top_items_open(r->longest, r->slice_items, &t->top, err));
    }
    return ST_OK;
}

/* ---- vectors ---- */

/* Calls `use` while r->scorer computes the user's or the item's side of the model. */
static enum status with_side(struct recall *r, enum model_side side,
                             enum status (*use)(struct recall *, struct error *), struct error *err)
{
    const struct rows_of_side items = {r->spec->session->items->store, NULL, r->task};
    const struct rows_of_side users = {r->queries.store, r->is_known, r->task};
    const struct scorer_spec spec = {.session = r->spec->session,
                                     .client = r->spec->client,
                                     .crew = r->spec->crew,
                                     .threads = r->spec->threads,
                                     .vectors = &side,
                                     .side_rows = side == SIDE_ITEM ? &items : &users};
    TRY(scorer_open(&spec, NULL, &r->scorer, err));
    const enum status st = use(r, err);
    scorer_close(r->scorer);
    r->scorer = NULL;
    return st;
}

static enum status compute_users(struct recall *r, struct error *err)
{
    TRY(scorer_side(r->scorer, (struct range){0, r->queries.n}, r->users, NULL, err));
    r->totals.not_finite |= !optim_is_finite(r->queries.n * r->slice.width, r->users);
    return ST_OK;
}

static void pack_slice(void *recall, size_t thread)
{
    const struct recall *r = recall;
    const struct gemm_operand b = {r->vectors, r->slice.width, true};
    gemm_pack(b, r->slice.width, r->slice.n, thread, r->n_threads, r->packed);
}

static enum status compute_slice(struct recall *r, size_t first, struct error *err)
{
    const size_t n = smaller(r->slice_items, r->n_items - first), width = r->slice.width;
    r->slice.first = first;
    r->slice.n = n;
    r->slice.packed = gemm_packed_floats(width, n) ? r->packed : NULL;
    TRY(scorer_side(r->scorer, (struct range){first, first + n}, r->vectors, r->bias, err));
    if (r->slice.packed) threads_run(r->spec->threads, "retrieve", pack_slice, r);
    r->totals.not_finite |= !optim_is_finite(n * width, r->vectors) || !optim_is_finite(n, r->bias);
    for (size_t i = 0; r->spec->hidden_items && i < n; i++)
        if (r->spec->hidden_items[first + i]) r->bias[i] = NAN;
    return ST_OK;
}

/* ---- the lists of the queries ---- */

static bool is_target(const struct recall *r, const struct query *q, uint32_t place)
{
    const uint32_t *places = r->queries.places + q->first;
    size_t low = 0;
    for (size_t left = q->n_known; left > 1; left -= left / 2) low += places[low + left / 2] <= place ? left / 2 : 0;
    return q->n_known && places[low] == place;
}

static void note_rank(_Atomic uint32_t *best, uint32_t rank)
{
    uint32_t known = atomic_load_explicit(best, memory_order_relaxed);
    while (rank < known && !atomic_compare_exchange_weak(best, &known, rank)) continue;
}

static void note_list(const struct recall *r, struct recall_thread *t, size_t query, enum ranker ranker,
                      const struct top_list *list)
{
    const struct query *q = &r->queries.v[query];
    struct list_hits *hits = r->hits + (query * N_RANKERS + ranker) * r->top_k.n;
    _Atomic uint32_t *best_ranks = r->best_ranks + ranker * r->n_items;
    for (uint32_t rank = 0; rank < list->n; rank++) {
        uint32_t place = list->v[rank].place;
        note_rank(&best_ranks[place], rank);
        t->is_target[rank] = is_target(r, q, place);
    }
    const struct judged_list judged = {t->is_target, list->n, q->n_targets};
    for (size_t i = 0; i < r->top_k.n; i++) hits[i] = list_hits_of(judged, r->top_k.v[i]);
}

static void list_popular(const struct recall *r, enum ranker ranker, struct top_list *list)
{
    const uint32_t *order = r->orders[ranker];
    list->n = 0;
    for (size_t i = 0; i < r->n_items && list->n < r->longest; i++)
        if (!top_list_excludes(list, order[i])) list->v[list->n++].place = order[i];
}

/* Counts how many of a query's test items the model's list and each baseline's list contain. `found` holds the
 * model's best items if it knows the user. Its array is reused for the baselines' lists, and so overwritten. */
static void note_query(struct recall *r, struct recall_thread *t, size_t query, const struct top_list *found)
{
    const struct query *q = &r->queries.v[query];
    const size_t n_seen = queries_seen(&r->queries, query, t->seen);
    struct top_list list = {found->v, found->n, t->is_seen};
    for (size_t i = 0; i < n_seen; i++) top_list_exclude(&list, t->seen[i]);
    for (size_t i = 0; i < q->n_known; i++)
        r->n_seen_targets[query] += top_list_excludes(&list, r->queries.places[q->first + i]);
    if (!r->is_known[query]) list_popular(r, BY_LATELY, &list);
    note_list(r, t, query, BY_MODEL, &list);
    for (enum ranker ranker = BY_POPULARITY; ranker < N_RANKERS; ranker++) {
        list_popular(r, ranker, &list);
        note_list(r, t, query, ranker, &list);
    }
    for (size_t i = 0; i < n_seen; i++) t->is_seen[t->seen[i] / 64] = 0;
}

/* Sets up query number `query` as entry n of this thread's next search, which covers one slice of the catalogue. It
 * excludes the user's seen items, and continues from the best items of the earlier slices. */
static void begin_query(const struct recall *r, struct recall_thread *t, size_t query, size_t n)
{
    const size_t width = r->slice.width, n_seen = queries_seen(&r->queries, query, t->seen);
    const uint32_t first = (uint32_t)r->slice.first;
    struct top_list *list = top_items_begin(&t->top, n);
    for (size_t i = 0; i < n_seen; i++)
        if (t->seen[i] >= first && t->seen[i] - first < r->slice.n) top_list_exclude(list, t->seen[i] - first);
    if (first) top_list_resume(list, r->best + query * r->longest, r->n_best[query]);
    memcpy(t->users + n * width, r->users + query * width, width * sizeof *t->users);
}

static void keep_list(struct recall *r, size_t query, const struct top_list *list)
{
    memcpy(r->best + query * r->longest, list->v, list->n * sizeof *list->v);
    r->n_best[query] = (uint32_t)list->n;
}

/* Ranks the current slice of items for the queries [first, end). Unknown users need no search. */
static void rank_block(struct recall *r, struct recall_thread *t, size_t first, size_t end)
{
    const bool is_last = r->slice.first + r->slice.n == r->n_items;
    size_t searched[TOP_QUERIES], n = 0;
    for (size_t query = first; query < end; query++) {
        if (r->is_known[query]) {
            begin_query(r, t, query, n);
            searched[n++] = query;
        } else if (is_last) {
            note_query(r, t, query, &t->top.lists[n]);
        }
    }
    if (n) top_items_find(&t->top, &r->slice, t->users, n);
    for (size_t i = 0; i < n; i++) {
        if (is_last)
            note_query(r, t, searched[i], &t->top.lists[i]);
        else
            keep_list(r, searched[i], &t->top.lists[i]);
    }
}

static void rank_queries(void *recall, size_t thread)
{
    struct recall *r = recall;
    for (size_t first; (first = atomic_fetch_add(&r->next, TOP_QUERIES)) < r->queries.n;)
        rank_block(r, &r->threads[thread], first, smaller(first + TOP_QUERIES, r->queries.n));
}

static enum status search_slices(struct recall *r, struct error *err)
{
    struct phase phase = phase_begin("eval", "searching the catalogue", r->n_items);
    for (size_t first = 0; first < r->n_items; first += r->slice_items) {
        phase_tell(&phase, first);
        TRY(compute_slice(r, first, err));
        TRY(new_items_search_slice(r->new_items, err));
        r->next = 0;
        threads_run(r->spec->threads, "retrieve", rank_queries, r);
    }
    return ST_OK;
}

static enum status make_lists(struct recall *r, struct error *err)
{
    const struct new_items_queries asked = {r->spec, &r->queries, &r->slice, r->users, r->is_known};
    TRY(make_slice(r, err));
    TRY(make_threads(r, err));
    if (!r->n_items) { /* an empty catalogue: every test item counts as a miss */
        rank_queries(r, 0);
        return ST_OK;
    }
    TRY(with_side(r, SIDE_USER, compute_users, err));
    if (r->with_new_items) TRY(new_items_open(&asked, &r->new_items, err));
    TRY(with_side(r, SIDE_ITEM, search_slices, err));
    return new_items_add_users(r->new_items, &r->totals.new_items, err);
}

/* ---- adding up ---- */

/* Sums over the queries of one user. */
struct user_sums {
    struct list_hits *hits;      /* [N_RANKERS, top_k.n] the user's hits, by the model and each baseline, at each K */
    struct list_hits when_known; /* the model's hits at the first K of top_k, only where it knows the user */
    double targets[N_TARGET_KINDS];
};

static void add_query(const struct recall *r, size_t query, struct user_sums *user)
{
    const struct query *q = &r->queries.v[query];
    const size_t n = N_RANKERS * r->top_k.n;
    const struct list_hits *hits = r->hits + query * n;
    for (size_t i = 0; i < n; i++) list_hits_add(&user->hits[i], hits[i]);
    user->targets[TARGET_UNREACHABLE] += (double)(q->n_targets - q->n_known + r->n_seen_targets[query]);
    user->targets[TARGET_SEEN] += r->n_seen_targets[query];
    if (r->is_known[query])
        list_hits_add(&user->when_known, hits[BY_MODEL * r->top_k.n]);
    else
        user->targets[TARGET_OF_UNKNOWN] += q->n_targets;
}

static double recall_of(struct list_hits hits)
{
    return hits.targets > 0 ? hits.found / hits.targets : (double)NAN;
}

static void add_user(struct recall *r, size_t user, const struct user_sums *sums)
{
    const size_t n = r->top_k.n;
    const struct list_hits model = sums->hits[BY_MODEL * n];
    assert(model.targets > 0);
    for (size_t ranker = 0; ranker < N_RANKERS; ranker++) {
        const struct list_hits *hits = sums->hits + ranker * n;
        for (size_t k = 0; k < n; k++) list_means_add(&r->totals.means[ranker][k], hits[k]);
        user_mean_add(&r->totals.leads[ranker], recall_of(model) - recall_of(hits[0]));
    }
    for (size_t kind = 0; kind < N_TARGET_KINDS; kind++)
        user_mean_add(&r->totals.shares[kind], sums->targets[kind] / model.targets);
    r->by_user[user] =
        (struct user_recall){r->queries.users.keys[user], (float)recall_of(model),
                             (float)recall_of(sums->hits[BY_POPULARITY * n]), (float)recall_of(sums->when_known)};
}

static enum status add_users(struct recall *r, struct error *err)
{
    const struct queries *queries = &r->queries;
    const size_t n = N_RANKERS * r->top_k.n, n_users = queries->users.n;
    struct list_hits *hits;
    struct user_sums *sums;
    ARENA_ARRAY(&r->arena, hits, n_users * n);
    ARENA_ARRAY(&r->arena, sums, n_users);
    ARENA_ARRAY(&r->arena, r->by_user, n_users);
    TRY(arena_status(&r->arena, WHAT, err));
    for (size_t user = 0; user < n_users; user++) sums[user].hits = hits + user * n;
    for (size_t q = 0; q < queries->n; q++) add_query(r, q, &sums[queries->v[q].user]);
    for (size_t user = 0; user < n_users; user++) add_user(r, user, &sums[user]);
    r->totals.users = n_users;
    r->totals.rows = queries->n_rows;
    return ST_OK;
}

static void take_best_ranks(const struct recall *r, const uint32_t *other)
{
    for (size_t i = 0; i < N_RANKERS * r->n_items; i++) note_rank(&r->best_ranks[i], other[i]);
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
    if (r->queries.n) TRY(make_lists(r, err));
    return add_users(r, err);
}

static enum status take_share(void *recall, size_t from, struct text bytes, UNUSED struct error *err)
{
    struct recall *r = recall;
    const struct totals *other = (const void *)bytes.s;
    if (!from) return ST_OK;
    r->totals.users += other->users;
    r->totals.rows += other->rows;
    r->totals.not_finite += other->not_finite;
    new_items_merge(&r->totals.new_items, &other->new_items);
    for (size_t kind = 0; kind < N_TARGET_KINDS; kind++) user_mean_merge(&r->totals.shares[kind], other->shares[kind]);
    for (size_t ranker = 0; ranker < N_RANKERS; ranker++) {
        user_mean_merge(&r->totals.leads[ranker], other->leads[ranker]);
        for (size_t k = 0; k < r->top_k.n; k++) list_means_merge(&r->totals.means[ranker][k], &other->means[ranker][k]);
    }
    take_best_ranks(r, (const void *)(other + 1));
    return ST_OK;
}

static struct metric_top mean_of(const struct recall *r, enum ranker ranker, size_t i)
{
    return list_means_value(&r->totals.means[ranker][i], r->top_k.v[i]);
}

static bool are_lists_served(const struct scorer_spec *spec)
{
    const struct settings *s = spec->session->spec.settings;
    size_t n_own_counters = s->data.n_counters - (seen_items(&s->data) != NULL), n_columns;
    catalogue_columns(spec->session->catalogue, &n_columns);
    bool counters_move = n_own_counters && seen_clock(&s->data);
    bool cells_move = n_columns > 1 && earlier_rest(spec);
    bool has_unfit_items = spec->session->items->n_bad_cells > 0; /* `mtps serve` leaves such items out */
    return !s->ranking.scores.n && !counters_move && !cells_move && !has_unfit_items;
}

static double coverage_of(const struct recall *r, enum ranker ranker, size_t i)
{
    const _Atomic uint32_t *best_ranks = r->best_ranks + ranker * r->n_items;
    size_t n = 0;
    for (size_t place = 0; place < r->n_items; place++) n += best_ranks[place] < r->top_k.v[i];
    return n ? (double)n / (double)r->n_items : 0;
}

static struct metric_result result_of(const struct recall *r)
{
    struct metric_result m = recall_unmeasured(r->totals.rows);
    m.retrieval.users = r->totals.users;
    m.retrieval.unreachable = user_mean_value(r->totals.shares[TARGET_UNREACHABLE]);
    m.retrieval.seen = user_mean_value(r->totals.shares[TARGET_SEEN]);
    m.retrieval.unknown = user_mean_value(r->totals.shares[TARGET_OF_UNKNOWN]);
    m.retrieval.popular_error = user_mean_error(r->totals.leads[BY_POPULARITY]);
    m.retrieval.lately_error = user_mean_error(r->totals.leads[BY_LATELY]);
    m.new_items = new_items_result(&r->totals.new_items, r->spec->session->catalogue);
    m.n_top = r->top_k.n;
    for (size_t i = 0; i < m.n_top; i++) {
        m.top[i] = mean_of(r, BY_MODEL, i);
        m.retrieval.popular[i] = mean_of(r, BY_POPULARITY, i);
        m.retrieval.lately[i] = mean_of(r, BY_LATELY, i);
        m.retrieval.served[i] = m.top[i];
        if (r->task > 0 || !are_lists_served(r->spec)) m.retrieval.served[i].recall = m.retrieval.served[i].ndcg = NAN;
        m.retrieval.coverage[i] = coverage_of(r, BY_MODEL, i);
        m.retrieval.popular_coverage[i] = coverage_of(r, BY_POPULARITY, i);
    }
    return m;
}

static enum status combine(struct recall *r, const struct team *team, struct metric_result *out, struct error *err)
{
    struct buffer message = {0};
    buffer_add(&message, &r->totals, sizeof r->totals);
    buffer_add(&message, (const void *)r->best_ranks, N_RANKERS * r->n_items * sizeof(uint32_t));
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

static enum status take_users(void *user_recalls, UNUSED size_t from, struct text bytes, struct error *err)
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

static enum status gather_users(const struct recall *r, const struct team *team, struct user_recalls *out,
                                struct error *err)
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

static enum status measure(const struct scorer_spec *spec, size_t task, uint64_t one_in, const struct row_choice *rows,
                           struct metric_result *out, struct user_recalls *users, struct error *err)
{
    const struct session *s = spec->session;
    const struct team team = crew_team(spec->crew);
    struct recall r = {.spec = spec,
                       .task = task,
                       .rows = rows,
                       .top_k = s->spec.settings->metrics.top_k,
                       .with_new_items = spec->data == s->eval,
                       .n_items = catalogue_size(s->catalogue),
                       .slice.width = model_retrieval_width(s->model)};
    r.longest = longest_list(r.top_k);
    enum status st = team_agree(&team, measure_share(&r, one_in, err), err);
    if (st == ST_OK) st = combine(&r, &team, out, err);
    if (st == ST_OK && users) st = gather_users(&r, &team, users, err);
    for (size_t i = 0; i < r.n_threads; i++) top_items_close(&r.threads[i].top);
    new_items_close(r.new_items);
    queries_close(&r.queries);
    arena_close(&r.arena);
    return st;
}

enum status recall_measure(const struct scorer_spec *spec, size_t task, uint64_t one_in, struct metric_result *out,
                           struct user_recalls *users, struct error *err)
{
    return measure(spec, task, one_in, NULL, out, users, err);
}

enum status recall_measure_tasks(const struct scorer_spec *spec, const struct row_choice *rows,
                                 struct metric_result *results, struct error *err)
{
    const struct settings *s = spec->session->spec.settings;
    for (size_t k = s->n_ranking_tasks; k < s->n_tasks; k++)
        TRY(measure(spec, k - s->n_ranking_tasks, 1, rows, &results[k], NULL, err));
    return ST_OK;
}
