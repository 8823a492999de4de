/* Reads the values that a request gives to the parameters of named scores. They live in the request's own memory, so
 * a request never changes what another one gets. */
#include "serve/http/protocol/params_json.h"

#include <stdio.h>
#include <string.h>

#include "common/base/text/nearest.h"
#include "common/base/text/raw_text.h"
#include "data/feature/expr/expr.h"

#define PREFIX "params."
enum { PREFIX_BYTES = sizeof PREFIX - 1, SHOWN = 64 };

static size_t find_param(const struct mtps_model *m, struct text name)
{
    for (size_t i = 0; i < mtps_n_params(m); i++)
        if (raw_text_equal(name, raw_text_of(mtps_param(m, i)->name))) return i;
    return SIZE_MAX;
}

static enum ask_status unknown_param(const struct mtps_model *m, struct text name, struct error *err)
{
    char shown[4 * SHOWN + 8];
    raw_text_print(name, SHOWN, shown, sizeof shown);
    ask_bad(err, "params: %s: the model has no such parameter", shown);
    for (size_t i = 0; i < mtps_n_params(m); i++) {
        if (!nearest_word(shown, &mtps_param(m, i)->name, 1)) continue;
        error_hint(err, ST_DATA, "did you mean %s?", mtps_param(m, i)->name);
        break;
    }
    return ASK_BAD;
}

static enum ask_status begin(struct ask *a, struct error *err)
{
    const struct mtps_model *m = a->names->model;
    size_t n = mtps_n_params(m);
    if (a->params) return ASK_OK;
    a->params = pad_take(a->pad, n + 1, sizeof *a->params);
    a->param_given = pad_take(a->pad, n + 1, sizeof *a->param_given);
    if (!a->params || !a->param_given) return ask_no_memory(err);
    for (size_t i = 0; i < n; i++) {
        a->params[i] = mtps_param(m, i)->value;
        a->param_given[i] = false;
    }
    return ASK_OK;
}

static bool read_number(struct jsonin *r, double *out)
{
    struct jsonin_number number;
    struct text t;
    struct value v;
    if (jsonin_peek(r) == JSONIN_STRING) return jsonin_string(r, &t) && text_number(t, &v) && value_number(&v, out);
    if (jsonin_peek(r) != JSONIN_NUMBER || !jsonin_number(r, &number)) return false;
    *out = number.real;
    return isfinite(*out);
}

static enum ask_status read_param(struct ask *a, struct text name, struct jsonin *r, struct error *err)
{
    const struct mtps_model *m = a->names->model;
    size_t i = find_param(m, name);
    if (i == SIZE_MAX) return unknown_param(m, name, err);
    ASK_TRY(begin(a, err));
    if (a->param_given[i]) return ask_bad(err, "params: %s: is given twice", mtps_param(m, i)->name);
    a->param_given[i] = true;
    if (jsonin_passed_null(r) || read_number(r, &a->params[i])) return ASK_OK;
    return ask_bad(err, "params: %s: expected a finite number", mtps_param(m, i)->name);
}

enum ask_status params_json_read(struct ask *a, struct jsonin *r, struct error *err)
{
    struct text key;
    jsonin_object(r);
    while (jsonin_key(r, &key)) ASK_TRY(read_param(a, key, r, err));
    return r->why ? ask_not_json(r, err) : ASK_OK;
}

static bool has_prefix(struct text key)
{
    return key.n >= PREFIX_BYTES && !memcmp(key.s, PREFIX, PREFIX_BYTES);
}

/* Whether a member of KServe's "parameters" is meant for a named score. Two mistakes count too, so that they can be
 * refused: a parameter's name without the prefix "params.", and an object "params". Otherwise they would be ignored
 * like any unknown member, and the client would silently get the default values. */
bool params_json_owns(const struct ask *a, struct text key)
{
    const struct mtps_model *m = a->names->model;
    if (!mtps_n_params(m)) return has_prefix(key);
    return has_prefix(key) || find_param(m, key) != SIZE_MAX || raw_text_equal(key, raw_text_of("params"));
}

enum ask_status params_json_read_member(struct ask *a, struct text key, struct jsonin *r, struct error *err)
{
    if (!has_prefix(key))
        return ask_bad(err, "parameters: %.*s: a parameter of a named score is written as \"" PREFIX "NAME\": NUMBER",
                       (int)key.n, key.s);
    return read_param(a, (struct text){key.s + PREFIX_BYTES, key.n - PREFIX_BYTES}, r, err);
}

void params_json_write_members(const struct mtps_model *m, struct jsonout *out)
{
    for (size_t i = 0; i < mtps_n_params(m); i++) {
        char key[PREFIX_BYTES + 256], number[32];
        snprintf(key, sizeof key, PREFIX "%s", mtps_param(m, i)->name);
        jsonout_key(out, key);
        jsonout_word(out, number_print_real(mtps_param(m, i)->value, number, sizeof number));
    }
}
