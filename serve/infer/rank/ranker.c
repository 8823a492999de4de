/* Scores a ranking request: first the user's part, once, and then the candidates, chunk by
 * chunk. */
#include "serve/infer/rank/ranker.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/smaller.h"
#include "serve/infer/damage.h"
#include "serve/infer/rank/item_cache.h"
#include "serve/infer/rank/item_groups.h"
#include "serve/infer/rank/item_reader.h"
#include "serve/infer/rank/roles.h"
#include "serve/infer/rank/warm_up.h"
#include "serve/infer/scorer.h"

struct fresh_item {
    size_t candidate;
    bool is_usual; /* the item's id alone has decided its partial result, so the cache may keep it */
};

struct ranker {
    struct arena arena;
    /* Which features depend on the user, the item or both, for the inputs of the last request. roles.split is NULL
     * before that is known. */
    struct roles roles;
    struct item_reader *reader; /* parses the item features in `roles` for many items at once; or NULL */
    struct item_groups groups;  /* the items' cached counter keys; valid only for the current `roles` */
    /* The items' partial results of the forward pass. They do not depend on which other inputs vary between
     * candidates, so the cache is kept when `roles` changes, as long as the same input has the item's id. */
    struct item_cache cache;
    size_t cached_input, cache_bytes, groups_bytes;
    bool *varies;             /* [n_wide] the inputs that this request's candidates have */
    struct mtps_value *row;   /* [n_wide] the row that is parsed next */
    struct chunk_list *lists; /* [n_lists] the user's lists, by the index of the id feature */
    size_t n_lists;
    /* Precomputed parts of the forward pass: the one that depends only on the user, and those of the current chunk's
     * items that were not in the cache. */
    float *user, *fresh;
    size_t max_user, max_fresh;
    struct infer_partials partials[CHUNK_ROWS];
    struct fresh_item missed[CHUNK_ROWS]; /* [n_missed] the uncached items, whose partial results are in `fresh` */
    /* For each uncached item, the range of request times for which its result in `fresh` is valid. */
    struct valid_times spans[CHUNK_ROWS];
    size_t n_missed;
};

/* The state of scoring the candidates of one request. */
struct job {
    struct mtps_scorer *s;
    struct ranker *r;
    const struct mtps_request *request;
    const struct ranker_keys *keys;
    size_t item_column; /* the candidates' column with the item's id */
    double time;        /* the time of the user's row, by the model's first time expression */
    size_t first, n;    /* the candidates of the current chunk */
    size_t at;          /* the candidate that is being parsed, or SIZE_MAX */
    struct error *err;
};

/* ---- the ranker ---- */

static void ranker_destroy(struct ranker *r)
{
    if (!r) return;
    for (size_t i = 0; r->lists && i < r->n_lists; i++) chunk_list_close(&r->lists[i]);
    mem_free(r->user);
    mem_free(r->fresh);
    item_cache_close(&r->cache);
    item_groups_close(&r->groups);
    roles_close(&r->roles);
    arena_close(&r->arena);
    mem_free(r);
}

void rank_work_close(struct rank_work *w)
{
    ranker_destroy(w->ranker);
    mem_free(w->unranked);
    mem_free(w->sort_keys);
}

static enum status create(const struct mtps_model *m, struct ranker **out, struct error *err)
{
    struct ranker *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "ranking", sizeof *r);
    r->cached_input = SIZE_MAX;
    r->n_lists = m->schema->n_ids;
    ARENA_ARRAY(&r->arena, r->varies, m->inputs.n_wide);
    ARENA_ARRAY(&r->arena, r->row, m->inputs.n_wide);
    ARENA_ARRAY(&r->arena, r->lists, r->n_lists);
    enum status st = arena_status(&r->arena, "ranking", err);
    if (st == ST_OK)
        *out = r;
    else
        ranker_destroy(r);
    return st;
}

/* ---- before the candidates ---- */

static enum status mark_inputs(const struct job *j)
{
    const struct mtps_model *m = j->s->model;
    const struct mtps_request *q = j->request;
    memset(j->r->varies, 0, m->inputs.n_wide * sizeof *j->r->varies);
    for (size_t i = 0; i < q->n_inputs; i++) {
        size_t input = q->inputs[i];
        const char *name = m->inputs.v[input].name;
        if (j->r->varies[input])
            return error_set(j->err, ST_USAGE, "%s: this name appears twice among the candidates' inputs", name);
        if (q->user && q->user[input].kind != MTPS_MISSING)
            return error_set(j->err, ST_DATA, "%s: is given both for the user and for the candidates", name);
        j->r->varies[input] = true;
    }
    return ST_OK;
}

static enum status find_roles(const struct job *j)
{
    struct ranker *r = j->r;
    size_t bytes = j->s->model->inputs.n_wide * sizeof *r->varies;
    TRY(mark_inputs(j));
    bool has_sent_counter = j->s->model->named.of_counters && named_has_sent_counter(j->s, j->request->user);
    if (r->roles.split && r->roles.has_sent_counter == has_sent_counter &&
        memcmp(r->roles.varies, r->varies, bytes) == 0 && r->groups_bytes == j->s->rank.cache_bytes)
        return ST_OK;
    item_groups_close(&r->groups);
    r->groups_bytes = j->s->rank.cache_bytes;
    roles_close(&r->roles);
    enum status st = roles_open(&r->roles, j->s->model, r->varies, has_sent_counter, j->err);
    if (st == ST_OK) st = item_reader_create(&r->roles, j->s->model, &r->reader, j->err);
    if (st == ST_OK) st = item_groups_open(&r->groups, &r->roles, j->s->model, r->groups_bytes, j->err);
    if (st != ST_OK) roles_close(&r->roles);
    return st;
}

static enum status prepare_items(struct job *j)
{
    struct ranker *r = j->r;
    size_t input = r->roles.item_input, width = infer_split_width(r->roles.split, ROLE_ITEM);
    if (input == SIZE_MAX) return ST_OK;
    while (j->request->inputs[j->item_column] != input) j->item_column++;
    if (input != r->cached_input || j->s->rank.cache_bytes != r->cache_bytes) {
        item_cache_close(&r->cache);
        const size_t bytes = j->s->rank.cache_bytes;
        const size_t of_counters = totals_cache_share(j->s->model, bytes) + item_groups_share(j->s->model, bytes);
        item_cache_open(&r->cache, width, bytes - of_counters);
        r->cached_input = input;
        r->cache_bytes = j->s->rank.cache_bytes;
    }
    return ARRAY_NEED(r->fresh, r->max_fresh, CHUNK_ROWS * width + 1, "ranking", j->err);
}

/* Computes the user's or the items' partial results of the forward pass, for the chunk's rows. The chunk is empty
 * afterwards. */
static enum status compute_partials(const struct job *j, enum infer_role role, float *partials)
{
    struct chunk_batch b;
    TRY(embeddings_look_up_small(&j->s->embeddings, j->r->roles.is_small, &b, j->err));
    const struct infer_split_rows in = {&b.batch, &b.rows, b.projected, 0, j->s->chunk.n_rows};
    infer_split_partials(j->r->roles.split, role, &in, j->s->work, partials);
    chunk_empty(&j->s->chunk);
    return ST_OK;
}

/* Parses the features of the user, the item or the pair from r->row, and adds them to the chunk. */
static enum status add_row(const struct job *j, enum infer_role role)
{
    return row_parser_add(&j->s->parser, j->r->row, &j->r->roles.parts[role], &j->s->chunk, j->err);
}

/* Computes the user's partial result of the forward pass. It leaves in r->row only those of the user's values that
 * features of items or of user-item pairs read. */
static enum status compute_user(struct job *j)
{
    struct ranker *r = j->r;
    size_t n_inputs = j->s->parser.width;
    size_t width = infer_split_width(r->roles.split, ROLE_USER);
    TRY(ARRAY_NEED(r->user, r->max_user, width + 1, "ranking", j->err));
    for (size_t i = 0; i < n_inputs; i++) r->row[i] = j->request->user ? j->request->user[i] : (struct mtps_value){0};
    enum status st = add_row(j, ROLE_USER);
    if (st != ST_OK) return error_wrap(j->err, st, "user");
    TRY(meter_add_candidates(&j->s->parser.meter, &j->s->chunk, j->request->n_candidates, j->err));
    j->time = j->s->model->history.n_clocks ? j->s->parser.history.times[0] : (double)INFINITY;
    for (size_t i = 0; i < r->roles.n_lists; i++)
        TRY(chunk_copy_list(&j->s->chunk, r->roles.lists[i], &r->lists[r->roles.lists[i]], j->err));
    for (size_t i = 0; i < n_inputs; i++)
        if (!r->roles.reads[ROLE_ITEM][i] && !r->roles.reads[ROLE_PAIR][i]) r->row[i] = (struct mtps_value){0};
    return compute_partials(j, ROLE_USER, r->user);
}

/* ---- a chunk of candidates ---- */

static const struct mtps_value *item_id(const struct job *j, size_t candidate)
{
    return &j->request->candidates[candidate * j->request->n_inputs + j->item_column];
}

static void put_candidate(const struct job *j, size_t candidate)
{
    const struct mtps_request *q = j->request;
    for (size_t i = 0; i < q->n_inputs; i++) j->r->row[q->inputs[i]] = q->candidates[candidate * q->n_inputs + i];
}

static enum status add_candidate(struct job *j, size_t candidate, enum infer_role role)
{
    put_candidate(j, candidate);
    j->at = candidate;
    return add_row(j, role);
}

/* Whether the candidate's item features follow from its id alone, so that the cache of items applies. They do not if
 * the request sends its own value for one of the item's inputs, such as a price. */
static bool is_usual_item(const struct job *j, size_t candidate)
{
    const struct roles *roles = &j->r->roles;
    size_t width = j->s->parser.width;
    if (!roles->is_cacheable) return false;
    if (!roles->n_overrides || roles->overrides[0] >= width) return true;
    put_candidate(j, candidate);
    for (size_t i = 0; i < roles->n_overrides && roles->overrides[i] < width; i++)
        if (j->r->row[roles->overrides[i]].kind != MTPS_MISSING) return false;
    return true;
}

/* For the row that was added last, computes the *terms* of the named scores: their subexpressions that read only the
 * row's columns, and no task's score. */
static enum status add_terms(const struct job *j)
{
    struct mtps_scorer *s = j->s;
    size_t n = s->model->named.ranking->n_terms;
    if (n == 0 || j->r->roles.score_counters.n) return ST_OK;
    return ranking_terms(s->named.work, named_texts(s), s->named.terms + (s->chunk.n_rows - 1) * n, j->err);
}

/* Finds whether a bad row is the user's fault or the candidate's, since it has values of both. A missing value is
 * never a fault, so if the row also fails without the candidate's values, one of the user's is wrong. That fault is
 * reported then, because no other candidate would succeed. */
static enum status blame(struct job *j, const struct row_part *part, enum status st)
{
    if (st != ST_DATA) return st;
    struct error of_user;
    struct job alone = *j;
    alone.err = &of_user;
    for (size_t i = 0; i < j->request->n_inputs; i++) j->r->row[j->request->inputs[i]] = (struct mtps_value){0};
    chunk_empty(&j->s->chunk);
    st = row_parser_add(&j->s->parser, j->r->row, part, &j->s->chunk, &of_user);
    if (st == ST_OK && !part->features_only) st = add_terms(&alone);
    if (st != ST_DATA) return ST_DATA;
    j->at = SIZE_MAX;
    *j->err = of_user;
    return error_wrap(j->err, ST_DATA, "user");
}

/* Looks up the current candidates in the caches of items: the scorer's own, and the read-only one that the model's
 * scorers share. cached[j->n] must be all NULL, and each hit gets the item's precomputed part of the forward pass.
 * If the scorer's cache is turned off, the shared one is skipped too. */
static void find_cached(const struct job *j, const float **cached)
{
    struct warm_items *warm = j->s->model->warm;
    const struct mtps_value *ids = item_id(j, j->first);
    size_t stride = j->request->n_inputs;
    if (j->r->cache_bytes == 0) return;
    item_cache_find(&j->r->cache, ids, stride, j->n, j->time, cached);
    if (warm && warm->item_input == j->r->cached_input)
        item_cache_find(&warm->cache, ids, stride, j->n, j->time, cached);
}

/* Adds the uncached items to the chunk all at once, if that is possible. */
static bool read_missed(const struct job *j)
{
    struct ranker *r = j->r;
    struct item_ids ids;
    if (!r->reader) return false;
    ids.n = r->n_missed;
    ids.time = j->time;
    for (size_t i = 0; i < r->n_missed; i++) {
        if (!r->missed[i].is_usual) return false;
        ids.v[i] = item_id(j, r->missed[i].candidate);
    }
    return item_reader_fill(r->reader, &j->s->parser, &ids, &j->s->chunk, r->spans);
}

/* Parses an item that was not in the cache, and adds it to the chunk. The parsing counts against the request's limit
 * on work, unless the item is cacheable (is_usual). A cacheable item is charged a flat rate elsewhere, cached or
 * not, so that the state of the cache never decides whether a request is refused. */
static enum status add_item(struct job *j, struct fresh_item item)
{
    struct meter *meter = &j->s->parser.meter;
    uint64_t limit = meter->limit;
    if (item.is_usual) meter->limit = 0;
    enum status st = add_candidate(j, item.candidate, ROLE_ITEM);
    if (st == ST_OK) st = meter_add_unknown_keys(meter, &j->s->chunk, j->err);
    meter->limit = limit;
    return st;
}

static enum status compute_items(const struct job *j)
{
    struct meter *meter = &j->s->parser.meter;
    uint64_t limit = meter->limit;
    meter->limit = 0; /* stops counting against the request's work limit: parsing has charged these lookups */
    enum status st = compute_partials(j, ROLE_ITEM, j->r->fresh);
    meter->limit = limit;
    return st;
}

static enum status parse_missed(struct job *j)
{
    struct ranker *r = j->r;
    for (size_t i = 0; i < r->n_missed; i++) {
        TRY(blame(j, &r->roles.parts[ROLE_ITEM], add_item(j, r->missed[i])));
        r->spans[i] = j->s->parser.history.span;
    }
    j->at = SIZE_MAX;
    return ST_OK;
}

static enum status find_items(struct job *j)
{
    struct ranker *r = j->r;
    size_t width = infer_split_width(r->roles.split, ROLE_ITEM);
    const float *cached[CHUNK_ROWS] = {NULL};
    find_cached(j, cached);
    for (size_t i = 0; i < j->n; i++) {
        bool is_usual = is_usual_item(j, j->first + i);
        r->partials[i].item = cached[i];
        if (cached[i] && is_usual) continue;
        r->partials[i].item = r->fresh + r->n_missed * width;
        r->missed[r->n_missed++] = (struct fresh_item){j->first + i, is_usual};
    }
    if (r->n_missed == 0) return ST_OK;
    if (!read_missed(j)) TRY(parse_missed(j));
    return compute_items(j);
}

/* Caches the items' new partial results. Call it after the chunk's logits are computed, because it may evict results
 * that those read. */
static void cache_partials(const struct job *j)
{
    struct ranker *r = j->r;
    for (size_t i = 0; i < r->n_missed; i++)
        if (r->missed[i].is_usual)
            item_cache_add(&r->cache, item_id(j, r->missed[i].candidate), r->spans[i], r->fresh + i * r->cache.width);
}

static enum status find_states(struct job *j)
{
    _Static_assert((int)CHUNK_ROWS <= (int)HISTORY_BATCH, "a chunk is one batch");
    const struct roles *roles = &j->r->roles;
    struct row_parser *parser = &j->s->parser;
    for (size_t i = 0; i < j->n; i++) {
        put_candidate(j, j->at = j->first + i);
        enum status st = row_parser_read_part(parser, j->r->row, &roles->groups, j->err);
        if (st != ST_OK) return blame(j, &roles->groups, st);
        TRY(row_history_note_keys(&parser->history, roles->pair_counters, parser->fields, i, j->err));
        TRY(row_history_note_keys(&parser->history, roles->score_counters, parser->fields, i, j->err));
    }
    row_history_find_states(&parser->history, roles->pair_counters, j->n);
    return ST_OK;
}

static enum status add_pair(struct job *j, size_t i)
{
    struct mtps_scorer *s = j->s;
    struct deferred_features *deferred = j->r->roles.deferred;
    s->parser.history.batch_row = i;
    put_candidate(j, j->at = j->first + i);
    const uint64_t *parts = item_groups_get(&j->r->groups, &s->parser, j->r->row, i);
    enum status st = deferred ? deferred_features_add(deferred, &s->parser, j->r->row, parts, &s->chunk, j->err)
                              : add_row(j, ROLE_PAIR);
    if (st == ST_OK) st = add_terms(j);
    /* If blame() parses the row again after an error, it must look up the counters itself, and not use the states
     * found for the chunk. */
    if (deferred) s->parser.history.batch_row = SIZE_MAX;
    st = blame(j, deferred ? deferred_features_whole_part(deferred) : &j->r->roles.parts[ROLE_PAIR], st);
    s->parser.history.batch_row = SIZE_MAX;
    return st;
}

static enum status add_pairs(struct job *j)
{
    const struct roles *roles = &j->r->roles;
    if (roles->pair_counters.n || roles->score_counters.n) TRY(find_states(j));
    if (j->r->groups.suits_user)
        item_groups_find(&j->r->groups, item_id(j, j->first), j->request->n_inputs, j->n, j->time);
    if (roles->has_pairs)
        for (size_t i = 0; i < j->n; i++) TRY(add_pair(j, i));
    j->at = SIZE_MAX;
    if (roles->deferred)
        TRY(deferred_features_finish(roles->deferred, &j->s->parser, &j->s->totals, &j->s->chunk, j->err));
    if (!roles->has_pairs) chunk_fill_blank(&j->s->chunk, j->n);
    for (size_t i = 0; i < roles->n_lists; i++)
        TRY(chunk_repeat_list(&j->s->chunk, roles->lists[i], &j->r->lists[roles->lists[i]], j->err));
    return ST_OK;
}

static enum status count_for_scores(const struct job *j)
{
    struct row_history *history = &j->s->parser.history;
    for (size_t k = 0; k < j->r->roles.score_counters.n; k++) {
        const struct loaded_counter *c = named_counter(j->s->model, k);
        TRY(row_history_count_groups(history, c, row_history_noted_keys(history, c), j->n,
                                     j->s->named.counts + k * j->n, j->err));
    }
    return ST_OK;
}

/* Turns the chunk's logits into its tasks' scores, as mtps_score does, and into its named scores. */
static void write_scores(const struct job *j, float *scores)
{
    struct mtps_scorer *s = j->s;
    const struct mtps_model *m = s->model;
    size_t width = mtps_n_scores(m), n_tasks = m->settings->n_tasks;
    scorer_finish_chunk(s, s->all_scores);
    for (size_t i = 0; i < j->n; i++) loaded_pick_outputs(m, s->all_scores + i * n_tasks, 1, scores + i * width);
    const struct ranking_rows rows = {j->n, scores, width, s->named.terms};
    if (j->r->roles.score_counters.n)
        named_compute_counted(s, &rows, j->request->params, scores + m->outputs.n, width);
    else
        named_compute(s, &rows, j->request->params, scores + m->outputs.n, width);
}

static enum status score_chunk(struct job *j, float *scores)
{
    struct mtps_scorer *s = j->s;
    struct chunk_batch b;
    j->r->n_missed = 0;
    for (size_t i = 0; i < j->n; i++) j->r->partials[i] = (struct infer_partials){.user = j->r->user};
    if (j->r->roles.item_input != SIZE_MAX) TRY(find_items(j));
    TRY(add_pairs(j));
    TRY(count_for_scores(j));
    TRY(embeddings_look_up_small(&s->embeddings, j->r->roles.is_small, &b, j->err));
    const struct infer_split_rows in = {&b.batch, &b.rows, b.projected, 0, j->n};
    infer_split_finish(j->r->roles.split, j->r->partials, &in, s->work, s->logits);
    cache_partials(j);
    write_scores(j, scores);
    if (j->keys) named_sort_keys(s, j->keys->by, scores, j->n, j->keys->v + j->first);
    return ST_OK;
}

/* ---- a request ---- */

static enum status score_all(struct job *j, float *scores)
{
    size_t n = j->request->n_candidates;
    TRY(find_roles(j));
    TRY(prepare_items(j));
    TRY(compute_user(j));
    item_groups_begin(&j->r->groups, j->r->row, j->s->parser.width);
    for (; j->first < n; j->first += j->n) {
        j->n = smaller(n - j->first, CHUNK_ROWS);
        TRY(score_chunk(j, scores + j->first * mtps_n_scores(j->s->model)));
    }
    bool keeps_items = j->r->roles.item_input != SIZE_MAX && j->r->cache_bytes > 0;
    recent_items_note(&j->s->model->recent, j->request, keeps_items ? j->item_column : SIZE_MAX);
    return ST_OK;
}

enum status ranker_score(struct mtps_scorer *s, const struct mtps_request *request, float *scores,
                         const struct ranker_keys *keys, size_t *at, struct error *err)
{
    *at = SIZE_MAX;
    if (!s->rank.ranker) TRY(create(s->model, &s->rank.ranker, err));
    struct job j = {.s = s, .r = s->rank.ranker, .request = request, .keys = keys, .at = SIZE_MAX, .err = err};
    locale_t before = uselocale(s->model->plain);
    chunk_empty(&s->chunk);
    enum status st = score_all(&j, scores);
    chunk_empty(&s->chunk);
    uselocale(before);
    *at = j.at;
    return damage_confirm(s->model, st, err);
}

/* ---- warming up ---- */

/* Computes the partial results of the request's items and caches them, until the cache is full. A chunk is limited
 * to the cache's free room, so that no item is evicted. */
static enum status cache_all(struct job *j)
{
    const struct item_cache *cache = &j->r->cache;
    size_t n = j->request->n_candidates;
    TRY(find_roles(j));
    if (j->r->roles.item_input == SIZE_MAX) return ST_OK;
    TRY(prepare_items(j));
    TRY(compute_user(j));
    for (; j->first < n && cache->n < cache->capacity; j->first += j->n) {
        j->n = smaller(smaller(n - j->first, CHUNK_ROWS), cache->capacity - cache->n);
        j->r->n_missed = 0;
        TRY(find_items(j));
        cache_partials(j);
    }
    return ST_OK;
}

enum status ranker_cache_items(struct mtps_scorer *s, const struct mtps_request *request, struct error *err)
{
    if (!s->rank.ranker) TRY(create(s->model, &s->rank.ranker, err));
    struct job j = {.s = s, .r = s->rank.ranker, .request = request, .err = err};
    locale_t before = uselocale(s->model->plain);
    enum status st = cache_all(&j);
    chunk_empty(&s->chunk);
    uselocale(before);
    return st;
}

void ranker_give_cache(struct mtps_scorer *s, struct item_cache *to)
{
    *to = s->rank.ranker->cache;
    to->is_frozen = true;
    s->rank.ranker->cache = (struct item_cache){0};
}

void ranker_touch_cache(struct mtps_scorer *s)
{
    enum { FIRST_ITEMS = 512 };
    if (s->rank.ranker) item_cache_touch(&s->rank.ranker->cache, FIRST_ITEMS);
}
