/* Bodies of requests for scores. The first byte says which form, which model, and whether tensors
 * follow the JSON, whose length the next two bytes then are. A body is refused in one line, or its
 * rows are scored and the answer is JSON. */
#include <stdlib.h>
#include <string.h>

#include "serve/http/protocol/kserve.h"
#include "serve/http/protocol/rank_json.h"
#include "serve/http/protocol/recommend_json.h"
#include "serve/http/protocol/rows_json.h"
#include "serve/http/served.h"
#include "tests/fuzz/fuzz.h"

enum { TENSORS = 1, BEHIND = 2, RANK = 4, COUNTED = 8, RECOMMEND = 16, VECTOR = 32, SIMILAR = 64 };

/* Opened once: three bundles of another target's corpus. */
static struct served *model(uint8_t form)
{
    static const char *const paths[] = {FUZZ_BUNDLES "/whole", FUZZ_BUNDLES "/counted", FUZZ_BUNDLES "/recommending"};
    static struct served *v[3];
    static const struct served_spec spec = {.n_scorers = 1, .rank_cache = 4096};
    size_t i = form & COUNTED ? 1 : form & RECOMMEND ? 2 : 0;
    struct error err;
    if (!v[i]) FUZZ_CHECK(served_open(paths[i], 0, &spec, &v[i], &err) == ST_OK);
    return v[i];
}

static enum ask_status read_form(uint8_t form, struct ask *a, const struct ask_body *body, struct error *err)
{
    if (form & TENSORS) return kserve_read(a, body, err);
    if (form & RANK) return rank_json_read(a, body, err);
    if (form & VECTOR) return recommend_json_read_vector(a, body, err);
    if (form & SIMILAR) return recommend_json_read_similar(a, body, err);
    return form & RECOMMEND ? recommend_json_read(a, body, err) : rows_json_read(a, body, err);
}

static void check_answer(struct ask *a, bool tensors)
{
    struct jsonout out;
    struct jsonin in;
    jsonout_open(&out, a->pad);
    if (!tensors) (a->rank ? rank_json_write : a->recommend ? recommend_json_write : rows_json_write)(a, &out);
    size_t json = tensors ? kserve_write(a, "m", 1, &out) : out.n;
    if (out.failed) return;
    char *text = fuzz_text((const uint8_t *)out.text, json);
    jsonin_open(&in, text, json);
    jsonin_skip(&in);
    FUZZ_CHECK(jsonin_end(&in));
    free(text);
}

static void take(const struct ask_body *body, uint8_t form)
{
    static const struct ask_limits limits = {64, 4096};
    struct served *v = model(form);
    struct budget budget = {0, 4 << 20};
    struct pad pad;
    struct error err = {.text = ""};
    pad_open(&pad, &budget);
    struct ask ask = {.names = &v->names, .limits = &limits, .pad = &pad};
    bool tensors = form & TENSORS;
    enum ask_status st = read_form(form, &ask, body, &err);
    if (st != ASK_OK) {
        FUZZ_CHECK(err.text[0] && !strchr(err.text, '\n'));
    } else {
        enum mtps_status scored = served_answer(v, &ask, NULL);
        bool is_over_budget = scored == MTPS_NOMEM && (ask.with_features || ask.recommend);
        FUZZ_CHECK(scored == MTPS_OK || scored == MTPS_DATA || is_over_budget);
        if (scored == MTPS_OK) check_answer(&ask, tensors);
    }
    pad_close(&pad);
    FUZZ_CHECK(budget.used == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    if (n == 0) return 0;
    uint8_t form = data[0];
    size_t skip = form & BEHIND ? 3 : 1;
    if (n < skip) return 0;
    char *text = fuzz_text(data + skip, n - skip);
    struct ask_body body = {text, n - skip, n - skip};
    size_t json = form & BEHIND ? data[1] + ((size_t)data[2] << 8) : body.n;
    if (json < body.n) body.json = json;
    take(&body, form);
    free(text);
    return 0;
}
