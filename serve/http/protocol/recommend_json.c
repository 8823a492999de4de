/* Reads a `:recommend`, `:similar` or `:user_vector` request, and writes its answer. */
#include "serve/http/protocol/recommend_json.h"

#include <string.h>
#include <sys/random.h>

#include "common/base/clock.h"
#include "common/base/hash.h"
#include "common/base/text/raw_text.h"
#include "serve/http/protocol/absent.h"
#include "serve/http/protocol/log_json.h"
#include "serve/http/protocol/members.h"
#include "serve/http/protocol/params_json.h"
#include "serve/http/protocol/rank_json.h"
#include "serve/http/protocol/rows_json.h"
#include "serve/infer/loaded.h"

enum member {
    ITEMS,
    USER,
    CONTEXT,
    EVENTS,
    LOG,
    TOP_K,
    CANDIDATES,
    BY,
    PARAMS,
    FILTER,
    EXCLUDE,
    MAX_PER,
    KEEP_SEEN,
    DROP_SEEN,
    AFTER,
    EXPLORE
};

/* The JSON members of a `:recommend` or `:similar` request. Only `:similar` takes the first one, "items". */
static const struct member_spelling list_members[] = {{"items", ITEMS},
                                                      {"user", USER},
                                                      {"context", CONTEXT},
                                                      {"events", EVENTS},
                                                      {"top_k", TOP_K},
                                                      {"candidates", CANDIDATES},
                                                      {"by", BY},
                                                      {"params", PARAMS},
                                                      {"filter", FILTER},
                                                      {"exclude", EXCLUDE},
                                                      {"max_per", MAX_PER},
                                                      {"keep_seen", KEEP_SEEN},
                                                      {"after", AFTER},
                                                      {"explore", EXPLORE},
                                                      {"log", LOG},
                                                      {"drop_seen", DROP_SEEN},
                                                      {0}};
static const struct request_form list_form = {
    list_members + 1, "a request to recommend",
    "user, context, events, top_k, candidates, by, params, filter, exclude, max_per, "
    "keep_seen, drop_seen, after, explore and log"};
static const struct request_form similar_form = {list_members, "a request for related items",
                                                 "items and those of :recommend"};

static const struct member_spelling vector_members[] = {{"user", USER}, {"context", CONTEXT}, {"events", EVENTS}, {0}};
static const struct request_form vector_form = {vector_members, "a request for a user's vector",
                                                "user, context and events"};

/* A copy in the request's memory with a 0 behind it, or NULL. */
static void *copy_of(struct ask *a, const void *bytes, size_t n)
{
    char *copy = pad_take(a->pad, n + 1, 1);
    if (copy && n) memcpy(copy, bytes, n);
    if (copy) copy[n] = 0;
    return copy;
}

static enum ask_status keep_name(struct ask *a, struct text t, const char **out, struct error *err)
{
    if (memchr(t.s, 0, t.n)) return ask_bad(err, "the text contains a zero byte");
    return (*out = copy_of(a, t.s, t.n)) ? ASK_OK : ask_no_memory(err);
}

/* ---- the user ---- */

static enum ask_status read_user_id(struct ask *a, struct jsonin *r, struct mtps_value *row, struct error *err)
{
    struct mtps_error why;
    size_t input;
    if (mtps_choose_user_input(a->names->model, &input, &why) != MTPS_OK) {
        ask_bad(err, "%s", why.text);
        error_hint(err, ST_DATA, "%s", why.hint);
        return ASK_BAD;
    }
    if (row[input].kind != MTPS_MISSING)
        return ask_bad(err, "\"context\" has the input %s too", a->names->forms[input].name);
    absent_given_on_all(a, input);
    return ask_scalar(r, &row[input]) ? ASK_OK : ask_not_json(r, err);
}

static enum ask_status read_user_row(struct ask *a, struct jsonin *r, struct mtps_value *row, struct error *err)
{
    struct mtps_value *own = ask_extra_row(a);
    if (!own) return ask_no_memory(err);
    ASK_TRY(rows_json_row(a, r, own, err));
    for (size_t i = 0; i < a->names->n_wide; i++) {
        if (own[i].kind == MTPS_MISSING) continue;
        if (row[i].kind != MTPS_MISSING)
            return ask_bad(err, "\"context\" has the input %s too", a->names->forms[i].name);
        row[i] = own[i];
    }
    return ASK_OK;
}

static enum ask_status read_user(struct ask *a, struct members *m, struct error *err)
{
    struct mtps_value *row = ask_extra_row(a);
    struct jsonin *user = &m->at[USER];
    a->recommend = pad_take(a->pad, 1, sizeof *a->recommend);
    if (!row || !a->recommend) return ask_no_memory(err);
    *a->recommend = (struct ask_recommend){.query.user = row};
    ASK_TRY(absent_begin(a, err));
    if (m->name[CONTEXT]) ASK_TRY(members_blame(rows_json_row(a, &m->at[CONTEXT], row, err), "context", err));
    if (m->name[USER]) {
        bool is_row = jsonin_peek(user) == JSONIN_OBJECT && !ask_is_coded(user);
        ASK_TRY(members_blame((is_row ? read_user_row : read_user_id)(a, user, row, err), "user", err));
    }
    return m->name[EVENTS] ? rows_json_events(a, &m->at[EVENTS], err) : ASK_OK;
}

/* ---- the items of `:similar` ---- */

static enum ask_status read_item(struct ask *a, struct jsonin *r, struct mtps_value *row, struct error *err)
{
    if (jsonin_peek(r) == JSONIN_OBJECT && !ask_is_coded(r)) return rows_json_row(a, r, row, err);
    struct mtps_value *id = &row[mtps_find_item_input(a->names->model)];
    return ask_scalar(r, id) ? ASK_OK : ask_not_json(r, err);
}

static enum ask_status read_items(struct ask *a, struct jsonin *r, struct error *err)
{
    struct mtps_related *related = &a->recommend->related;
    bool is_list = jsonin_peek(r) == JSONIN_ARRAY;
    struct jsonin ahead = *r;
    size_t n = !is_list, width = a->names->n_wide;
    if (is_list)
        for (jsonin_array(&ahead); jsonin_item(&ahead); n++) jsonin_skip_unread(&ahead);
    if (n < 1 || n > MTPS_MAX_RELATED) return ask_bad(err, "expected 1 to %d items, but got %zu", MTPS_MAX_RELATED, n);
    struct mtps_value *rows = pad_take(a->pad, n * width, sizeof *rows);
    if (!rows) return ask_no_memory(err);
    memset(rows, 0, n * width * sizeof *rows);
    related->items = rows;
    related->n = n;
    if (!is_list) return read_item(a, r, rows, err);
    jsonin_array(r);
    for (size_t i = 0; i < n && jsonin_item(r); i++) {
        enum ask_status st = read_item(a, r, rows + i * width, err);
        if (st == ASK_BAD) error_wrap(err, ST_DATA, "item %zu", i);
        ASK_TRY(st);
    }
    return r->why ? ask_not_json(r, err) : ASK_OK;
}

static enum ask_status read_related(struct ask *a, struct members *m, struct error *err)
{
    if (!m->name[ITEMS]) return ask_bad(err, "items is missing: send an item's id, or a list of ids");
    a->is_wide = true;
    a->recommend->related.is_for_user = m->name[USER] != NULL;
    return members_blame(read_items(a, &m->at[ITEMS], err), "items", err);
}

/* ---- what is asked for ---- */

static enum ask_status read_text(struct ask *a, struct members *m, enum member member, const char **out,
                                 struct error *err)
{
    struct text t;
    if (!m->name[member]) return ASK_OK;
    if (!jsonin_string(&m->at[member], &t)) return members_not_json(m, member, err);
    return members_blame(keep_name(a, t, out, err), m->name[member], err);
}

static enum ask_status read_excluded(struct ask *a, struct jsonin *r, struct error *err)
{
    struct mtps_query *q = &a->recommend->query;
    struct jsonin ahead = *r;
    for (jsonin_array(&ahead); jsonin_item(&ahead); q->n_excluded++) jsonin_skip_unread(&ahead);
    if (ahead.why) return ask_not_json(&ahead, err);
    ASK_TRY(ask_count(a, q->n_excluded, err));
    struct mtps_value *id = pad_take(a->pad, q->n_excluded + 1, sizeof *id);
    if (!(q->excluded = id)) return ask_no_memory(err);
    for (jsonin_array(r); jsonin_item(r); id++) ask_scalar(r, id);
    return r->why ? ask_not_json(r, err) : ASK_OK;
}

static enum ask_status read_limits(struct ask *a, struct jsonin *r, struct error *err)
{
    struct mtps_query *q = &a->recommend->query;
    struct text key;
    q->limits = a->recommend->limits;
    for (jsonin_object(r); jsonin_key(r, &key);) {
        if (jsonin_passed_null(r)) continue;
        if (q->n_limits == MTPS_MAX_LIMITS)
            return ask_bad(err, "a request can limit at most %d columns", MTPS_MAX_LIMITS);
        struct mtps_limit *limit = &a->recommend->limits[q->n_limits++];
        ASK_TRY(keep_name(a, key, &limit->column, err));
        if (!members_next_count(r, &limit->most)) return ask_bad(err, "expected a whole number for each column");
    }
    return r->why ? ask_not_json(r, err) : ASK_OK;
}

static enum ask_status read_sizes(struct ask *a, struct members *m, struct error *err)
{
    struct mtps_query *q = &a->recommend->query;
    size_t most = a->limits->rows;
    q->top_k = RECOMMEND_DEFAULT_TOP_K < most ? RECOMMEND_DEFAULT_TOP_K : most;
    ASK_TRY(members_read_count(m, TOP_K, &q->top_k, err));
    ASK_TRY(members_read_count(m, CANDIDATES, &q->n_candidates, err));
    if (q->top_k > most || q->n_candidates > most) return ask_too_many(err, "rows", most);
    return ASK_OK;
}

/* ---- exploration ---- */

/* Draws a seed of 53 bits, so that it survives a client that reads all numbers as doubles. */
static uint64_t random_seed(void)
{
    uint64_t bits;
    if (getrandom(&bits, sizeof bits, GRND_NONBLOCK) != (ssize_t)sizeof bits)
        bits = hash_mix((uint64_t)clock_nanoseconds());
    return bits >> 11;
}

static enum ask_status read_real(struct jsonin *r, const char *name, double *out, struct error *err)
{
    struct jsonin_number n;
    if (!jsonin_number(r, &n)) return ask_bad(err, "%s: expected a number", name);
    *out = n.real;
    return ASK_OK;
}

static enum ask_status read_whole(struct jsonin *r, const char *name, uint64_t *out, struct error *err)
{
    struct jsonin_number n;
    if (!jsonin_number(r, &n) || !n.whole || !n.fits || n.integer < 0)
        return ask_bad(err, "%s: expected a whole number from 0 to 2^63 - 1", name);
    *out = (uint64_t)n.integer;
    return ASK_OK;
}

static enum ask_status read_new_if(struct ask *a, struct jsonin *r, struct error *err)
{
    struct text t;
    if (!jsonin_string(r, &t)) return ask_bad(err, "new_if: expected a text");
    return members_blame(keep_name(a, t, &a->recommend->exploration.new_if, err), "new_if", err);
}

static enum ask_status read_explore_member(struct ask *a, struct jsonin *r, struct text key, struct error *err)
{
    struct mtps_exploration *how = &a->recommend->exploration;
    if (raw_text_equal(key, raw_text_of("temperature"))) return read_real(r, "temperature", &how->temperature, err);
    if (raw_text_equal(key, raw_text_of("new_share"))) return read_real(r, "new_share", &how->new_share, err);
    if (raw_text_equal(key, raw_text_of("new_if"))) return read_new_if(a, r, err);
    if (raw_text_equal(key, raw_text_of("seed"))) return read_whole(r, "seed", &how->seed, err);
    return ask_unknown_member(key, "this object", "temperature, new_share, new_if and seed", err);
}

static enum ask_status read_explore(struct ask *a, struct jsonin *r, struct error *err)
{
    struct mtps_exploration *how = &a->recommend->exploration;
    struct text key;
    if (jsonin_peek(r) != JSONIN_OBJECT) return ask_bad(err, "expected an object; {} explores with the defaults");
    *how = mtps_default_exploration();
    how->seed = random_seed();
    a->recommend->options.explore = how;
    for (jsonin_object(r); jsonin_key(r, &key);)
        if (!jsonin_passed_null(r)) ASK_TRY(read_explore_member(a, r, key, err));
    return r->why ? ask_not_json(r, err) : ASK_OK;
}

/* ---- a request ---- */

static enum ask_status read_seen(struct members *m, struct mtps_query *q, struct error *err)
{
    bool keeps = false, drops = false;
    ASK_TRY(members_read_flag(m, KEEP_SEEN, &keeps, err));
    ASK_TRY(members_read_flag(m, DROP_SEEN, &drops, err));
    q->keeps_seen = drops ? MTPS_DROP_SEEN : keeps;
    if (!keeps || !drops) return ASK_OK;
    error_set(err, ST_USAGE, "keep_seen and drop_seen are opposites; send only one of them");
    return ASK_BAD;
}

static enum ask_status read_list(struct ask *a, const struct request_form *form, const struct ask_body *body,
                                 struct error *err)
{
    struct members m = {0};
    if (loaded_catalogue_check(a->names->model, err) != ST_OK) return ASK_BAD;
    ASK_TRY(members_find(form, body, &m, err));
    ASK_TRY(read_user(a, &m, err));
    if (form != &similar_form || m.name[USER]) ASK_TRY(absent_check(a, MTPS_TO_RECOMMEND, err));
    if (form == &similar_form) ASK_TRY(read_related(a, &m, err));
    struct mtps_query *q = &a->recommend->query;
    ASK_TRY(read_sizes(a, &m, err));
    ASK_TRY(read_text(a, &m, BY, &q->by, err));
    ASK_TRY(read_text(a, &m, FILTER, &q->filter, err));
    ASK_TRY(read_seen(&m, q, err));
    if (m.name[LOG]) ASK_TRY(log_json_read(a, &m.at[LOG], err));
    if (m.name[PARAMS]) ASK_TRY(params_json_read(a, &m.at[PARAMS], err));
    if (m.name[EXCLUDE]) ASK_TRY(members_blame(read_excluded(a, &m.at[EXCLUDE], err), "exclude", err));
    if (m.name[MAX_PER]) ASK_TRY(members_blame(read_limits(a, &m.at[MAX_PER], err), "max_per", err));
    ASK_TRY(read_text(a, &m, AFTER, &a->recommend->options.after, err));
    if (m.name[EXPLORE]) ASK_TRY(members_blame(read_explore(a, &m.at[EXPLORE], err), "explore", err));
    q->params = a->params;
    return ASK_OK;
}

enum ask_status recommend_json_read(struct ask *a, const struct ask_body *body, struct error *err)
{
    return read_list(a, &list_form, body, err);
}

enum ask_status recommend_json_read_similar(struct ask *a, const struct ask_body *body, struct error *err)
{
    return read_list(a, &similar_form, body, err);
}

enum ask_status recommend_json_read_vector(struct ask *a, const struct ask_body *body, struct error *err)
{
    struct members m = {0};
    if (model_check_vectors(a->names->model->model, err) != ST_OK) return ASK_BAD;
    ASK_TRY(members_find(&vector_form, body, &m, err));
    ASK_TRY(read_user(a, &m, err));
    ASK_TRY(absent_check(a, MTPS_FOR_USER_VECTOR, err));
    a->recommend->vector = pad_take(a->pad, mtps_vector_width(a->names->model), sizeof(float));
    return a->recommend->vector ? ASK_OK : ask_no_memory(err);
}

/* ---- the answer ---- */

/* Copies the answer from the scorer into the request's memory. The texts of the ids are the model's, which the
 * request holds. */
static bool keep_list(struct ask *a, const struct mtps_scorer *scorer)
{
    struct mtps_recommendations *list = &a->recommend->list;
    struct mtps_page *page = &a->recommend->page;
    mtps_last_page(scorer, page);
    list->items = copy_of(a, list->items, list->n * sizeof *list->items);
    list->scores = copy_of(a, list->scores, list->n * names_n_outputs(a->names) * sizeof *list->scores);
    page->probabilities = copy_of(a, page->probabilities, list->n * sizeof *page->probabilities);
    page->next = copy_of(a, page->next, strlen(page->next));
    return list->items && list->scores && page->probabilities && page->next;
}

enum mtps_status recommend_json_answer(struct ask *a, struct mtps_scorer *scorer, struct mtps_error *error)
{
    struct ask_recommend *r = a->recommend;
    struct mtps_recommendations *list = &r->list;
    enum mtps_status code = r->vector      ? mtps_user_vector(scorer, r->query.user, r->vector, error)
                            : r->related.n ? mtps_similar(scorer, &r->related, &r->query, &r->options, list, error)
                                           : mtps_recommend_page(scorer, &r->query, &r->options, list, error);
    if (code != MTPS_OK) return code == MTPS_USAGE ? MTPS_DATA : code;
    a->n_rows = r->vector ? 1 : list->n_candidates;
    return r->vector || keep_list(a, scorer) ? MTPS_OK : MTPS_NOMEM;
}

static void write_list(const struct ask *a, struct jsonout *out)
{
    const struct mtps_recommendations *list = &a->recommend->list;
    const struct mtps_page *page = &a->recommend->page;
    const struct mtps_exploration *explore = a->recommend->options.explore;
    jsonout_text_of(out, "by", names_output(a->names, list->by));
    jsonout_text_of(out, "retrieved_by", list->is_popular ? "popularity" : "model");
    jsonout_key(out, "items");
    jsonout_begin(out, '[');
    for (size_t i = 0; i < list->n; i++) {
        jsonout_begin(out, '{');
        jsonout_key(out, "id");
        jsonout_string(out, (struct text){list->items[i].u.text, list->items[i].n});
        rank_json_write_scores(a->names, list->scores + i * names_n_outputs(a->names), out);
        if (explore) {
            jsonout_key(out, "probability");
            jsonout_float(out, (float)page->probabilities[i]);
        }
        jsonout_finish(out, '}');
    }
    jsonout_finish(out, ']');
    jsonout_text_of(out, "next", page->next);
    if (explore) jsonout_whole_of(out, "seed", explore->seed);
}

static void write_vector(const struct ask *a, struct jsonout *out)
{
    jsonout_key(out, "vector");
    jsonout_begin(out, '[');
    for (size_t i = 0; i < mtps_vector_width(a->names->model); i++) jsonout_float(out, a->recommend->vector[i]);
    jsonout_finish(out, ']');
}

void recommend_json_write(const struct ask *a, struct jsonout *out)
{
    jsonout_begin(out, '{');
    (a->recommend->vector ? write_vector : write_list)(a, out);
    absent_write(a, out);
    log_json_write_id(a, out);
    jsonout_finish(out, '}');
}
