/* Measures the recall of new items. They pass by in blocks, and each query keeps its best so far. So the vectors of
 * a large catalogue never have to fit into a worker. */
#include <math.h>
#include <string.h>

#include "common/base/smaller.h"
#include "data/prepared/read/store.h"
#include "worker/eval/item_content.h"
#include "worker/eval/new_items.h"

static const char WHAT[] = "the recall of new items";
static const double CLUSTER_UNIT = 0x1p24;

/* One way to rank the new items: by the model, or by the cosine similarity of content vectors. */
struct ranker {
    size_t width;
    float *users;           /* [n_asked, width] */
    float *items, *bias;    /* [SCORE_BLOCK, width] the vectors and biases of the block's new items */
    struct top_list *lists; /* [n_asked] each query's best items, as positions in the catalogue */
};
enum { BY_MODEL, BY_COSINE, N_RANKERS };

struct search_thread {
    struct top_items top;
    uint32_t *seen; /* [most_seen] the seen items' positions in the catalogue */
};

struct new_items_search {
    struct new_items_queries of;
    const struct catalogue *catalogue;
    size_t k, n_rankers, n_threads;
    bool *is_asked; /* [queries] the user is known, and has a new item to find */
    size_t *asked, n_asked;
    struct ranker rankers[N_RANKERS];
    struct search_thread *threads;
    struct feature_rows history, vectors;
    struct scan *scans[2]; /* read the users' rows and the items' rows, indexed by enum model_side */
    /* The current range of catalogue positions, and the new items in it. */
    struct range block;
    bool is_new[SCORE_BLOCK];
    uint32_t places[SCORE_BLOCK], index_of[SCORE_BLOCK], n_new;
    struct arena arena;
};

/* ---- preparing ---- */

static size_t n_new_targets(const struct new_items_search *s, size_t query)
{
    const struct query *q = &s->of.queries->v[query];
    size_t n = 0;
    for (size_t i = 0; i < q->n_known; i++) n += !catalogue_has_rows(s->catalogue, s->of.queries->places[q->first + i]);
    return n;
}

static enum status choose_queries(struct new_items_search *s, struct error *err)
{
    ARENA_ARRAY(&s->arena, s->is_asked, s->of.queries->n);
    ARENA_ARRAY(&s->arena, s->asked, s->of.queries->n);
    TRY(arena_status(&s->arena, WHAT, err));
    for (size_t q = 0; q < s->of.queries->n; q++) {
        s->is_asked[q] = s->of.is_known[q] && n_new_targets(s, q);
        if (s->is_asked[q]) s->asked[s->n_asked++] = q;
    }
    return ST_OK;
}

static enum status add_ranker(struct new_items_search *s, size_t width, struct error *err)
{
    struct ranker *r = &s->rankers[s->n_rankers++];
    struct scored_item *listed;
    r->width = width;
    ARENA_ARRAY(&s->arena, r->users, s->n_asked * width);
    ARENA_ARRAY(&s->arena, r->items, SCORE_BLOCK * width);
    ARENA_ARRAY(&s->arena, r->bias, SCORE_BLOCK);
    ARENA_ARRAY(&s->arena, r->lists, s->n_asked);
    ARENA_ARRAY(&s->arena, listed, s->n_asked * s->k);
    TRY(arena_status(&s->arena, WHAT, err));
    for (size_t i = 0; i < s->n_asked; i++) r->lists[i].v = listed + i * s->k;
    return ST_OK;
}

static enum status make_threads(struct new_items_search *s, struct error *err)
{
    const size_t n = threads_size(s->of.spec->threads);
    ARENA_ARRAY(&s->arena, s->threads, n);
    TRY(arena_status(&s->arena, WHAT, err));
    s->n_threads = n;
    for (struct search_thread *t = s->threads; t < s->threads + n; t++) {
        ARENA_ARRAY(&s->arena, t->seen, s->of.queries->most_seen + 1);
        TRY(top_items_open(s->k, SCORE_BLOCK, &t->top, err));
    }
    return arena_status(&s->arena, WHAT, err);
}

/* Copies the chosen ones of n vectors one after another, and returns their end. */
static float *copy_chosen(const float *from, const bool *is_chosen, size_t n, size_t width, float *to)
{
    for (size_t i = 0; i < n; i++) {
        if (!is_chosen[i]) continue;
        memcpy(to, from + i * width, width * sizeof *to);
        to += width;
    }
    return to;
}

/* Computes the cosine baseline's vector for each user: the sum of the content vectors in the user's history. The sum
 * can replace the mean, because scaling a user's vector does not change the order of the items. */
static enum status read_histories(struct new_items_search *s, struct error *err)
{
    float *to = s->rankers[BY_COSINE].users;
    for (const bool *is_asked = s->is_asked;;) {
        const struct batch *b;
        TRY(feature_rows_next(&s->history, s->scans[SIDE_USER], &b, err));
        if (!b) return ST_OK;
        TRY(feature_rows_pull(&s->history, b, is_asked, err));
        to = copy_chosen(s->history.sums, is_asked, b->n_rows, s->history.dim, to);
        is_asked += b->n_rows;
    }
}

/* ---- the search ---- */

/* Inserts an item into a list of the best k. Items come in catalogue order, so a tie goes to the earlier one. */
static void insert(struct top_list *list, size_t k, struct scored_item item)
{
    if (list->n == k && item.score <= list->v[k - 1].score) return;
    size_t at = list->n < k ? list->n++ : k - 1;
    for (; at > 0 && item.score > list->v[at - 1].score; at--) list->v[at] = list->v[at - 1];
    list->v[at] = item;
}

static void exclude_seen(const struct new_items_search *s, const struct search_thread *t, size_t query,
                         struct top_list *list)
{
    const size_t n = queries_seen(s->of.queries, query, t->seen);
    for (const uint32_t *place = t->seen; place < t->seen + n; place++) {
        if (*place < s->block.first || *place >= s->block.end) continue;
        const size_t row = *place - s->block.first;
        if (s->is_new[row]) top_list_exclude(list, s->index_of[row]);
    }
}

static void search_queries(const struct new_items_search *s, struct search_thread *t, const struct ranker *r,
                           size_t first)
{
    const size_t n = smaller(TOP_QUERIES, s->n_asked - first);
    const struct item_vectors items = {s->n_new, r->width, r->items, r->bias, NULL, 0};
    for (size_t i = 0; i < n; i++) exclude_seen(s, t, s->asked[first + i], top_items_begin(&t->top, i));
    top_items_find(&t->top, &items, r->users + first * r->width, n);
    for (size_t i = 0; i < n; i++)
        for (size_t rank = 0; rank < t->top.lists[i].n; rank++) {
            struct scored_item found = t->top.lists[i].v[rank];
            found.place = s->places[found.place];
            insert(&r->lists[first + i], s->k, found);
        }
}

static void search_block(void *search, size_t thread)
{
    const struct new_items_search *s = search;
    for (size_t first = thread * TOP_QUERIES; first < s->n_asked; first += s->n_threads * TOP_QUERIES)
        for (size_t r = 0; r < s->n_rankers; r++) search_queries(s, &s->threads[thread], &s->rankers[r], first);
}

static enum status take_block(struct new_items_search *s, const struct batch *b, struct error *err)
{
    const struct ranker *model = &s->rankers[BY_MODEL], *cosine = &s->rankers[BY_COSINE];
    const size_t first = s->block.end, n = b->n_rows;
    s->block = (struct range){first, first + n};
    s->n_new = 0;
    for (size_t i = 0; i < n; i++) {
        s->is_new[i] = !catalogue_has_rows(s->catalogue, first + i);
        s->index_of[i] = s->n_new;
        if (s->is_new[i]) s->places[s->n_new++] = (uint32_t)(first + i);
    }
    const size_t in_slice = first - s->of.items->first;
    copy_chosen(s->of.items->vectors + in_slice * model->width, s->is_new, n, model->width, model->items);
    copy_chosen(s->of.items->bias + in_slice, s->is_new, n, 1, model->bias);
    if (s->n_rankers <= BY_COSINE) return ST_OK;
    TRY(feature_rows_pull(&s->vectors, b, s->is_new, err));
    copy_chosen(s->vectors.sums, s->is_new, n, cosine->width, cosine->items);
    for (size_t i = 0; i < s->n_new; i++) item_content_normalize(cosine->width, cosine->items + i * cosine->width);
    return ST_OK;
}

enum status new_items_search_slice(struct new_items_search *s, struct error *err)
{
    while (s && s->block.end < s->of.items->first + s->of.items->n) {
        const struct batch *b;
        TRY(feature_rows_next(&s->vectors, s->scans[SIDE_ITEM], &b, err));
        if (!b) break;
        TRY(take_block(s, b, err));
        if (s->n_new) threads_run(s->of.spec->threads, "retrieve", search_block, s);
    }
    return ST_OK;
}

static enum status open_side(struct new_items_search *s, enum model_side side, struct error *err)
{
    const struct session *session = s->of.spec->session;
    const struct store *rows = side == SIDE_USER ? s->of.queries->store : session->items->store;
    return scan_open_stored(rows, session->tables->side[side], 0, rows->n, SCORE_BLOCK, &s->scans[side], err);
}

/* ---- adding up ---- */

static bool is_listed(const struct top_list *list, uint32_t place)
{
    for (size_t rank = 0; rank < list->n; rank++)
        if (list->v[rank].place == place) return true;
    return false;
}

static size_t n_found(const struct new_items_search *s, size_t query, const struct top_list *list)
{
    const struct query *q = &s->of.queries->v[query];
    size_t n = 0;
    for (size_t i = 0; i < q->n_known; i++) n += is_listed(list, s->of.queries->places[q->first + i]);
    return n;
}

/* Adds the query s->asked[i] to the sums by item (out->clusters), from which the standard error of the recall is
 * computed. For each new item that the query should find, it records whether the model has found it, and whether the
 * baseline (the cosine of content vectors) has. Each has the weight 1 / n_targets, where n_targets counts such items
 * in all of the user's queries. */
static void add_to_clusters(const struct new_items_search *s, size_t i, double n_targets, struct new_items_recall *out)
{
    const struct query *q = &s->of.queries->v[s->asked[i]];
    const int64_t weight = llround(CLUSTER_UNIT / n_targets);
    for (size_t t = 0; t < q->n_known; t++) {
        const uint32_t place = s->of.queries->places[q->first + t];
        if (catalogue_has_rows(s->catalogue, place)) continue;
        struct new_items_cluster *c = &out->clusters[place % NEW_ITEMS_CLUSTERS];
        c->weight += weight;
        if (is_listed(&s->rankers[BY_MODEL].lists[i], place)) c->lead += weight;
        if (is_listed(&s->rankers[BY_COSINE].lists[i], place)) c->lead -= weight;
    }
}

enum status new_items_add_users(struct new_items_search *s, struct new_items_recall *out, struct error *err)
{
    struct user_hits {
        double targets, found[N_RANKERS];
    } * users;
    if (!s) return ST_OK;
    ARENA_ARRAY(&s->arena, users, s->of.queries->users.n);
    TRY(arena_status(&s->arena, WHAT, err));
    for (size_t i = 0; i < s->n_asked; i++) {
        struct user_hits *u = &users[s->of.queries->v[s->asked[i]].user];
        u->targets += (double)n_new_targets(s, s->asked[i]);
        for (size_t r = 0; r < s->n_rankers; r++)
            u->found[r] += (double)n_found(s, s->asked[i], &s->rankers[r].lists[i]);
    }
    for (size_t i = 0; s->n_rankers > BY_COSINE && i < s->n_asked; i++)
        add_to_clusters(s, i, users[s->of.queries->v[s->asked[i]].user].targets, out);
    for (const struct user_hits *u = users; u < users + s->of.queries->users.n; u++) {
        if (u->targets == 0) continue;
        user_mean_add(&out->model, u->found[BY_MODEL] / u->targets);
        if (s->n_rankers <= BY_COSINE) continue;
        user_mean_add(&out->cosine, u->found[BY_COSINE] / u->targets);
        user_mean_add(&out->lead, (u->found[BY_MODEL] - u->found[BY_COSINE]) / u->targets);
    }
    return ST_OK;
}

/* ---- the whole ---- */

static enum status prepare(struct new_items_search *s, struct item_content content, struct error *err)
{
    TRY(make_threads(s, err));
    TRY(add_ranker(s, s->of.items->width, err));
    copy_chosen(s->of.users, s->is_asked, s->of.queries->n, s->of.items->width, s->rankers[BY_MODEL].users);
    if (content.history != SIZE_MAX) {
        TRY(feature_rows_open(s->of.spec, content.history, &s->history, err));
        TRY(add_ranker(s, s->history.dim, err));
        TRY(open_side(s, SIDE_USER, err));
        TRY(read_histories(s, err));
    }
    TRY(feature_rows_open(s->of.spec, content.vector, &s->vectors, err));
    return open_side(s, SIDE_ITEM, err);
}

enum status new_items_open(const struct new_items_queries *of, struct new_items_search **out, struct error *err)
{
    const struct session *session = of->spec->session;
    const struct item_content content = item_content_find(session);
    *out = NULL;
    if (content.vector == SIZE_MAX || !session->tables->side[SIDE_ITEM][content.vector]) return ST_OK;
    struct new_items_search *s = *out = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, WHAT, sizeof *s);
    s->of = *of;
    s->catalogue = session->catalogue;
    s->k = session->spec.settings->metrics.top_k.v[0];
    TRY(choose_queries(s, err));
    if (s->n_asked) return prepare(s, content, err);
    new_items_close(s);
    *out = NULL;
    return ST_OK;
}

void new_items_close(struct new_items_search *s)
{
    if (!s) return;
    for (size_t i = 0; i < s->n_threads; i++) top_items_close(&s->threads[i].top);
    scan_close(s->scans[SIDE_USER]);
    scan_close(s->scans[SIDE_ITEM]);
    feature_rows_close(&s->history);
    feature_rows_close(&s->vectors);
    arena_close(&s->arena);
    mem_free(s);
}

void new_items_merge(struct new_items_recall *sum, const struct new_items_recall *more)
{
    user_mean_merge(&sum->model, more->model);
    user_mean_merge(&sum->cosine, more->cosine);
    user_mean_merge(&sum->lead, more->lead);
    for (size_t i = 0; i < NEW_ITEMS_CLUSTERS; i++) {
        sum->clusters[i].weight += more->clusters[i].weight;
        sum->clusters[i].lead += more->clusters[i].lead;
    }
}

/* Returns the standard error of the model's recall minus that of the baseline, the cosine of content vectors. Users
 * who want the same item are not independent. So the error is computed twice, with users and with items as the
 * independent units, and the larger is returned. With few items, the second could be near 0 by chance, so it
 * includes one imaginary item whose difference is off by 1. */
static double lead_error(const struct new_items_recall *sum)
{
    const double of_users = user_mean_error(sum->lead), lead = user_mean_value(sum->lead);
    double weight = 0, weight_squares = 0, squares = 0;
    if (isnan(of_users)) return of_users;
    for (size_t i = 0; i < NEW_ITEMS_CLUSTERS; i++) {
        const double w = (double)sum->clusters[i].weight;
        const double residual = (double)sum->clusters[i].lead - lead * w;
        weight += w;
        weight_squares += w * w;
        squares += residual * residual;
    }
    const double one_item = weight_squares / (weight * weight);
    return fmax(of_users, sqrt(squares / (weight * weight) + one_item * one_item));
}

struct metric_new_items new_items_result(const struct new_items_recall *sum, const struct catalogue *c)
{
    struct metric_new_items m = {.users = (uint64_t)sum->model.n,
                                 .model = {NAN, NAN, NAN, NAN, user_mean_value(sum->model)},
                                 .cosine = {NAN, NAN, NAN, NAN, user_mean_value(sum->cosine)},
                                 .logloss = NAN,
                                 .pcoc = NAN,
                                 .recall_error = lead_error(sum)};
    for (size_t place = 0; m.users && place < catalogue_size(c); place++) m.items += !catalogue_has_rows(c, place);
    return m;
}
