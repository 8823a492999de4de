#include "serve/http/protocol/kserve.h"

#include <math.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/number_lists.h"
#include "serve/http/protocol/absent.h"
#include "serve/http/protocol/cells.h"
#include "serve/http/protocol/params_json.h"
#include "serve/http/protocol/tensor.h"
#include "serve/infer/loaded.h"

static const char lengths_end[] = ".lengths", events_begin[] = "events.";

/* The tensors of an input. */
struct column {
    struct tensor *values, *lengths;
};

struct reading {
    struct ask *a;
    struct tensor *tensors;
    size_t n, max;
    struct column *columns; /* [n_wide] */
    struct reading *events; /* of the tensors that are columns of events */
    bool binary_outputs;    /* unless an output says otherwise */
    bool has_inputs, has_outputs;
};

static bool is_key(struct text key, const char *name)
{
    return raw_text_equal(key, raw_text_of(name));
}

/* Reads a member of "parameters", which may be the flag `name`. The protocol lets clients add others, which
 * are ignored unless they are known to ask for a different response. */
static void flag_member(struct jsonin *r, struct text key, const char *name, bool *out)
{
    if (jsonin_passed_null(r)) return;
    if (is_key(key, name))
        jsonin_bool(r, out);
    else if (is_key(key, "classification") || is_key(key, "shared_memory_region"))
        jsonin_fault(r, "the classification and shared-memory extensions are not supported");
    else
        jsonin_skip(r);
}

static bool flag(struct jsonin *r, const char *name, bool *out)
{
    struct text key;
    jsonin_object(r);
    while (jsonin_key(r, &key)) flag_member(r, key, name, out);
    return !r->why;
}

/* ---- the members of a request ---- */

static enum ask_status read_inputs(struct reading *in, struct jsonin *r, struct error *err)
{
    if (in->has_inputs) return ask_bad(err, "\"inputs\" is given twice");
    in->has_inputs = true;
    jsonin_array(r);
    while (jsonin_item(r)) {
        if (in->n == in->max) return ask_bad(err, "the request has more tensors than the model has inputs");
        ASK_TRY(tensor_read_head(r, &in->tensors[in->n], err));
        in->n++;
    }
    return r->why ? ask_not_json(r, err) : ASK_OK;
}

static enum ask_status read_output(struct reading *in, struct jsonin *r, struct error *err)
{
    struct ask *a = in->a;
    struct text key, name = {NULL, 0};
    signed char binary = -1; /* as the request says */
    jsonin_object(r);
    while (jsonin_key(r, &key)) {
        bool yes = binary == 1;
        if (jsonin_passed_null(r)) continue;
        if (is_key(key, "name")) {
            jsonin_string(r, &name);
        } else if (is_key(key, "parameters")) {
            if (flag(r, "binary_data", &yes)) binary = yes;
        } else {
            return ask_unknown_member(key, "an output", "name and parameters", err);
        }
    }
    if (r->why) return ask_not_json(r, err);
    size_t output = name.s ? names_find_output(a->names, name) : SIZE_MAX;
    char shown[128];
    raw_text_print(name, 64, shown, sizeof shown);
    if (output == SIZE_MAX) return ask_bad(err, "outputs: %s: the model has no such output", name.s ? shown :
            "(an output without a name)");
    for (size_t i = 0; i < a->n_outputs; i++)
        if (a->outputs[i] == output) return ask_bad(err, "outputs: %s: is requested twice", shown);
    a->outputs[a->n_outputs] = output;
    a->binary[a->n_outputs++] = binary;
    return ASK_OK;
}

static enum ask_status read_outputs(struct reading *in, struct jsonin *r, struct error *err)
{
    if (in->has_outputs) return ask_bad(err, "\"outputs\" is given twice");
    in->has_outputs = true;
    jsonin_array(r);
    while (jsonin_item(r)) ASK_TRY(read_output(in, r, err));
    return r->why ? ask_not_json(r, err) : ASK_OK;
}

/* A text; some clients count, and get the digits back. */
static void read_id(struct ask *a, struct jsonin *r)
{
    struct jsonin_number n;
    if (jsonin_peek(r) != JSONIN_NUMBER) {
        a->has_id = jsonin_string(r, &a->id);
    } else if (jsonin_number(r, &n)) {
        a->has_id = true;
        a->id = n.digits;
    }
}

static enum ask_status read_parameters(struct reading *in, struct jsonin *r, struct error *err)
{
    struct text key;
    jsonin_object(r);
    while (jsonin_key(r, &key))
        if (params_json_owns(in->a, key))
            ASK_TRY(params_json_read_member(in->a, key, r, err));
        else if (is_key(key, "with_features"))
            flag_member(r, key, "with_features", &in->a->with_features);
        else
            flag_member(r, key, "binary_data_output", &in->binary_outputs);
    return ASK_OK;
}

static enum ask_status read_members(struct reading *in, struct jsonin *r, struct error *err)
{
    struct ask *a = in->a;
    struct text key;
    jsonin_object(r);
    while (jsonin_key(r, &key)) {
        if (jsonin_passed_null(r)) continue;
        if (is_key(key, "inputs")) {
            ASK_TRY(read_inputs(in, r, err));
        } else if (is_key(key, "outputs")) {
            ASK_TRY(read_outputs(in, r, err));
        } else if (is_key(key, "id")) {
            read_id(a, r);
        } else if (is_key(key, "parameters")) {
            ASK_TRY(read_parameters(in, r, err));
        } else if (is_key(key, "model_name") || is_key(key, "model_version")) { /* clients repeat the URL's */
            jsonin_skip(r);
        } else {
            return ask_unknown_member(key, "a request", "inputs, outputs, parameters and id", err);
        }
    }
    jsonin_end(r);
    if (r->why) return ask_not_json(r, err);
    return in->n ? ASK_OK : ask_bad(err, "inputs: at least one input is required, to determine the number of rows");
}

/* Without "outputs": all of them. */
static void choose_outputs(struct reading *in)
{
    struct ask *a = in->a;
    if (a->n_outputs) {
        for (size_t i = 0; i < a->n_outputs; i++) if (a->binary[i] < 0) a->binary[i] = in->binary_outputs;
        return;
    }
    for (size_t k = 0; k < names_n_outputs(a->names); k++) {
        a->outputs[k] = k;
        a->binary[k] = in->binary_outputs;
    }
    a->n_outputs = names_n_outputs(a->names);
}

/* ---- tensors to inputs ---- */

/* Tensors as bytes stand behind the JSON in their order. */
static enum ask_status place_bytes(struct reading *in, const struct ask_body *body, struct error *err)
{
    size_t at = body->json;
    for (size_t i = 0; i < in->n; i++) {
        struct tensor *t = &in->tensors[i];
        if (!t->is_binary) continue;
        if (t->n_bytes > body->n - at) return tensor_bad(t, err,
                "the request body ends before the end of this tensor's binary data");
        t->bytes = (const unsigned char *)body->bytes + at;
        at += t->n_bytes;
    }
    return at == body->n ? ASK_OK : ask_bad(err, "the request body has %zu extra bytes after the last tensor",
                                                 body->n - at);
}

/* The name of the input whose lengths a tensor has, or else the tensor's own. */
static struct text without_lengths(struct text name)
{
    size_t n = sizeof lengths_end - 1;
    if (name.n <= n || memcmp(name.s + name.n - n, lengths_end, n) != 0) return name;
    return (struct text){name.s, name.n - n};
}

static bool is_input(const struct names *names, struct text name)
{
    return names_input(names, name, SIZE_MAX) != SIZE_MAX || names_input(names, without_lengths(name), SIZE_MAX) != SIZE_MAX;
}

/* Returns what follows "events." in the name of a tensor that is no input. Its s is NULL otherwise. */
static struct text event_column(const struct names *names, struct text name)
{
    size_t n = sizeof events_begin - 1;
    bool is_event = name.n > n && !memcmp(name.s, events_begin, n) && !is_input(names, name) &&
                    !names_is_ignored(names, name);
    return is_event ? (struct text){name.s + n, name.n - n} : (struct text){NULL, 0};
}

/* *last: the input of the tensor before this one. */
static enum ask_status place_tensor(struct reading *in, struct tensor *t, struct text name, size_t *last,
                                    struct error *err)
{
    const struct names *names = in->a->names;
    size_t input = names_input(names, name, *last);
    bool lengths = input == SIZE_MAX;
    if (lengths) input = names_input(names, without_lengths(name), *last - 1);
    bool is_ignored = names_is_ignored(names, name) || names_is_ignored(names, without_lengths(name));
    if (input == SIZE_MAX && is_ignored) return ASK_OK;
    if (input == SIZE_MAX) {
        names_unknown_input(names, name, err);
        return ASK_BAD;
    }
    ASK_TRY(ask_make_place(in->a, input, err));
    struct tensor **to = lengths ? &in->columns[input].lengths : &in->columns[input].values;
    if (*to) return tensor_bad(t, err, "is given twice");
    absent_given_on_all(in->a, input);
    *to = t;
    *last = input;
    return ASK_OK;
}

static enum ask_status make_columns(struct reading *in, struct error *err)
{
    size_t n = in->a->names->n_wide + 1;
    in->columns = pad_take(in->a->pad, n, sizeof *in->columns);
    if (!in->columns) return ask_no_memory(err);
    memset(in->columns, 0, n * sizeof *in->columns);
    return ASK_OK;
}

static enum ask_status place_event_tensor(struct reading *in, struct tensor *t, struct text name, struct error *err)
{
    size_t last = SIZE_MAX;
    if (!in->events->columns) {
        ASK_TRY(ask_begin_events(in->a, in->events->a, err));
        ASK_TRY(make_columns(in->events, err));
    }
    return ask_end_events(in->a, in->events->a, place_tensor(in->events, t, name, &last, err), err);
}

static enum ask_status place_tensors(struct reading *in, struct error *err)
{
    size_t last = SIZE_MAX;
    ASK_TRY(make_columns(in, err));
    for (struct tensor *t = in->tensors; t < in->tensors + in->n; t++) {
        struct text of_event = event_column(in->a->names, t->name);
        ASK_TRY(of_event.s ? place_event_tensor(in, t, of_event, err) : place_tensor(in, t, t->name, &last, err));
    }
    return ASK_OK;
}

static enum ask_status check_column(const struct reading *in, size_t input, struct error *err)
{
    const struct column *c = &in->columns[input];
    const struct tensor *t = c->values ? c->values : c->lengths;
    if (!t) return ASK_OK;
    if (!c->values) return tensor_bad(t, err, "the list lengths are given, but the tensor of values that they "
                                              "describe is missing");
    if (c->lengths) {
        if (!tensor_is_whole(c->lengths)) return tensor_bad(c->lengths, err, "list lengths must have an integer datatype");
        if (c->lengths->shape[1] != 1 || t->shape[1] != 1)
            return tensor_bad(c->lengths, err, "list lengths and their values must both be one-dimensional");
    } else if (t->shape[1] != 1 && !in->a->names->forms[input].is_list) {
        return tensor_bad(t, err, "has %zu values per row, but this input takes a single value", t->shape[1]);
    }
    return ASK_OK;
}

static enum ask_status count_rows(struct reading *in, struct error *err)
{
    size_t rows = SIZE_MAX;
    for (size_t i = 0; i < ask_width(in->a); i++) {
        ASK_TRY(check_column(in, i, err));
        const struct column *c = &in->columns[i];
        if (!c->values) continue;
        const struct tensor *t = c->lengths ? c->lengths : c->values;
        if (rows == SIZE_MAX) rows = t->shape[0];
        if (t->shape[0] != rows) return tensor_bad(t, err, "has %zu rows, but the previous inputs have %zu",
                                                           t->shape[0], rows);
        ASK_TRY(ask_count(in->a, c->values->count, err));
    }
    if (rows == SIZE_MAX) return ask_bad(err, "inputs: at least one of the model's inputs is required, to determine "
                                              "the number of rows");
    return ask_make_rows(in->a, rows, err);
}

/* ---- values ---- */

static bool is_padding(const struct mtps_value *v)
{
    return v->kind == MTPS_MISSING || (v->kind == MTPS_TEXT && !v->n) || (v->kind == MTPS_INTEGER && v->u.integer == -1);
}

/* A missing element of a vector keeps its position. */
static bool is_vector(const struct reading *in, size_t input)
{
    return in->a->names->forms[input].is_number;
}

/* shape [n], or [n, 1] of a single value: an element a row. */
static enum ask_status fill_single(struct reading *in, size_t input, struct tensor *t, struct error *err)
{
    for (size_t row = 0; row < in->a->n_rows; row++)
        ASK_TRY(ask_at_row(tensor_next(t, ask_value(in->a, row, input), err), row, err));
    return ASK_OK;
}

/* Whether a list input's texts of shape [n, 1] are lists that are padded to one item, and not a column of a data frame.
 * A client that sends another input with the shape [n] gives a second dimension only to lists. MLServer gives it to
 * all texts, and names their content_type. */
static bool is_padded_to_one(const struct reading *in, size_t input)
{
    const struct tensor *t = in->columns[input].values;
    if (t->rank != 2 || t->has_content_type || !in->a->names->forms[input].is_list) return false;
    for (const struct column *c = in->columns; c < in->columns + ask_width(in->a); c++)
        if (c->values && !c->lengths && c->values->rank == 1) return true;
    return false;
}

/* Reads texts of shape [n] or [n, 1] as the cells of a file. */
static enum ask_status fill_cells(struct reading *in, size_t input, struct tensor *t, struct error *err)
{
    ASK_TRY(fill_single(in, input, t, err));
    if (t->holds_json) return cells_decode_json(in->a, input, err);
    return t->rank == 2 && in->a->names->forms[input].is_list ? cells_wrap_items(in->a, input, err) : ASK_OK;
}

/* At the ends of a list of numbers, padding looks like a missing number, which has a position. */
static bool may_be_padded(const struct reading *in, size_t input, const struct mtps_value *list, size_t n)
{
    const struct names *names = in->a->names;
    for (size_t end = 0; n && is_vector(in, input) && end < 2; end++) {
        const struct mtps_value *v = &list[end ? n - 1 : 0];
        if (is_padding(v) || (v->kind == MTPS_REAL && isnan(v->u.real)))
            return number_list_split(names->model->schema, names->forms[input].name) != NULL;
    }
    return false;
}

/* shape [n, k]: k elements a row, less padding. A vector has none. */
static enum ask_status fill_padded(struct reading *in, size_t input, struct tensor *t, struct error *err)
{
    struct mtps_value *list = pad_take(in->a->pad, t->count + 1, sizeof *list);
    if (!list) return ask_no_memory(err);
    for (size_t row = 0; row < in->a->n_rows; row++) {
        size_t n = 0;
        for (size_t j = 0; j < t->shape[1]; j++) {
            ASK_TRY(ask_at_row(tensor_next(t, &list[n], err), row, err));
            n += is_vector(in, input) || !is_padding(&list[n]);
        }
        if (may_be_padded(in, input, list, n))
            return tensor_bad(t, err, "a list of numbers cannot be padded; send its values in one dimension, with %s.lengths",
                              in->a->names->forms[input].name);
        *ask_value(in->a, row, input) = mtps_list(list, n);
        list += n;
    }
    return ASK_OK;
}

/* Elements of one row by its length. */
static enum ask_status fill_row(struct reading *in, size_t input, struct tensor *t, size_t row, size_t length,
                                struct mtps_value **list, struct error *err)
{
    bool is_list = in->a->names->forms[input].is_list;
    if (length > t->count - t->done) return tensor_bad(t, err,
            "the list lengths add up to more than the tensor's %zu elements", t->count);
    if (!is_list && length > 1) return tensor_bad(t, err, "has %zu values, but this input takes a single value", length);
    if (!is_list) return length ? tensor_next(t, ask_value(in->a, row, input), err) : ASK_OK;
    size_t n = 0;
    for (size_t j = 0; j < length; j++) {
        ASK_TRY(tensor_next(t, &(*list)[n], err));
        n += is_vector(in, input) || (*list)[n].kind != MTPS_MISSING;
    }
    *ask_value(in->a, row, input) = mtps_list(*list, n);
    *list += n;
    return ASK_OK;
}

static enum ask_status next_length(struct tensor *lengths, size_t *out, struct error *err)
{
    struct mtps_value v;
    ASK_TRY(tensor_next(lengths, &v, err));
    if (v.kind != MTPS_INTEGER || v.u.integer < 0) return tensor_bad(lengths, err, "a list length must be a non-negative integer");
    *out = (size_t)v.u.integer;
    return ASK_OK;
}

static enum ask_status fill_ragged(struct reading *in, size_t input, struct tensor *t, struct tensor *lengths,
                                   struct error *err)
{
    struct mtps_value *list = pad_take(in->a->pad, t->count + 1, sizeof *list);
    size_t length = 0;
    if (!list) return ask_no_memory(err);
    ASK_TRY(tensor_begin(lengths, in->a->pad, err));
    for (size_t row = 0; row < in->a->n_rows; row++) {
        ASK_TRY(ask_at_row(next_length(lengths, &length, err), row, err));
        ASK_TRY(ask_at_row(fill_row(in, input, t, row, length, &list, err), row, err));
    }
    ASK_TRY(tensor_finish(lengths, err));
    if (t->done != t->count) return tensor_bad(t, err, "the list lengths add up to %zu, but the tensor has %zu "
                                                       "elements", t->done, t->count);
    return ASK_OK;
}

static enum ask_status fill(struct reading *in, struct error *err)
{
    for (size_t i = 0; i < ask_width(in->a); i++) {
        struct tensor *t = in->columns[i].values;
        if (!t) continue;
        ASK_TRY(tensor_begin(t, in->a->pad, err));
        if (in->columns[i].lengths)
            ASK_TRY(fill_ragged(in, i, t, in->columns[i].lengths, err));
        else if (t->type == TENSOR_BYTES && t->shape[1] == 1 && !is_padded_to_one(in, i))
            ASK_TRY(fill_cells(in, i, t, err));
        else if (t->rank == 2 && in->a->names->forms[i].is_list)
            ASK_TRY(fill_padded(in, i, t, err));
        else
            ASK_TRY(fill_single(in, i, t, err));
        ASK_TRY(tensor_finish(t, err));
    }
    return ASK_OK;
}

static enum ask_status read_events(struct reading *in, struct error *err)
{
    if (!in->events->columns) return ASK_OK;
    in->events->a->n_values = in->a->n_values;
    enum ask_status st = count_rows(in->events, err);
    if (st == ASK_OK) st = fill(in->events, err);
    return ask_end_events(in->a, in->events->a, st, err);
}

/* ---- the whole ---- */

/* Each name may come with its values and with its lengths. */
static size_t most_tensors(const struct names *names)
{
    return names ? 2 * (names->n_wide + names->ignored.n) + most_tensors(names->events) : 0;
}

enum ask_status kserve_read(struct ask *a, const struct ask_body *body, struct error *err)
{
    struct ask events_ask;
    struct reading events = {.a = &events_ask}, in = {.a = a, .max = most_tensors(a->names), .events = &events};
    struct jsonin r;
    in.tensors = pad_take(a->pad, in.max + 1, sizeof *in.tensors);
    a->outputs = pad_take(a->pad, names_n_outputs(a->names) + 1, sizeof *a->outputs);
    a->binary = pad_take(a->pad, names_n_outputs(a->names) + 1, sizeof *a->binary);
    if (!in.tensors || !a->outputs || !a->binary) return ask_no_memory(err);
    /* The JSON ends with 0 while it is checked, though tensors may begin there. */
    char behind = body->bytes[body->json];
    body->bytes[body->json] = 0;
    jsonin_open(&r, body->bytes, body->json);
    ASK_TRY(read_members(&in, &r, err));
    choose_outputs(&in);
    ASK_TRY(absent_begin(a, err));
    ASK_TRY(place_tensors(&in, err));
    ASK_TRY(count_rows(&in, err));
    body->bytes[body->json] = behind;
    ASK_TRY(place_bytes(&in, body, err));
    ASK_TRY(fill(&in, err));
    ASK_TRY(read_events(&in, err));
    return absent_check(a, MTPS_TO_SCORE, err);
}

static void write_tensor(const struct ask *a, size_t i, struct jsonout *out)
{
    size_t width = names_n_outputs(a->names), output = a->outputs[i];
    jsonout_begin(out, '{');
    jsonout_text_of(out, "name", names_output(a->names, output));
    jsonout_text_of(out, "datatype", "FP32");
    jsonout_key(out, "shape");
    jsonout_begin(out, '[');
    jsonout_whole(out, a->n_rows);
    jsonout_finish(out, ']');
    if (a->binary[i]) {
        jsonout_key(out, "parameters");
        jsonout_begin(out, '{');
        jsonout_whole_of(out, "binary_data_size", a->n_rows * sizeof(float));
        jsonout_finish(out, '}');
    } else {
        jsonout_key(out, "data");
        jsonout_begin(out, '[');
        for (size_t row = 0; row < a->n_rows; row++) jsonout_float(out, a->scores[row * width + output]);
        jsonout_finish(out, ']');
    }
    jsonout_finish(out, '}');
}

static void write_features(const struct ask *a, struct jsonout *out)
{
    jsonout_begin(out, '{');
    jsonout_text_of(out, "name", "mtps.features");
    jsonout_text_of(out, "datatype", "BYTES");
    jsonout_key(out, "shape");
    jsonout_begin(out, '[');
    jsonout_whole(out, a->n_rows);
    jsonout_finish(out, ']');
    jsonout_key(out, "data");
    jsonout_begin(out, '[');
    for (size_t row = 0; row < a->n_rows; row++) jsonout_string(out, a->features[row]);
    jsonout_finish(out, ']');
    jsonout_finish(out, '}');
}

size_t kserve_write(const struct ask *a, const char *model, uint64_t version, struct jsonout *out)
{
    char number[24];
    snprintf(number, sizeof number, "%" PRIu64, version);
    jsonout_begin(out, '{');
    jsonout_text_of(out, "model_name", model);
    jsonout_text_of(out, "model_version", number);
    if (a->has_id) {
        jsonout_key(out, "id");
        jsonout_string(out, a->id);
    }
    absent_write_parameter(a, out);
    jsonout_key(out, "outputs");
    jsonout_begin(out, '[');
    for (size_t i = 0; i < a->n_outputs; i++) write_tensor(a, i, out);
    if (a->with_features) write_features(a, out);
    jsonout_finish(out, ']');
    jsonout_finish(out, '}');
    size_t json = out->n, width = names_n_outputs(a->names);
    for (size_t i = 0; i < a->n_outputs; i++)
        for (size_t row = 0; a->binary[i] && row < a->n_rows; row++)
            jsonout_raw(out, &a->scores[row * width + a->outputs[i]], sizeof(float));
    return json;
}
