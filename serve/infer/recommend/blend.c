#include "serve/infer/recommend/blend.h"

#include "common/base/smaller.h"
#include "common/math/vec.h"
#include "serve/infer/recommend/item_counts.h"
#include "serve/infer/recommend/sides.h"
#include "serve/infer/scorer.h"

/* The units of work that each candidate counts against a request's limit, whether it is cached or not. */
enum { CANDIDATE_STEPS = 500 };

void blend_close(struct blend *b)
{
    arena_close(&b->arena);
    *b = (struct blend){0};
}

/* ---- which models ---- */

static bool is_blended_feed(const struct mtps_model *m)
{
    const struct settings *s = m->settings;
    bool shows_all_tasks = m->outputs.n == s->n_tasks;
    return s->retrieve->candidates.n && !s->n_ranking_tasks && shows_all_tasks && m->named.of_counters;
}

/* Sets b->counts if candidates can be scored from vectors and counters alone. The search index has one fixed vector
 * for each item, so this rules out models whose item vector may change with the request's time, through a counter or
 * a dated side table. */
static enum status plan(struct blend *b, const struct blend_round *round, struct error *err)
{
    const struct mtps_model *m = round->scorer->model;
    struct row_part item_side;
    if (!is_blended_feed(m) || m->history.has_dated_table) return ST_OK;
    TRY(sides_part(m, SIDE_ITEM, &b->arena, &item_side, err));
    for (size_t i = 0; i < item_side.n_columns; i++)
        if (m->inputs.columns[item_side.columns[i]].counter) return ST_OK;
    return item_counts_create(round->scorer, round->items, &b->arena, &b->counts, err);
}

/* ---- a round ---- */

static enum status score_tasks(const struct blend_round *chunk, const uint32_t *items, struct error *err)
{
    const struct mtps_model *m = chunk->scorer->model;
    size_t d = model_retrieval_width(m->model), width = mtps_n_scores(m);
    for (size_t k = 0; k < m->outputs.n; k++) {
        const float *biases = chunk->items->biases + k * chunk->items->n;
        float products[CHUNK_ROWS];
        TRY(item_source_dots(chunk->vectors, chunk->user->vector + k * (d + 1), items, chunk->n, products, err));
        for (size_t i = 0; i < chunk->n; i++) chunk->scores[i * width + k] = products[i] + biases[items[i]];
    }
    return ST_OK;
}

static enum status score_chunk(struct blend *b, const struct blend_round *chunk, struct error *err)
{
    struct mtps_scorer *s = chunk->scorer;
    size_t width = mtps_n_scores(s->model);
    uint32_t items[CHUNK_ROWS] = {0};
    double keys[CHUNK_ROWS];
    for (size_t i = 0; i < chunk->n; i++) items[i] = chunk->candidates[i].item;
    TRY(score_tasks(chunk, items, err));
    TRY(item_counts_fill(b->counts, items, chunk->n, s->named.counts, err));
    named_compute_counted(s, &(struct ranking_rows){chunk->n, chunk->scores, width, NULL}, chunk->params,
                          chunk->scores + s->model->outputs.n, width);
    if (chunk->by == SIZE_MAX) return ST_OK;
    named_sort_keys(s, chunk->by, chunk->scores, chunk->n, keys);
    for (size_t i = 0; i < chunk->n; i++) chunk->candidates[i].key = keys[i];
    return ST_OK;
}

static enum status score_round(struct blend *b, const struct blend_round *round, struct error *err)
{
    const struct mtps_model *m = round->scorer->model;
    size_t steps = CANDIDATE_STEPS + m->outputs.n * model_retrieval_width(m->model);
    TRY(meter_add(&round->scorer->parser.meter, METER_MODEL, round->n * steps, err));
    enum status st = item_counts_read_user(b->counts, round->user->row, err);
    if (st != ST_OK) return error_wrap(err, st, "user");
    for (size_t first = 0; first < round->n; first += CHUNK_ROWS) {
        struct blend_round chunk = *round;
        chunk.candidates += first;
        chunk.scores += first * mtps_n_scores(m);
        chunk.n = smaller(round->n - first, CHUNK_ROWS);
        TRY(score_chunk(b, &chunk, err));
    }
    return ST_OK;
}

enum status blend_score(struct blend *b, const struct blend_round *round, bool *is_scored, struct error *err)
{
    if (!b->is_planned) {
        blend_close(b); /* An earlier attempt may have run out of memory. */
        TRY(plan(b, round, err));
        b->is_planned = true;
    }
    *is_scored = b->counts && !round->user->is_imagined && !named_has_sent_counter(round->scorer, round->user->row);
    return *is_scored ? score_round(b, round, err) : ST_OK;
}
