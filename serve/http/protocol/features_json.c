/* Writes the features of a request's rows as JSON. This happens while the request still has its
 * scorer, because the values point into that scorer's memory. */
#include "serve/http/protocol/features_json.h"

#include <string.h>

#include "serve/http/protocol/rank_json.h"
#include "serve/infer/scorer.h"

enum { BYTE_STEPS = 20 }; /* work counted against the request's limit for each byte of JSON */

static void write_value(struct jsonout *out, const struct mtps_value *v)
{
    if (v->kind == MTPS_TEXT) {
        jsonout_string(out, (struct text){v->u.text, v->n});
    } else if (v->kind == MTPS_REAL) {
        jsonout_float(out, (float)v->u.real);
    } else if (v->kind == MTPS_LIST) {
        jsonout_begin(out, '[');
        for (size_t i = 0; i < v->n; i++) write_value(out, &v->u.list[i]);
        jsonout_finish(out, ']');
    } else {
        jsonout_word(out, "null");
    }
}

static void write_flag(struct jsonout *out, const char *key, bool yes)
{
    jsonout_key(out, key);
    jsonout_word(out, yes ? "true" : "false");
}

static void write_feature(struct jsonout *out, const struct mtps_shown *f)
{
    jsonout_begin(out, '{');
    jsonout_key(out, "value");
    write_value(out, &f->value);
    write_flag(out, "missing", f->is_missing);
    write_flag(out, "unknown", f->is_unknown);
    if (f->unknown_items) {
        jsonout_key(out, "unknown_items");
        jsonout_begin(out, '[');
        for (size_t i = 0; i < f->value.n; i++)
            if (f->unknown_items[i]) write_value(out, &f->value.u.list[i]);
        jsonout_finish(out, ']');
    }
    if (f->weights) {
        jsonout_key(out, "weights");
        jsonout_begin(out, '[');
        for (size_t i = 0; i < f->value.n; i++) jsonout_float(out, f->weights[i]);
        jsonout_finish(out, ']');
    }
    jsonout_finish(out, '}');
}

/* Writes the features of one row as a JSON object. The result's s is NULL without memory. */
static struct text write_row(const struct ask *a, const struct mtps_shown *shown)
{
    const struct mtps_model *m = a->names->model;
    struct jsonout out;
    jsonout_open(&out, a->pad);
    jsonout_begin(&out, '{');
    for (size_t i = 0; i < mtps_n_features(m); i++) {
        jsonout_key(&out, mtps_feature(m, i)->name);
        write_feature(&out, &shown[i]);
    }
    jsonout_finish(&out, '}');
    jsonout_raw(&out, "", 1);
    return out.failed ? (struct text){NULL, 0} : (struct text){out.text, out.n - 1};
}

/* Returns the request's input values for entry i of the answer. For a ranked candidate, the user's and the
 * candidate's values are combined in `room`. */
static const struct mtps_value *row_of(const struct ask *a, size_t i, struct mtps_value *room)
{
    if (!a->rank) return ask_value(a, i, 0);
    const struct mtps_request *q = &a->rank->request;
    memcpy(room, q->user, ask_width(a) * sizeof *room);
    for (size_t k = 0; k < q->n_inputs; k++) room[q->inputs[k]] = q->candidates[a->rank->order[i] * q->n_inputs + k];
    return room;
}

enum mtps_status features_json_make(struct ask *a, struct mtps_scorer *scorer, struct mtps_error *error)
{
    size_t n = a->rank ? a->rank->top_k : a->n_rows;
    struct mtps_value *room = ask_extra_row(a);
    struct mtps_shown *shown = pad_take(a->pad, mtps_n_features(a->names->model) + 1, sizeof *shown);
    a->features = pad_take(a->pad, n + 1, sizeof *a->features);
    if (!room || !shown || !a->features) return MTPS_NOMEM;
    for (size_t i = 0; i < n; i++) {
        enum mtps_status st = mtps_show_features(scorer, row_of(a, i, room), shown, error);
        if (st != MTPS_OK) return st;
        a->features[i] = write_row(a, shown);
        if (!a->features[i].s) return MTPS_NOMEM;
        struct error err;
        if (meter_add(&scorer->parser.meter, METER_VALUES, a->features[i].n * BYTE_STEPS, &err) != ST_OK)
            return loaded_fail(ST_DATA, &err, error);
    }
    return MTPS_OK;
}
