#include "serve/infer/rank/warm_up.h"

#include <string.h>

#include "common/base/clock.h"
#include "serve/infer/loaded_impl.h"
#include "serve/infer/scorer.h"

enum { BATCH = 256 }; /* items that are precomputed between two checks of time and memory */

/* ---- a model ---- */

void warm_items_destroy(struct warm_items *w)
{
    if (w) item_cache_close(&w->cache);
    mem_free(w);
}

/* Computes and caches the partial results of the recently ranked items until the deadline. An item that this version
 * cannot read is left to the request that names it. */
static enum status compute_items(struct mtps_scorer *s, double deadline, struct error *err)
{
    const struct recent_items *recent = &s->model->recent;
    struct mtps_value ids[BATCH];
    struct mtps_request q = {.inputs = &recent->item_input, .n_inputs = 1, .candidates = ids};
    size_t end = recent->n_bytes;
    do {
        q.n_candidates = 0;
        while (q.n_candidates < BATCH && recent_items_previous(recent, &end, &ids[q.n_candidates])) q.n_candidates++;
        enum status st = ranker_cache_items(s, &q, err);
        if (st != ST_OK && st != ST_DATA) return st;
    } while (q.n_candidates == BATCH && clock_seconds() < deadline);
    return ST_OK;
}

static enum status fill_cache(struct mtps_model *m, struct warm_up_limits limits, struct item_cache *cache,
                              struct error *err)
{
    double deadline = clock_seconds() + limits.seconds;
    struct mtps_scorer *s;
    if (m->recent.n_bytes == 0 || limits.bytes == 0) return ST_OK;
    if (mtps_scorer_create(m, &s, NULL) != MTPS_OK) return loaded_no_memory(err);
    mtps_scorer_set_wide_rows(s, true);
    mtps_scorer_set_cache(s, limits.bytes);
    enum status st = compute_items(s, deadline, err);
    if (st == ST_OK) ranker_give_cache(s, cache);
    mtps_scorer_destroy(s);
    return st;
}

enum status warm_up_model(struct mtps_model *m, struct mtps_model *earlier, struct warm_up_limits limits,
                          struct error *err)
{
    const struct recent_items *recent = &m->recent;
    if (m == earlier || atomic_load(&m->holders) > 1)
        return error_set(err, ST_USAGE,
                         "mtps_warm_up: the model must differ from the earlier version, "
                         "and must not have a scorer yet");
    warm_items_destroy(m->warm);
    m->warm = NULL;
    recent_items_inherit(m, earlier);
    size_t list_bytes = recent->n_inputs * sizeof *recent->inputs;
    struct warm_items *w = mem_zeroed(1, sizeof *w + list_bytes);
    if (!w) return loaded_no_memory(err);
    w->item_input = recent->item_input;
    w->n_inputs = recent->n_inputs;
    memcpy(w->inputs, recent->inputs, list_bytes);
    enum status st = fill_cache(m, limits, &w->cache, err);
    if (st == ST_OK)
        m->warm = w;
    else
        warm_items_destroy(w);
    return st;
}

enum mtps_status mtps_warm_up(struct mtps_model *model, struct mtps_model *earlier, struct mtps_error *error)
{
    const struct warm_up_limits limits = {MTPS_DEFAULT_CACHE, WARM_UP_SECONDS};
    struct error err;
    enum status st = model && earlier
                         ? warm_up_model(model, earlier, limits, &err)
                         : error_set(&err, ST_USAGE, "%s: %s is NULL", __func__, model ? "earlier" : "model");
    return st == ST_OK ? MTPS_OK : loaded_fail(st, &err, error);
}

/* ---- a scorer ---- */

/* Touches the scorer's memory before its first request, by ranking a chunk of dummy candidates. All their values are
 * missing, which every model accepts, and which keeps them out of the caches. A lack of memory is ignored here,
 * since the first request will report it. */
void mtps_scorer_warm_up(struct mtps_scorer *scorer)
{
    const struct warm_items *w = scorer ? scorer->model->warm : NULL;
    if (!w || w->n_inputs == 0) return;
    struct mtps_value *missing = mem_zeroed(CHUNK_ROWS * w->n_inputs, sizeof *missing);
    const struct mtps_request q = {NULL, w->inputs, w->n_inputs, missing, CHUNK_ROWS, NULL};
    size_t width = scorer->parser.width;
    scorer->parser.width = scorer->model->inputs.n_wide;
    if (missing) (void)mtps_rank(scorer, &q, 0, 0, NULL, NULL, NULL);
    scorer->parser.width = width;
    mem_free(missing);
    counter_ages_clear(&scorer->parser.history.ages);
    ranker_touch_cache(scorer);
}
