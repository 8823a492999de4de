#include "serve/http/protocol/cells.h"

#include <string.h>

#include "serve/http/protocol/rows_json.h"
#include "serve/infer/learnt_items.h"

/* Returns a writable, zero-terminated copy of a value's text; NULL without memory. */
static char *copy_text(struct ask *a, const struct mtps_value *v)
{
    char *copy = pad_take(a->pad, v->n + 1, 1);
    if (!copy) return NULL;
    if (v->n) memcpy(copy, v->u.text, v->n);
    copy[v->n] = 0;
    return copy;
}

/* ---- items ---- */

/* Whether the text has a separator or begins with a bracket. Other texts give the same item, whether they are read
 * as a list or not. */
static bool may_be_split(const struct mtps_value *v, const char *split)
{
    return v->kind == MTPS_TEXT && v->n &&
           (strchr("[({", v->u.text[0]) || memmem(v->u.text, v->n, split, strlen(split)));
}

static enum ask_status wrap_learnt_items(struct ask *a, size_t input, size_t feature, struct error *err)
{
    const struct mtps_model *m = a->names->model;
    for (size_t row = 0; row < a->n_rows; row++) {
        struct mtps_value *v = ask_value(a, row, input);
        if (!may_be_split(v, m->schema->features[feature].cfg->split)) continue;
        char *text = copy_text(a, v);
        if (!text) return ask_no_memory(err);
        if (!learnt_items_have(m, feature, text, v->n)) continue;
        struct mtps_value *item = pad_take(a->pad, 1, sizeof *item);
        if (!item) return ask_no_memory(err);
        *item = *v;
        *v = mtps_list(item, 1);
    }
    return ASK_OK;
}

enum ask_status cells_wrap_items(struct ask *a, size_t input, struct error *err)
{
    const struct mtps_model *m = a->names->model;
    const struct mtps_input *form = &a->names->forms[input];
    if (form->is_number) return ASK_OK;
    for (size_t row = 0; row < a->n_rows; row++) {
        struct mtps_value *v = ask_value(a, row, input);
        if (v->kind == MTPS_MISSING || (v->kind == MTPS_TEXT && !v->n)) *v = mtps_list(v, 0);
    }
    for (size_t i = 0; i < m->schema->plan->n_multi; i++) {
        const size_t feature = m->schema->plan->multi[i];
        if (learnt_items_exist(m, feature, form->name)) ASK_TRY(wrap_learnt_items(a, input, feature, err));
    }
    return ASK_OK;
}

/* ---- JSON ---- */

/* Parses *v, a cell whose text is JSON, and replaces it by the parsed value. If that is an array or an object, and
 * this input of the model accepts none, the cell stays a text, as it would in a JSON Lines file. */
static enum ask_status decode_json(struct ask *a, size_t input, struct mtps_value *v, struct error *err)
{
    const struct mtps_input *form = &a->names->forms[input];
    struct jsonin r;
    char *text = copy_text(a, v);
    if (!text) return ask_no_memory(err);
    jsonin_open(&r, text, v->n);
    const enum jsonin_kind kind = jsonin_peek(&r);
    if (kind == JSONIN_OBJECT && !form->is_weighted) return ASK_OK;
    if (kind == JSONIN_ARRAY && !form->is_list && (a->names->is_of_events || !loaded_unwraps(a->names->model, input)))
        return ASK_OK;
    a->n_values--; /* the cell's text was counted as a value; now its decoded values are */
    ASK_TRY(rows_json_value(a, input, &r, v, err));
    return jsonin_end(&r) ? ASK_OK : ask_bad(err, "%s: byte %zu: %s", form->name, r.at, r.why);
}

enum ask_status cells_decode_json(struct ask *a, size_t input, struct error *err)
{
    for (size_t row = 0; row < a->n_rows; row++) {
        struct mtps_value *v = ask_value(a, row, input);
        if (v->kind == MTPS_TEXT) ASK_TRY(ask_at_row(decode_json(a, input, v, err), row, err));
    }
    return ASK_OK;
}
