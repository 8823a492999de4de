/* Reads a `:rank` request and writes its answer. */
#include "serve/http/protocol/rank_json.h"

#include <stdio.h>
#include <string.h>

#include "common/base/smaller.h"
#include "common/base/text/raw_text.h"
#include "serve/http/protocol/absent.h"
#include "serve/http/protocol/log_json.h"
#include "serve/http/protocol/members.h"
#include "serve/http/protocol/params_json.h"
#include "serve/http/protocol/rows_json.h"
#include "serve/infer/rank/choice.h"
#include "serve/infer/rank/encoded_lists.h"

/* ---- members ---- */

enum member { USER, CANDIDATES, EVENTS, ITEM, TOP_K, BY, PARAMS, FEATURES, LOG, SIGNATURE };

static const struct member_spelling spellings[] = {{"user", USER},
                                                   {"context", USER},
                                                   {"candidates", CANDIDATES},
                                                   {"examples", CANDIDATES},
                                                   {"instances", CANDIDATES},
                                                   {"inputs", CANDIDATES},
                                                   {"events", EVENTS},
                                                   {"item", ITEM},
                                                   {"top_k", TOP_K},
                                                   {"by", BY},
                                                   {"params", PARAMS},
                                                   {"with_features", FEATURES},
                                                   {"log", LOG},
                                                   {"signature_name", SIGNATURE},
                                                   {0}};

static const struct request_form form = {spellings, "a request to rank",
                                         "user, candidates, events, item, top_k, by, params, with_features and log"};

/* Appends a name to a list in text[size], as far as it fits. */
static void list_name(char *text, size_t size, const char *name)
{
    size_t n = strlen(text);
    snprintf(text + n, size - n, "%s%s", n ? ", " : "", name);
}

/* ---- what is asked for ---- */

static enum ask_status read_by(struct ask *a, struct members *m, struct error *err)
{
    struct text name = {NULL, 0};
    if (m->name[BY] && !jsonin_string(&m->at[BY], &name)) return members_not_json(m, BY, err);
    enum status st = choice_of_score(a->names->model, name, &a->rank->by, err);
    return st == ST_OK ? ASK_OK : ASK_BAD;
}

/* ---- the user ---- */

static enum ask_status read_user(struct ask *a, struct members *m, struct error *err)
{
    struct mtps_value *user = ask_extra_row(a);
    if (!user) return ask_no_memory(err);
    a->rank->request.user = user;
    if (!m->name[USER]) return ASK_OK;
    enum jsonin_kind kind = jsonin_peek(&m->at[USER]);
    if (kind == JSONIN_NUMBER || kind == JSONIN_STRING)
        return ask_bad(err, "%s: an object is expected, which names the input, as in {\"user_id\": 7}", m->name[USER]);
    return members_blame(rows_json_row(a, &m->at[USER], user, err), m->name[USER], err);
}

/* ---- the candidates ---- */

static bool begins_with_bare_id(struct jsonin r)
{
    if (jsonin_peek(&r) != JSONIN_ARRAY || !jsonin_array(&r)) return false;
    if (!jsonin_item(&r)) return false;
    /* A JSON object is a whole row of inputs, and no bare id, unless it is only the encoding of a single value
     * (ask_is_coded()). */
    return jsonin_peek(&r) != JSONIN_OBJECT || ask_is_coded(&r);
}

static enum ask_status read_item(struct ask *a, struct jsonin *r, size_t *input, struct error *err)
{
    struct text name;
    if (!jsonin_string(r, &name)) return ask_not_json(r, err);
    *input = names_input(a->names, name, SIZE_MAX);
    if (*input != SIZE_MAX) return ask_make_place(a, *input, err);
    names_unknown_input(a->names, name, err);
    return ASK_BAD;
}

/* Finds which model input the candidates are values of, if they are given as bare ids such as [17, 5]. It is the
 * input that the request's "item" names, or else the only one that "user" does not give, apart from the time. If
 * that is ambiguous but the candidates are whole rows, *input is SIZE_MAX. */
static enum ask_status find_item(struct ask *a, struct members *m, size_t *input, struct error *err)
{
    char left[256] = "";
    size_t n_left = 0;
    if (m->name[ITEM]) return members_blame(read_item(a, &m->at[ITEM], input, err), "item", err);
    for (size_t i = 0; i < a->names->n_inputs; i++) {
        if (a->rank->request.user[i].kind != MTPS_MISSING) continue;
        if (mtps_is_time_input(a->names->model, i)) continue;
        list_name(left, sizeof left, mtps_input(a->names->model, i)->name);
        *input = i;
        n_left++;
    }
    if (n_left == 1) return ASK_OK;
    *input = SIZE_MAX;
    if (!begins_with_bare_id(m->at[CANDIDATES])) return ASK_OK;
    if (n_left == 0)
        return ask_bad(err,
                       "%s: these ids cannot be matched to an input, "
                       "because the user's values already fill every input",
                       m->name[CANDIDATES]);
    ask_bad(err, "%s: these ids could belong to several inputs", m->name[CANDIDATES]);
    error_hint(err, ST_DATA, "set \"item\" to one of %s", left);
    return ASK_BAD;
}

static bool any_row_has(const struct ask *a, size_t input)
{
    for (size_t row = 0; row < a->n_rows; row++)
        if (ask_value(a, row, input)->kind != MTPS_MISSING) return true;
    return false;
}

/* Compacts the candidates' values in a->values by dropping the inputs that no candidate has, and points the request
 * at the result. */
static enum ask_status pack_candidates(struct ask *a, struct error *err)
{
    size_t n = 0, *inputs = pad_take(a->pad, ask_width(a) + 1, sizeof *inputs);
    if (!inputs) return ask_no_memory(err);
    for (size_t i = 0; i < ask_width(a); i++)
        if (any_row_has(a, i)) inputs[n++] = i;
    for (size_t row = 0; row < a->n_rows; row++)
        for (size_t i = 0; i < n; i++) a->values[row * n + i] = *ask_value(a, row, inputs[i]);
    struct mtps_request *q = &a->rank->request;
    *q = (struct mtps_request){q->user, inputs, n, a->values, a->n_rows, a->params};
    return ASK_OK;
}

/* Counts the user's lists, such as histories, towards the limit on a request's size once for each candidate. That
 * applies only if the model may encode these lists again for each candidate, as attention does. */
static enum ask_status count_lists(struct ask *a, struct error *err)
{
    if (!encoded_lists_may_read_item(a->names->model)) return ASK_OK;
    const struct mtps_value *user = a->rank->request.user;
    for (size_t i = 0; i < ask_width(a); i++)
        if (user[i].kind == MTPS_LIST)
            for (size_t row = 1; row < a->n_rows; row++) ASK_TRY(ask_count(a, user[i].n, err));
    return ASK_OK;
}

static enum ask_status read_candidates(struct ask *a, struct members *m, struct error *err)
{
    size_t item = SIZE_MAX;
    ASK_TRY(find_item(a, m, &item, err));
    ASK_TRY(members_blame(rows_json_rows(a, &m->at[CANDIDATES], item, err), m->name[CANDIDATES], err));
    ASK_TRY(count_lists(a, err));
    return pack_candidates(a, err);
}

/* ---- the whole ---- */

enum ask_status rank_json_read(struct ask *a, const struct ask_body *body, struct error *err)
{
    struct members m = {0};
    ASK_TRY(members_find(&form, body, &m, err));
    if (!m.name[CANDIDATES]) return ask_bad(err, "the request has no \"candidates\"");
    a->rank = pad_take(a->pad, 1, sizeof *a->rank);
    if (!a->rank) return ask_no_memory(err);
    a->rank->top_k = SIZE_MAX;
    ASK_TRY(members_read_count(&m, TOP_K, &a->rank->top_k, err));
    ASK_TRY(read_by(a, &m, err));
    if (m.name[PARAMS]) ASK_TRY(params_json_read(a, &m.at[PARAMS], err));
    ASK_TRY(members_read_flag(&m, FEATURES, &a->with_features, err));
    if (m.name[LOG]) ASK_TRY(log_json_read(a, &m.at[LOG], err));
    ASK_TRY(absent_begin(a, err));
    ASK_TRY(read_user(a, &m, err));
    if (m.name[EVENTS]) ASK_TRY(rows_json_events(a, &m.at[EVENTS], err));
    ASK_TRY(read_candidates(a, &m, err));
    ASK_TRY(absent_check(a, MTPS_TO_SCORE, err));
    a->rank->top_k = smaller(a->rank->top_k, a->n_rows);
    a->rank->order = pad_take(a->pad, a->rank->top_k + 1, sizeof *a->rank->order);
    return a->rank->order ? ASK_OK : ask_no_memory(err);
}

void rank_json_write_scores(const struct names *names, const float *scores, struct jsonout *out)
{
    jsonout_key(out, "scores");
    jsonout_begin(out, '{');
    for (size_t k = 0; k < names_n_outputs(names); k++) {
        jsonout_key(out, names_output(names, k));
        jsonout_float(out, scores[k]);
    }
    jsonout_finish(out, '}');
}

void rank_json_write(const struct ask *a, struct jsonout *out)
{
    size_t width = names_n_outputs(a->names);
    jsonout_begin(out, '{');
    jsonout_text_of(out, "by", names_output(a->names, a->rank->by));
    jsonout_key(out, "ranking");
    jsonout_begin(out, '[');
    for (size_t i = 0; i < a->rank->top_k; i++) {
        jsonout_begin(out, '{');
        jsonout_whole_of(out, "index", a->rank->order[i]);
        rank_json_write_scores(a->names, a->scores + i * width, out);
        if (a->with_features) {
            jsonout_key(out, "features");
            jsonout_word(out, a->features[i].s);
        }
        jsonout_finish(out, '}');
    }
    jsonout_finish(out, ']');
    absent_write(a, out);
    log_json_write_id(a, out);
    jsonout_finish(out, '}');
}
