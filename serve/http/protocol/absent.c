#include "serve/http/protocol/absent.h"

#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/text/raw_text.h"

static const char member[] = "absent_inputs";

enum ask_status absent_begin(struct ask *a, struct error *err)
{
    a->given = pad_take(a->pad, a->names->n_inputs + 1, sizeof *a->given);
    if (!a->given) return ask_no_memory(err);
    memset(a->given, 0, a->names->n_inputs * sizeof *a->given);
    return ASK_OK;
}

enum ask_status absent_check(struct ask *a, enum mtps_request_kind kind, struct error *err)
{
    const enum mtps_need *needs = a->names->needs[kind];
    const size_t n_rows = kind == MTPS_TO_SCORE ? a->n_rows : 1;
    for (size_t i = 0; i < a->names->n_inputs; i++) {
        const char *name = a->names->forms[i].name;
        if (a->given[i] >= n_rows || needs[i] == MTPS_NOT_NEEDED) continue;
        if (needs[i] == MTPS_REQUIRED) {
            ask_bad(err, "%s: the request lacks this input, whose side table or counter was left out of the bundle",
                    name);
            error_hint(err, ST_DATA, "send it with every row, as null where it is unknown, or serve a whole bundle");
            return ASK_BAD;
        }
        if (!a->absent) a->absent = pad_take(a->pad, a->names->n_inputs, sizeof *a->absent);
        if (!a->absent) return ask_no_memory(err);
        a->absent[a->n_absent++] = name;
    }
    return ASK_OK;
}

void absent_write(const struct ask *a, struct jsonout *out)
{
    if (!a->n_absent) return;
    jsonout_key(out, member);
    jsonout_begin(out, '[');
    for (size_t i = 0; i < a->n_absent; i++) jsonout_string(out, raw_text_of(a->absent[i]));
    jsonout_finish(out, ']');
}

void absent_write_parameter(const struct ask *a, struct jsonout *out)
{
    if (!a->n_absent) return;
    struct buffer names = {0};
    for (size_t i = 0; i < a->n_absent; i++) buffer_printf(&names, "%s%s", i ? "," : "", a->absent[i]);
    jsonout_key(out, "parameters");
    jsonout_begin(out, '{');
    jsonout_text_of(out, member, names.failed ? a->absent[0] : names.text);
    jsonout_finish(out, '}');
    buffer_close(&names);
}
