#include "serve/http/protocol/rows_json.h"

#include <string.h>

#include "common/base/text/raw_text.h"
#include "serve/http/protocol/absent.h"
#include "serve/http/protocol/params_json.h"
#include "serve/infer/loaded.h"

/* Reports that the value of this input is not valid JSON. */
static enum ask_status at_input(const struct ask *a, size_t input, const struct jsonin *r, struct error *err)
{
    jsonin_error(r, err);
    error_wrap(err, ST_DATA, "%s", a->names->forms[input].name);
    return ASK_BAD;
}

static bool is_key(struct text key, const char *name)
{
    return raw_text_equal(key, raw_text_of(name));
}

/* Elements of the array that comes next, counted without a change. False: at a fault, which
 * is in the last one that is counted or behind it; reading comes to it and can name its row. */
static bool count_items(const struct jsonin *at, size_t *n)
{
    struct jsonin r = *at;
    jsonin_array(&r);
    for (*n = 0; jsonin_item(&r); ++*n) jsonin_skip_unread(&r);
    return !r.why;
}

/* ---- values ---- */

/* The id comes next, or stands in *id already; its weight behind it. */
static enum ask_status read_pair(struct ask *a, size_t input, struct jsonin *r, const struct mtps_value *id,
                                 struct mtps_value *out, struct error *err)
{
    struct mtps_value *pair = pad_take(a->pad, 2, sizeof *pair);
    if (!pair) return ask_no_memory(err);
    size_t n = 0;
    if (id) {
        pair[n++] = *id;
        if (!ask_scalar(r, &pair[n++])) return at_input(a, input, r, err);
    } else {
        for (jsonin_array(r); jsonin_item(r); n++) {
            if (n == 2) jsonin_fault(r, "expected an id and its weight");
            if (n == 2 || !ask_scalar(r, &pair[n])) return at_input(a, input, r, err);
        }
        if (r->why) return at_input(a, input, r, err);
    }
    *out = mtps_list(pair, n);
    return ASK_OK;
}

/* {"music": 0.8, "news": 2}: a list of pairs. */
static enum ask_status read_weights(struct ask *a, size_t input, struct jsonin *r, struct mtps_value *out,
                                    struct error *err)
{
    struct jsonin end = *r;
    size_t n = 0, most = 1;
    jsonin_skip(&end);
    for (size_t i = r->at; i < end.at; i++) most += r->text[i] == ',';
    ASK_TRY(ask_count(a, most, err));
    struct mtps_value *list = pad_take(a->pad, most, sizeof *list);
    struct text key;
    if (!list) return ask_no_memory(err);
    jsonin_object(r);
    while (jsonin_key(r, &key)) {
        struct mtps_value id = {.kind = MTPS_TEXT, .n = key.n, .u.text = key.s};
        ASK_TRY(read_pair(a, input, r, &id, &list[n++], err));
    }
    if (r->why) return at_input(a, input, r, err);
    *out = mtps_list(list, n);
    return ASK_OK;
}

static enum ask_status read_list(struct ask *a, size_t input, struct jsonin *r, struct mtps_value *out,
                                 struct error *err)
{
    size_t n, kept = 0;
    count_items(r, &n);
    ASK_TRY(ask_count(a, n, err));
    struct mtps_value *list = pad_take(a->pad, n, sizeof *list);
    if (!list) return ask_no_memory(err);
    bool weighted = a->names->forms[input].is_weighted;
    bool vector = a->names->forms[input].is_number; /* positions count */
    jsonin_array(r);
    while (jsonin_item(r)) {
        if (weighted && jsonin_peek(r) == JSONIN_ARRAY)
            ASK_TRY(read_pair(a, input, r, NULL, &list[kept], err));
        else if (!ask_scalar(r, &list[kept]))
            return at_input(a, input, r, err);
        kept += vector || list[kept].kind != MTPS_MISSING;
    }
    if (r->why) return at_input(a, input, r, err);
    *out = mtps_list(list, kept);
    return ASK_OK;
}

/* The inputs of events have other places, so the library unwraps or refuses their lists. */
static enum ask_status read_wrapped(struct ask *a, size_t input, struct jsonin *r, struct mtps_value *out,
                                    struct error *err)
{
    ASK_TRY(read_list(a, input, r, out, err));
    if (!a->names->is_of_events) *out = out->n ? out->u.list[0] : mtps_text(NULL);
    return ASK_OK;
}

static enum ask_status read_value(struct ask *a, size_t input, struct jsonin *r, struct mtps_value *out,
                                  struct error *err)
{
    if (jsonin_peek(r) == JSONIN_ARRAY) {
        if (a->names->forms[input].is_list) return read_list(a, input, r, out, err);
        size_t n;
        if (count_items(r, &n) && n <= 1 && (a->names->is_of_events || loaded_unwraps(a->names->model, input)))
            return read_wrapped(a, input, r, out, err);
        jsonin_fault(r, "got a list, but this input takes a single value");
    }
    if (jsonin_peek(r) == JSONIN_OBJECT && a->names->forms[input].is_weighted && !ask_is_coded(r))
        return read_weights(a, input, r, out, err);
    ASK_TRY(ask_count(a, 1, err));
    return ask_scalar(r, out) ? ASK_OK : at_input(a, input, r, err);
}

enum ask_status rows_json_value(struct ask *a, size_t input, struct jsonin *r, struct mtps_value *out,
                                struct error *err)
{
    return read_value(a, input, r, out, err);
}

/* ---- rows ---- */

struct row {
    struct mtps_value *extra; /* NULL: it is one of the request's rows */
    size_t index;             /* among these */
    uint64_t *seen; /* an input that is given twice would silently take the later value */
    size_t last;    /* the input before this one */
};

/* The name of a member of the nested object `outer`; its s is NULL without memory. */
static struct text inner_name(struct ask *a, struct text outer, struct text key)
{
    char *name = pad_take(a->pad, outer.n + 1 + key.n, 1);
    if (!name) return (struct text){NULL, 0};
    memcpy(name, outer.s, outer.n);
    name[outer.n] = '.';
    memcpy(name + outer.n + 1, key.s, key.n);
    return (struct text){name, outer.n + 1 + key.n};
}

/* outer: the name of a nested object; empty for the row itself. */
static enum ask_status read_members(struct ask *a, struct jsonin *r, struct row *row, struct text outer,
                                    struct error *err)
{
    struct text name;
    jsonin_object(r);
    while (jsonin_key(r, &name)) {
        if (outer.n) name = inner_name(a, outer, name);
        if (!name.s) return ask_no_memory(err);
        size_t input = names_input(a->names, name, row->last);
        if (input != SIZE_MAX) {
            if (row->seen[input / 64] >> input % 64 & 1)
                return ask_bad(err, "%s: is given twice", a->names->forms[input].name);
            row->seen[input / 64] |= UINT64_C(1) << input % 64;
            row->last = input;
            (row->extra ? absent_given_on_all : absent_given_on_row)(a, input);
            ASK_TRY(ask_make_place(a, input, err));
            ASK_TRY(read_value(a, input, r, row->extra ? &row->extra[input] : ask_value(a, row->index, input), err));
        } else if (names_is_ignored(a->names, name)) {
            jsonin_skip(r);
        } else if (names_is_object(a->names, name) && jsonin_peek(r) == JSONIN_OBJECT) {
            ASK_TRY(read_members(a, r, row, name, err));
        } else if (!names_is_object(a->names, name) || !jsonin_passed_null(r)) {
            names_unknown_input(a->names, name, err);
            return ASK_BAD;
        }
    }
    return r->why ? ask_not_json(r, err) : ASK_OK;
}

static enum ask_status read_row(struct ask *a, struct jsonin *r, struct mtps_value *extra, size_t index,
                                struct error *err)
{
    size_t words = a->names->n_wide / 64 + 1;
    struct row row = {extra, index, pad_take(a->pad, words, sizeof *row.seen), SIZE_MAX};
    if (!row.seen) return ask_no_memory(err);
    memset(row.seen, 0, words * sizeof *row.seen);
    return read_members(a, r, &row, (struct text){NULL, 0}, err);
}

enum ask_status rows_json_row(struct ask *a, struct jsonin *r, struct mtps_value *values, struct error *err)
{
    return read_row(a, r, values, 0, err);
}

static enum ask_status read_instance(struct ask *a, struct jsonin *r, size_t bare, size_t row, struct error *err)
{
    bool is_bare = bare != SIZE_MAX && (jsonin_peek(r) != JSONIN_OBJECT || ask_is_coded(r));
    if (is_bare) absent_given_on_row(a, bare);
    return is_bare ? read_value(a, bare, r, ask_value(a, row, bare), err) : read_row(a, r, NULL, row, err);
}

static enum ask_status read_instances(struct ask *a, struct jsonin *r, size_t bare, struct error *err)
{
    size_t n;
    count_items(r, &n);
    ASK_TRY(ask_make_rows(a, n, err));
    jsonin_array(r);
    for (size_t row = 0; jsonin_item(r); row++)
        ASK_TRY(ask_at_row(read_instance(a, r, bare, row, err), row, err));
    return r->why ? ask_not_json(r, err) : ASK_OK;
}

/* ---- columns ---- */

static enum ask_status read_column(struct ask *a, size_t input, struct jsonin *r, bool first, struct error *err)
{
    size_t n;
    bool whole = count_items(r, &n);
    ASK_TRY(ask_make_place(a, input, err));
    absent_given_on_all(a, input);
    if (first) ASK_TRY(ask_make_rows(a, n, err));
    if (n > a->n_rows || (whole && n != a->n_rows))
        return ask_bad(err, "%s: has %zu rows, but the previous inputs have %zu",
                            a->names->forms[input].name, n, a->n_rows);
    jsonin_array(r);
    for (size_t row = 0; jsonin_item(r); row++)
        ASK_TRY(ask_at_row(read_value(a, input, r, ask_value(a, row, input), err), row, err));
    return r->why ? at_input(a, input, r, err) : ASK_OK;
}

static enum ask_status read_columns(struct ask *a, struct jsonin *r, struct error *err)
{
    size_t input = SIZE_MAX, n = 0;
    struct text key;
    if (a->names->n_inputs == 1 && jsonin_peek(r) == JSONIN_ARRAY) return read_column(a, 0, r, true, err);
    bool *seen = pad_take(a->pad, a->names->n_wide + 1, sizeof *seen);
    if (!seen) return ask_no_memory(err);
    memset(seen, 0, a->names->n_wide + 1);
    jsonin_object(r);
    while (jsonin_key(r, &key)) {
        input = names_input(a->names, key, input);
        if (input == SIZE_MAX && names_is_ignored(a->names, key)) {
            jsonin_skip(r);
            continue;
        }
        if (input == SIZE_MAX) {
            names_unknown_input(a->names, key, err);
            return ASK_BAD;
        }
        if (seen[input]) return ask_bad(err, "%s: is given twice", a->names->forms[input].name);
        seen[input] = true;
        ASK_TRY(read_column(a, input, r, !n, err));
        n++;
    }
    if (r->why) return ask_not_json(r, err);
    return n ? ASK_OK : ask_bad(err, "inputs: at least one input is required, to determine the number of rows");
}

/* ---- the whole ---- */

enum ask_status rows_json_rows(struct ask *a, struct jsonin *r, size_t bare, struct error *err)
{
    return jsonin_peek(r) == JSONIN_OBJECT ? read_columns(a, r, err) : read_instances(a, r, bare, err);
}

/* Any model takes an empty array, so that a client need not leave the member out. */
enum ask_status rows_json_events(struct ask *a, struct jsonin *r, struct error *err)
{
    struct ask events;
    size_t n;
    if (a->events) return ask_bad(err, "\"events\" is given twice");
    if (jsonin_peek(r) == JSONIN_ARRAY && count_items(r, &n) && !n) {
        jsonin_skip(r);
        return ASK_OK;
    }
    ASK_TRY(ask_begin_events(a, &events, err));
    return ask_end_events(a, &events, rows_json_rows(&events, r, SIZE_MAX, err), err);
}

static size_t count_values(const struct mtps_value *v)
{
    return v->kind == MTPS_LIST ? v->n : 1;
}

/* Gives every row the values of "context". A list is shared, but counts toward the limit on each row. */
static enum ask_status apply_context(struct ask *a, const struct mtps_value *context, struct error *err)
{
    for (size_t input = 0; input < ask_width(a); input++)
        for (size_t row = 0; context[input].kind != MTPS_MISSING && row < a->n_rows; row++) {
            struct mtps_value *own = ask_value(a, row, input);
            if (own->kind != MTPS_MISSING)
                return ask_bad(err, "row %zu: %s: is also given in \"context\"", row,
                               a->names->forms[input].name);
            if (row) ASK_TRY(ask_count(a, count_values(&context[input]), err));
            *own = context[input];
        }
    return ASK_OK;
}

static enum ask_status read_context(struct ask *a, struct jsonin *r, struct mtps_value **out, struct error *err)
{
    if (*out) return ask_bad(err, "\"context\" is given twice");
    *out = ask_extra_row(a);
    if (!*out) return ask_no_memory(err);
    enum ask_status st = rows_json_row(a, r, *out, err);
    if (st == ASK_BAD) error_wrap(err, ST_DATA, "context");
    return st;
}

enum ask_status rows_json_read(struct ask *a, const struct ask_body *body, struct error *err)
{
    struct jsonin r;
    struct text key;
    struct mtps_value *context = NULL;
    size_t bare = a->names->n_inputs == 1 ? 0 : SIZE_MAX; /* a single input needs no name */
    bool found = false;
    if (body->json != body->n) return ask_bad(err, "binary tensor data after the JSON is accepted only by the /infer "
                                                   "endpoint");
    ASK_TRY(absent_begin(a, err));
    jsonin_open(&r, body->bytes, body->n);
    jsonin_object(&r);
    while (jsonin_key(&r, &key)) {
        if (jsonin_passed_null(&r)) continue;
        if (is_key(key, "instances") || is_key(key, "inputs")) {
            if (found) return ask_bad(err, "the request must have exactly one of \"instances\" and \"inputs\"");
            found = true;
            a->columns = is_key(key, "inputs");
            ASK_TRY(a->columns ? read_columns(a, &r, err) : read_instances(a, &r, bare, err));
        } else if (is_key(key, "context")) {
            ASK_TRY(read_context(a, &r, &context, err));
        } else if (is_key(key, "events")) {
            ASK_TRY(rows_json_events(a, &r, err));
        } else if (is_key(key, "params")) {
            ASK_TRY(params_json_read(a, &r, err));
        } else if (is_key(key, "with_features")) {
            jsonin_bool(&r, &a->with_features);
        } else if (is_key(key, "signature_name")) { /* a bundle has one signature */
            jsonin_skip(&r);
        } else {
            return ask_unknown_member(key, "a request", "instances, inputs, context, events, params, with_features and "
                                                        "signature_name", err);
        }
    }
    jsonin_end(&r);
    if (r.why) return ask_not_json(&r, err);
    if (!found) return ask_bad(err, "the request has neither \"instances\" nor \"inputs\"");
    if (context) ASK_TRY(apply_context(a, context, err));
    return absent_check(a, MTPS_TO_SCORE, err);
}

static void write_features(const struct ask *a, struct jsonout *out)
{
    if (!a->with_features) return;
    jsonout_key(out, "features");
    jsonout_begin(out, '[');
    for (size_t i = 0; i < a->n_rows; i++) jsonout_word(out, a->features[i].s);
    jsonout_finish(out, ']');
}

static void write_plain(const struct ask *a, struct jsonout *out)
{
    jsonout_begin(out, '{');
    jsonout_key(out, a->columns ? "outputs" : "predictions");
    jsonout_begin(out, '[');
    for (size_t i = 0; i < a->n_rows; i++) jsonout_float(out, a->scores[i]);
    jsonout_finish(out, ']');
    write_features(a, out);
    absent_write(a, out);
    jsonout_finish(out, '}');
}

void rows_json_write(const struct ask *a, struct jsonout *out)
{
    size_t width = names_n_outputs(a->names);
    if (a->plain && width == 1) {
        write_plain(a, out);
        return;
    }
    jsonout_begin(out, '{');
    jsonout_key(out, a->columns ? "outputs" : "predictions");
    jsonout_begin(out, a->columns ? '{' : '[');
    for (size_t k = 0; a->columns && k < width; k++) {
        jsonout_key(out, names_output(a->names, k));
        jsonout_begin(out, '[');
        for (size_t i = 0; i < a->n_rows; i++) jsonout_float(out, a->scores[i * width + k]);
        jsonout_finish(out, ']');
    }
    for (size_t i = 0; !a->columns && i < a->n_rows; i++) {
        jsonout_begin(out, '{');
        for (size_t k = 0; k < width; k++) {
            jsonout_key(out, names_output(a->names, k));
            jsonout_float(out, a->scores[i * width + k]);
        }
        jsonout_finish(out, '}');
    }
    jsonout_finish(out, a->columns ? '}' : ']');
    write_features(a, out);
    absent_write(a, out);
    jsonout_finish(out, '}');
}
