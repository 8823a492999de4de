#include "serve/infer/recommend/recommender.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/smaller.h"
#include "common/math/fmath.h"
#include "common/math/vec.h"
#include "serve/infer/damage.h"
#include "serve/infer/rank/choice.h"
#include "serve/infer/recommend/blend.h"
#include "serve/infer/recommend/counted.h"
#include "serve/infer/recommend/related.h"
#include "serve/infer/recommend/sampler.h"
#include "serve/infer/recommend/sides.h"
#include "serve/infer/recommend/user.h"
#include "serve/infer/scorer.h"

enum {
    DEEPER = 8,         /* each further search of a request asks for so many times as many items */
    SORTED_SHARE = 16,  /* a search for over 1/16 of the items sorts all of them instead */
    RELATED_SHARE = 50, /* about 1/50 of the catalogue counts as related to a given item */
    FEW_PLACES = 64,    /* up to this top_k, insertion is faster than sorting all candidates */
    /* The work of a request is metered and limited, so that one request cannot block the server. These are the costs
     * of operations in the meter's unit, the *step*. */
    SCANNED_PER_STEP = 12, /* scanning so many numbers of the item vectors costs one step */
    HIT_STEPS = 100,
    NEW_TEST_STEPS = 15, /* metered work of testing whether an item is new */
    LIST_BYTE_STEPS = 60,
    SORTED_ITEM_STEPS = 50
};

struct recommender {
    struct asking_user user;
    struct related_items related;
    struct counted_items counted;
    struct item_rules rules;
    struct item_source vectors;
    struct scan_work scan;
    struct sampler sampler;
    struct blend blend;
    /* The items chosen for the result so far, followed by the candidates of the current round of retrieval. */
    struct candidate *candidates;
    size_t max_candidates;
    float *scores; /* [candidates of all rounds, mtps_n_scores] each candidate's scores, in the order of retrieval */
    size_t max_scores;
    /* Which of the model's inputs are given with each candidate when it is passed to the ranker. */
    size_t *inputs, max_inputs;
    struct mtps_value *values;
    size_t max_values;
    double *keys;
    size_t max_keys;
    /* The number of items in the result. */
    size_t n_listed;
    struct mtps_value *ids;
    size_t max_ids;
    float *listed_scores;
    size_t max_listed_scores;
    double *probabilities;
    size_t max_probabilities;
    struct mtps_page page;
};

void recommender_destroy(struct recommender *r)
{
    if (!r) return;
    user_close(&r->user);
    related_close(&r->related);
    counted_close(&r->counted);
    rules_close(&r->rules);
    item_source_close(&r->vectors);
    scan_work_close(&r->scan);
    sampler_close(&r->sampler);
    blend_close(&r->blend);
    mem_free(r->candidates);
    mem_free(r->scores);
    mem_free(r->inputs);
    mem_free(r->values);
    mem_free(r->keys);
    mem_free(r->ids);
    mem_free(r->listed_scores);
    mem_free(r->probabilities);
    mem_free(r);
}

/* The state of one request for recommendations while it is being answered. */
struct job {
    struct mtps_scorer *s;
    struct recommender *r;
    const struct mtps_query *query;
    const struct mtps_exploration *explore; /* NULL unless the request asks for exploration */
    const struct item_index *items;
    const float *sought; /* the query vector for the search of the catalogue */
    const struct asking_user *ranked_for;
    size_t by, width;      /* the index of the score to order by, and the number of scores */
    bool is_popular;       /* the user is unknown, so recently popular items are the candidates */
    bool is_by_retrieval;  /* the list is ordered by the retrieval task that searches the catalogue */
    bool adds_counted;     /* the first round also takes items from the counters in retrieve.candidates */
    bool reorders_related; /* a list of related items is reordered by another score than that of its search */
    bool keeps_order;      /* the list is in the order of retrieval, and is not sorted again */
    size_t n_listed;       /* the items in the list so far */
    size_t n_earlier;      /* candidates from earlier rounds of retrieving and scoring */
    size_t n;              /* candidates from the current round of retrieving */
    size_t depth;          /* the items that the last search has asked for */
    size_t n_found;        /* the items that the last search has found */
    size_t n_walked;       /* the found or popular items that were considered as candidates */
    struct error *err;
};

static struct candidate *round_of(const struct job *j)
{
    return j->r->candidates + j->n_listed;
}

/* ---- retrieving ---- */

/* Makes an item a candidate, if the request's filters allow it. If the result is not reordered after retrieval,
 * every candidate will be in the result. The item then counts towards the request's `max_per` limits at once, so
 * that items beyond those limits are never retrieved or scored. */
static enum status offer(struct job *j, uint32_t item)
{
    struct item_rules *rules = &j->r->rules;
    if (!rules_allow(rules, item)) return ST_OK;
    round_of(j)[j->n] = (struct candidate){0, item, (uint32_t)(j->n_earlier + j->n)};
    j->n++;
    rules_drop(rules, item);
    return j->keeps_order ? rules_count(rules, item, j->err) : ST_OK;
}

static uint32_t item_at(const struct job *j, size_t place)
{
    return j->is_popular ? j->items->popular[place] : j->r->scan.hits[place].item;
}

/* Goes on through the n search hits (or popular items), and adds those that the request allows to the candidates,
 * until there are `wanted` candidates. */
static enum status walk(struct job *j, size_t n, size_t wanted)
{
    const size_t step = ITEMS_AHEAD;
    while (j->n < wanted && j->n_walked < n && j->r->rules.status == ST_OK) {
        size_t at = j->n_walked++;
        if (at + 3 * step < n)
            rules_prefetch(&j->r->rules, (struct items_ahead){item_at(j, at + step), item_at(j, at + 2 * step),
                                                              item_at(j, at + 3 * step)});
        TRY(offer(j, item_at(j, at)));
    }
    return ST_OK;
}

static enum status retrieve_popular(struct job *j, size_t wanted)
{
    return walk(j, j->items->n - j->items->n_unfit, wanted);
}

static enum status scan(const struct job *j, size_t k, bool (*accepts)(void *rules, uint32_t item))
{
    const struct scan_query q = {
        j->sought, k, accepts, &j->r->rules, .dots = item_source_dots, .source = &j->r->vectors};
    struct meter *meter = &j->s->parser.meter;
    size_t d = model_retrieval_width(j->s->model->model);
    TRY(meter_add(meter, METER_SEARCH, j->items->n * (d + 16) / SCANNED_PER_STEP, j->err));
    TRY(scan_best(j->items->index, &q, &j->r->scan, j->err));
    return meter_add(meter, METER_SEARCH, j->r->scan.n_rescored * (HIT_STEPS + d), j->err);
}

/* Searches the catalogue for the best items that the request still allows, into r->scan. Each search of a request
 * asks for more items than the one before. Once that is a large share of the catalogue, it sorts all items instead,
 * if their vectors are kept in memory. */
static enum status search(struct job *j, size_t wanted)
{
    struct recommender *r = j->r;
    struct meter *meter = &j->s->parser.meter;
    size_t n = j->items->n, d = model_retrieval_width(j->s->model->model);
    bool is_first = j->depth == 0;
    bool looks_ahead = j->query->n_limits && wanted < MTPS_DEFAULT_CANDIDATES;
    j->depth = !is_first ? DEEPER * j->depth : looks_ahead ? MTPS_DEFAULT_CANDIDATES : wanted;
    j->n_walked = 0;
    if (!is_first && j->depth > n / SORTED_SHARE && items_keep_vectors(j->items)) {
        j->depth = SIZE_MAX;
        TRY(meter_add(meter, METER_SEARCH, n * (SORTED_ITEM_STEPS + d), j->err));
        TRY(scan_all(j->items->index, j->sought, &r->scan, j->err));
    } else {
        TRY(scan(j, j->depth, rules_allow_in_scan));
    }
    j->n_found = r->scan.n_hits;
    return ST_OK;
}

/* Adds the allowed items with the best retrieval scores to the candidates, until there are `wanted`. It uses up the
 * remaining hits of the last search before it searches again. Those hits are still the best ones left, because an
 * item that the request has once excluded never becomes allowed again. */
static enum status retrieve_nearest(struct job *j, size_t wanted)
{
    while (j->n < wanted && j->r->rules.status == ST_OK) {
        if (j->n_walked < j->n_found)
            TRY(walk(j, j->n_found, wanted));
        else if (j->n_found == j->depth)
            TRY(search(j, wanted - j->n));
        else
            break;
    }
    return ST_OK;
}

static enum status check_rules(const struct job *j)
{
    if (j->r->rules.status != ST_OK) *j->err = j->r->rules.err;
    return j->r->rules.status;
}

static enum status retrieve_counted(struct job *j)
{
    struct recommender *r = j->r;
    const struct item_numbers *chosen = &r->counted.chosen;
    assert(j->n_listed == 0 && !j->keeps_order);
    TRY(counted_choose(&r->counted, &r->user, &r->rules, j->err));
    TRY(ARRAY_NEED(r->candidates, r->max_candidates, chosen->n + 1, "candidates", j->err));
    for (size_t i = 0; i < chosen->n; i++) TRY(offer(j, chosen->v[i]));
    return ST_OK;
}

/* Retrieves the candidates of the next round: `wanted` items from the vector search, or popular items for an unknown
 * user. The first round may also take items from the counters named in retrieve.candidates. Those are added first,
 * so that the search does not return them again. */
static enum status retrieve(struct job *j, size_t wanted)
{
    struct recommender *r = j->r;
    j->n = 0;
    if (j->adds_counted && !j->n_earlier) TRY(retrieve_counted(j));
    wanted += j->n;
    TRY(ARRAY_NEED(r->candidates, r->max_candidates, j->n_listed + wanted, "candidates", j->err));
    TRY(j->is_popular ? retrieve_popular(j, wanted) : retrieve_nearest(j, wanted));
    return check_rules(j);
}

/* ---- scoring ---- */

/* Describes the current candidates as a request to rank. Each brings the columns that the catalogue has for it, and
 * side tables add theirs. */
static enum status describe_candidates(const struct job *j, struct mtps_request *q)
{
    const struct loaded_catalogue *c = &j->s->model->catalogue;
    struct recommender *r = j->r;
    size_t n_cells = c->cells.n_cells;
    TRY(ARRAY_NEED(r->inputs, r->max_inputs, n_cells, "candidates", j->err));
    TRY(ARRAY_NEED(r->values, r->max_values, j->n * n_cells, "candidates", j->err));
    *q = (struct mtps_request){j->ranked_for->row, r->inputs, 0, r->values, j->n, j->query->params};
    for (size_t cell = 0; cell < n_cells; cell++)
        if (c->places[cell] != SIZE_MAX) r->inputs[q->n_inputs++] = c->places[cell];
    struct mtps_value *value = r->values;
    for (size_t i = 0; i < j->n; i++)
        for (size_t cell = 0; cell < n_cells; cell++)
            if (c->places[cell] != SIZE_MAX) *value++ = items_input(j->items, round_of(j)[i].item, cell);
    return ST_OK;
}

/* Charges the reading of the candidates' list and vector columns, by their bytes, to the request's work limit. The
 * ranker charges only a flat cost for each candidate. That is enough for one round of candidates, but a request that
 * needs many rounds may read these columns for the whole catalogue. */
static enum status count_lists(const struct job *j)
{
    const struct mtps_model *m = j->s->model;
    struct meter *meter = &j->s->parser.meter;
    size_t bytes = 0;
    for (size_t c = 0; meter->limit && c < m->schema->plan->n_columns; c++) {
        if (!meter->columns[c].n_splits) continue;
        size_t column = loaded_catalogue_find(&m->catalogue, m->schema->plan->columns[c].name);
        if (column != SIZE_MAX)
            for (size_t i = 0; i < j->n; i++) bytes += items_value(j->items, round_of(j)[i].item, column).n;
    }
    return meter_add(meter, METER_MODEL, bytes * LIST_BYTE_STEPS, j->err);
}

static enum status run_ranker(const struct job *j, float *scores)
{
    struct recommender *r = j->r;
    struct mtps_request q;
    size_t at;
    if (j->n_earlier) TRY(count_lists(j));
    TRY(describe_candidates(j, &q));
    TRY(ARRAY_NEED(r->keys, r->max_keys, j->n, "candidates", j->err));
    const struct ranker_keys keys = {j->by, r->keys};
    enum status st = ranker_score(j->s, &q, scores, &keys, &at, j->err);
    if (!j->keeps_order)
        for (size_t i = 0; st == ST_OK && i < j->n; i++) round_of(j)[i].key = r->keys[i];
    if (st == ST_OK || at == SIZE_MAX) return st;
    items_blame(j->items, round_of(j)[at].item, j->err);
    return st;
}

/* Computes all scores of the current round's candidates. If the result is ordered by the retrieval score, that score
 * is taken from the vector search, because the ranker's value would differ by rounding. If the model has no other
 * score, the ranker does not run at all. */
static enum status score(const struct job *j)
{
    struct recommender *r = j->r;
    size_t d = model_retrieval_width(j->s->model->model);
    TRY(ARRAY_NEED(r->scores, r->max_scores, (j->n_earlier + j->n) * j->width, "scores", j->err));
    float *scores = r->scores + j->n_earlier * j->width;
    const struct blend_round round = {.scorer = j->s,
                                      .items = j->items,
                                      .vectors = &r->vectors,
                                      .user = j->ranked_for,
                                      .params = j->query->params,
                                      .candidates = round_of(j),
                                      .n = j->n,
                                      .by = j->keeps_order ? SIZE_MAX : j->by,
                                      .scores = scores};
    bool is_scored = j->width == 1;
    if (!is_scored) TRY(blend_score(&r->blend, &round, &is_scored, j->err));
    if (!is_scored) TRY(run_ranker(j, scores));
    if (!j->is_by_retrieval) return ST_OK;
    for (size_t i = 0; i < j->n; i++) {
        struct candidate *c = &round_of(j)[i];
        const float *vector;
        TRY(item_source_vector(&r->vectors, c->item, &vector, j->err));
        float own = vec_dot(d, j->ranked_for->vector, vector) + j->items->biases[c->item];
        scores[i * j->width + j->by] = own;
        if (j->keeps_order) continue;
        /* Popular items have no score, only a rank. Popularity falls about like a power of the rank, so -log(1 +
         * rank) serves as the score to sort by. */
        c->key = j->is_popular ? -fmath_log(1 + (double)c->place) : (double)own;
    }
    return ST_OK;
}

/* ---- the list ---- */

/* Orders candidates by falling keys. NaN comes last, and equal scores keep the order of retrieval. */
static int best_first(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;
    if (x->key < y->key || x->key > y->key) return x->key < y->key ? 1 : -1;
    if (!isnan(x->key) != !isnan(y->key)) return isnan(x->key) ? 1 : -1;
    return (x->place > y->place) - (x->place < y->place);
}

/* Leaves the best k of v[n] at its start, in their order. The others are lost. */
static void keep_best(struct candidate *v, size_t n, size_t k)
{
    assert(k > 0);
    for (size_t i = 1; i < n; i++) {
        const struct candidate c = v[i];
        if (i >= k && best_first(&c, &v[k - 1]) > 0) continue;
        size_t at = smaller(i, k - 1);
        for (; at > 0 && best_first(&c, &v[at - 1]) < 0; at--) v[at] = v[at - 1];
        v[at] = c;
    }
}

/* Sorts the current round's candidates, the best first. If the request has no `max_per` limits and few positions of
 * the result are left, it only selects the best candidates for those, and discards the rest. */
static void sort_round(const struct job *j)
{
    size_t n_places = j->query->top_k - j->n_listed;
    if (!j->query->n_limits && n_places <= FEW_PLACES)
        keep_best(round_of(j), j->n, n_places);
    else
        qsort(round_of(j), j->n, sizeof *round_of(j), best_first);
}

static enum status take_best(struct job *j)
{
    struct recommender *r = j->r;
    struct candidate *round = round_of(j);
    if (!j->keeps_order) sort_round(j);
    for (size_t i = 0; i < j->n && j->n_listed < j->query->top_k; i++) {
        if (!j->keeps_order) {
            if (!rules_have_room(&r->rules, round[i].item)) continue;
            TRY(rules_count(&r->rules, round[i].item, j->err));
        }
        r->candidates[j->n_listed++] = round[i];
    }
    j->n_earlier += j->n;
    return check_rules(j);
}

/* Returns how many candidates to retrieve for a list of related items (`:similar`). They are kept few, because
 * ranking may put any of them into the list, so all must be really similar. Among many, a score that blends in
 * counters would pick the user's own items and the best sellers. */
static size_t related_candidates(const struct job *j)
{
    size_t n = smaller(j->items->n / RELATED_SHARE, MTPS_DEFAULT_CANDIDATES);
    return j->s->model->catalogue.adds_candidates ? smaller(n, 2 * j->query->top_k) : n;
}

static size_t default_candidates(const struct job *j)
{
    /* For an unknown user, the candidates are the recently popular items. The ranking tasks know nothing about such
     * a user, so they get exactly top_k candidates: they may order the result, but popularity alone decides which
     * items are in it. */
    bool is_popular = j->is_popular && j->s->model->catalogue.lately;
    if (is_popular && !j->is_by_retrieval) return j->query->top_k;
    if (j->reorders_related) return related_candidates(j);
    if (j->adds_counted) return COUNTED_BY_MODEL;
    return MTPS_DEFAULT_CANDIDATES;
}

static size_t candidates_of_round(const struct job *j)
{
    const struct mtps_query *q = j->query;
    size_t n = q->n_candidates ? q->n_candidates : default_candidates(j);
    if (n < q->top_k || j->keeps_order) n = q->top_k;
    return smaller(n, j->items->n);
}

/* Retrieves and scores candidates in rounds, until the result has top_k items or no candidates are left. Each round
 * adds at least its best candidate, which cannot exceed the `max_per` limits, so there are at most top_k rounds. */
static enum status fill_list(struct job *j)
{
    size_t wanted = candidates_of_round(j);
    while (j->n_listed < j->query->top_k) {
        TRY(retrieve(j, wanted));
        if (!j->n) break;
        TRY(score(j));
        TRY(take_best(j));
        if (j->n < wanted) break;
    }
    if (j->n_earlier > wanted) qsort(j->r->candidates, j->n_listed, sizeof *j->r->candidates, best_first);
    return ST_OK;
}

static enum status list_candidates(struct job *j)
{
    assert(!j->query->n_limits && !j->explore);
    TRY(retrieve(j, candidates_of_round(j)));
    if (!j->n) return ST_OK;
    TRY(score(j));
    qsort(round_of(j), j->n, sizeof *round_of(j), best_first);
    j->n_listed = j->n_earlier = j->n;
    return ST_OK;
}

/* ---- an explored list ---- */

static bool allow_new(void *rules, uint32_t item)
{
    return rules_is_new(rules, item) && rules_allow(rules, item);
}

/* Retrieves the new items that exploration may draw. Call it before the ordinary candidates are retrieved, because
 * an item that has become a candidate is excluded from later searches. */
static enum status retrieve_new(struct job *j)
{
    struct recommender *r = j->r;
    TRY(meter_add(&j->s->parser.meter, METER_SEARCH, j->items->n * NEW_TEST_STEPS, j->err));
    TRY(scan(j, MTPS_NEW_CANDIDATES, allow_new));
    TRY(check_rules(j));
    /* For an unknown user, exploration draws new items uniformly. All unknown users have the same scores, so drawing
     * by score would give them all the same few. */
    enum draw_new draw = j->is_popular ? DRAW_NEW_EVENLY : j->s->model->settings->retrieve->draw_new;
    return sampler_set_new(&r->sampler, r->scan.hits, r->scan.n_hits, draw, j->err);
}

static enum status pool_round(struct job *j)
{
    TRY(retrieve(j, candidates_of_round(j)));
    if (!j->n) return ST_OK;
    TRY(score(j));
    qsort(round_of(j), j->n, sizeof *round_of(j), best_first);
    j->n_earlier += j->n;
    return sampler_set_scored(&j->r->sampler, round_of(j), j->n, j->err);
}

static enum status draw_item(struct job *j)
{
    struct recommender *r = j->r;
    struct sampler_draw draw;
    size_t n = j->n_listed + 1;
    TRY(ARRAY_NEED(r->candidates, r->max_candidates, n, "candidates", j->err));
    TRY(ARRAY_NEED(r->probabilities, r->max_probabilities, n, "probabilities", j->err));
    TRY(sampler_draw(&r->sampler, r->rules.pages.n_earlier + n, &draw, j->err));
    r->probabilities[j->n_listed] = draw.probability;
    r->candidates[j->n_listed++] = draw.candidate;
    return check_rules(j);
}

/* Scores the new items that exploration has put into the list. They were drawn without being ranked. */
static enum status score_new(struct job *j)
{
    struct recommender *r = j->r;
    TRY(ARRAY_NEED(r->candidates, r->max_candidates, 2 * j->n_listed + 1, "candidates", j->err));
    j->n = 0;
    for (struct candidate *c = r->candidates; c < round_of(j); c++) {
        if (c->place != CANDIDATE_UNSCORED) continue;
        c->place = (uint32_t)(j->n_earlier + j->n);
        round_of(j)[j->n++] = *c;
    }
    if (j->n) TRY(score(j));
    j->n_earlier += j->n;
    return ST_OK;
}

/* Mixes the user into the request's seed. Otherwise one seed would give all users their new items at the same
 * positions of the list, and all new users the same list. */
static uint64_t seed_of_user(const struct job *j)
{
    const struct mtps_model *m = j->s->model;
    bool ignores_id = m->catalogue.draws_ignore_id && !j->is_popular;
    uint64_t seed = ignores_id ? hash_mix(j->explore->seed) : hash_pair(j->explore->seed, j->r->user.identity);
    return hash_bytes(j->sought, mtps_vector_width(m) * sizeof *j->sought, seed);
}

static enum status draw_list(struct job *j)
{
    struct sampler *sampler = &j->r->sampler;
    struct mtps_exploration how = *j->explore;
    how.seed = seed_of_user(j);
    sampler_begin(sampler, how, &j->r->rules);
    if (how.new_share > 0 && j->query->top_k) TRY(retrieve_new(j));
    while (j->n_listed < j->query->top_k) {
        if (!sampler->scored.n) TRY(pool_round(j));
        if (!sampler->scored.n) break;
        TRY(draw_item(j));
    }
    return score_new(j);
}

/* ---- the result ---- */

static enum status write_page(const struct job *j)
{
    struct recommender *r = j->r;
    struct pages *pages = &r->rules.pages;
    TRY(ARRAY_NEED(r->probabilities, r->max_probabilities, j->n_listed + 1, "probabilities", j->err));
    for (size_t i = 0; i < j->n_listed; i++) {
        if (!j->explore) r->probabilities[i] = 1;
        pages_add(pages, j->items->keys.keys[r->candidates[i].item]);
    }
    TRY(pages_finish(pages, j->err));
    r->page = (struct mtps_page){pages->n_earlier + 1, r->probabilities, pages->token.text};
    return ST_OK;
}

static enum status write_list(const struct job *j, struct mtps_recommendations *out)
{
    struct recommender *r = j->r;
    TRY(ARRAY_NEED(r->ids, r->max_ids, j->n_listed + 1, "items", j->err));
    TRY(ARRAY_NEED(r->listed_scores, r->max_listed_scores, j->n_listed * j->width + 1, "scores", j->err));
    for (size_t i = 0; i < j->n_listed; i++) {
        r->ids[i] = items_input(j->items, r->candidates[i].item, 0);
        memcpy(r->listed_scores + i * j->width, r->scores + r->candidates[i].place * j->width,
               j->width * sizeof *r->scores);
    }
    TRY(write_page(j));
    r->n_listed = j->n_listed;
    *out = (struct mtps_recommendations){.n = j->n_listed,
                                         .items = r->ids,
                                         .scores = r->listed_scores,
                                         .by = j->by,
                                         .n_candidates = j->n_earlier,
                                         .is_popular = j->is_popular};
    return ST_OK;
}

/* ---- a request ---- */

/* The output of the first retrieval task, by which the catalogue is searched. */
static size_t searching_output(const struct mtps_model *m)
{
    size_t i = 0;
    while (m->outputs.index[i] != m->settings->n_ranking_tasks) i++;
    return i;
}

/* Chooses the user whose vector searches the catalogue, and the user for whom candidates are ranked. Usually both
 * are the request's user. For related items, the search uses a made-up user who has had only the request's items
 * (related.h). So does the ranking, unless the request is for a real user whom the model knows. */
static void choose_users(struct job *j, const struct mtps_related *related)
{
    const struct asking_user *user = &j->r->user;
    const struct asking_user *seeking = related ? &j->r->related.imagined : user;
    j->sought = seeking->vector;
    j->is_popular = !seeking->is_known;
    j->ranked_for = related && related->is_for_user && user->is_known ? user : seeking;
}

static enum status choose_score(struct job *j)
{
    const struct mtps_model *m = j->s->model;
    const char *name = j->query->by;
    j->width = mtps_n_scores(m);
    j->by = searching_output(m);
    if (name || (m->settings->ranking.scores.n && j->ranked_for == &j->r->user))
        TRY(choice_of_score(m, name ? raw_text_of(name) : (struct text){0}, &j->by, j->err));
    j->is_by_retrieval = j->by == searching_output(m);
    bool is_same_user = j->is_popular || j->ranked_for->vector == j->sought;
    bool is_related = j->sought != j->r->user.vector && !j->is_popular;
    j->reorders_related = is_related && !(j->is_by_retrieval && is_same_user);
    j->keeps_order = j->is_by_retrieval && is_same_user && !j->explore;
    return named_check_params(m, j->query->params, j->err);
}

void recommender_clear_item(const struct mtps_model *m, struct mtps_value *row)
{
    for (size_t i = 0; i < m->inputs.n_wide; i++)
        if (m->catalogue.is_item_input[i]) row[i] = mtps_text(NULL);
}

static enum status check_user(const struct job *j)
{
    const struct mtps_model *m = j->s->model;
    for (size_t i = 0; i < m->inputs.n_wide; i++) {
        if (!m->catalogue.is_item_input[i] || j->r->user.row[i].kind == MTPS_MISSING) continue;
        error_set(j->err, ST_DATA, "user: %s: this column belongs to the items", m->inputs.v[i].name);
        return error_hint(j->err, ST_DATA, "leave it out; a filter can select items by it");
    }
    return ST_OK;
}

static enum status run(struct job *j, const struct list_order *order, size_t n_values, struct mtps_recommendations *out)
{
    struct recommender *r = j->r;
    r->page = (struct mtps_page){0};
    if (j->explore) TRY(sampler_check(j->explore, j->err));
    TRY(items_get(j->s, &j->items, j->err));
    r->vectors.items = j->items;
    r->vectors.asking = j->s;
    TRY(rules_begin(&r->rules, j->items, &j->s->parser, j->query, j->err));
    if (j->explore) TRY(rules_define_new(&r->rules, j->explore->new_if, j->err));
    TRY(pages_begin(&r->rules.pages, order->page.after, &j->s->parser.meter, j->err));
    if (order->related) {
        const struct related_request request = {order->related, j->query->user, n_values, &r->vectors};
        TRY(related_read(&r->related, j->s, &request, &r->rules, j->err));
    }
    TRY(user_read(&r->user, j->s, j->query->user, n_values, j->err));
    TRY(check_user(j));
    TRY(user_read_lists(&r->user, j->s, j->query, &r->rules, j->err));
    TRY(user_drop_ids(&r->user, j->s, j->query, &r->rules, j->err));
    choose_users(j, order->related);
    TRY(choose_score(j));
    j->adds_counted = j->s->model->catalogue.adds_candidates && !j->is_by_retrieval && !order->related;
    if (order->lists_candidates)
        TRY(list_candidates(j));
    else
        TRY(j->explore ? draw_list(j) : fill_list(j));
    return write_list(j, out);
}

/* The scorer's number of values per row and the thread's locale, saved before recommending and restored afterwards.
 * While recommending, rows also have the model's optional inputs, because the catalogue may supply one of those as a
 * column of the item. */
struct borrowed_scorer {
    size_t width;
    locale_t locale;
};

static enum status borrow(struct mtps_scorer *s, struct borrowed_scorer *before, struct error *err)
{
    if (!s->recommender) s->recommender = mem_zeroed(1, sizeof *s->recommender);
    if (!s->recommender) return mem_error(err, "recommending", sizeof *s->recommender);
    *before = (struct borrowed_scorer){s->parser.width, uselocale(s->model->plain)};
    s->parser.width = s->model->inputs.n_wide;
    return ST_OK;
}

static enum status give_back(struct mtps_scorer *s, struct borrowed_scorer before, enum status st)
{
    chunk_empty(&s->chunk);
    s->parser.width = before.width;
    uselocale(before.locale);
    return st;
}

enum status recommender_list(struct mtps_scorer *s, const struct list_order *order, struct mtps_recommendations *out,
                             struct error *err)
{
    struct borrowed_scorer before = {0};
    TRY(loaded_catalogue_check(s->model, err));
    TRY(borrow(s, &before, err));
    struct job j = {.s = s, .r = s->recommender, .query = order->query, .explore = order->page.explore, .err = err};
    enum status st = run(&j, order, before.width, out);
    return give_back(s, before, damage_confirm(s->model, st, err));
}

enum status recommender_run(struct mtps_scorer *s, const struct mtps_query *query, struct mtps_recommendations *out,
                            struct error *err)
{
    return recommender_list(s, &(struct list_order){.query = query}, out, err);
}

enum status recommender_candidates(struct mtps_scorer *s, const struct mtps_query *query,
                                   struct mtps_recommendations *out, struct error *err)
{
    const struct list_order order = {.query = query, .lists_candidates = true};
    return recommender_list(s, &order, out, err);
}

struct mtps_page recommender_last_page(const struct recommender *r)
{
    return r ? r->page : (struct mtps_page){0};
}

enum status recommender_last_list(struct mtps_scorer *s, struct mtps_request *out, struct error *err)
{
    struct recommender *r = s->recommender;
    const struct job j = {.s = s,
                          .r = r,
                          .query = &(struct mtps_query){0},
                          .items = r->rules.items,
                          .ranked_for = &r->user,
                          .n = r->n_listed,
                          .err = err};
    return describe_candidates(&j, out);
}

enum status recommender_user_vector(struct mtps_scorer *s, const struct mtps_value *user, float *vector,
                                    struct error *err)
{
    struct borrowed_scorer before = {0};
    TRY(model_check_vectors(s->model->model, err));
    TRY(borrow(s, &before, err));
    struct asking_user *u = &s->recommender->user;
    enum status st = user_read(u, s, user, before.width, err);
    if (st == ST_OK) memcpy(vector, u->vector, mtps_vector_width(s->model) * sizeof *vector);
    return give_back(s, before, damage_confirm(s->model, st, err));
}
