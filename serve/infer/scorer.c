/* The memory with which one thread scores rows. Its chunk is empty between two calls of
 * mtps.h. */
#include "serve/infer/scorer.h"

#include "serve/infer/batch_reader.h"
#include "serve/infer/damage.h"
#include "serve/infer/recommend/recommender.h"

static enum status create(struct mtps_scorer *s, struct error *err)
{
    const struct mtps_model *m = s->model;
    ARENA_ARRAY(&s->arena, s->logits, CHUNK_ROWS * m->settings->n_tasks);
    ARENA_ARRAY(&s->arena, s->all_scores, CHUNK_ROWS * m->settings->n_tasks);
    TRY(arena_status(&s->arena, "scorer", err));
    TRY(row_parser_open(&s->parser, m, err));
    TRY(deferred_features_create(m, NULL, NULL, &s->deferred, err));
    TRY(chunk_open(&s->chunk, m, err));
    TRY(embeddings_open(&s->embeddings, &s->chunk, &s->parser.meter, err));
    TRY(named_work_open(s, err));
    return infer_work_create(m->infer, CHUNK_ROWS, &s->work, err);
}

enum mtps_status mtps_scorer_create(struct mtps_model *model, struct mtps_scorer **scorer, struct mtps_error *error)
{
    struct error err;
    if (scorer) *scorer = NULL;
    if (!model || !scorer)
        return loaded_fail(error_set(&err, ST_USAGE, "mtps_scorer_create: %s is NULL", model ? "scorer" : "model"),
                           &err, error);
    struct mtps_scorer *s = *scorer = mem_zeroed(1, sizeof *s);
    if (!s) return loaded_fail(mem_error(&err, "scorer", sizeof *s), &err, error);
    s->model = model;
    s->totals.bytes = s->rank.cache_bytes = MTPS_DEFAULT_CACHE;
    atomic_fetch_add(&model->holders, 1);
    enum status st = create(s, &err);
    if (st == ST_OK) return MTPS_OK;
    mtps_scorer_destroy(s);
    *scorer = NULL;
    return loaded_fail(st, &err, error);
}

void mtps_scorer_destroy(struct mtps_scorer *s)
{
    if (!s) return;
    arena_close(&s->shown);
    batch_reader_destroy(s->batches);
    capture_close(&s->capture);
    recommender_destroy(s->recommender);
    rank_work_close(&s->rank);
    shared_work_close(&s->shared);
    named_work_close(&s->named);
    infer_work_destroy(s->work);
    embeddings_close(&s->embeddings);
    chunk_close(&s->chunk);
    totals_cache_close(&s->totals);
    deferred_features_destroy(s->deferred);
    row_parser_close(&s->parser);
    arena_close(&s->arena);
    loaded_release(s->model);
    mem_free(s);
}

enum status scorer_add_row(struct mtps_scorer *s, const struct mtps_value *row, struct chunk *to, struct error *err)
{
    return s->deferred ? deferred_features_add(s->deferred, &s->parser, row, NULL, to, err)
                       : row_parser_add(&s->parser, row, NULL, to, err);
}

enum status scorer_end_rows(struct mtps_scorer *s, struct chunk *to, struct error *err)
{
    return s->deferred ? deferred_features_finish(s->deferred, &s->parser, &s->totals, to, err) : ST_OK;
}

enum status scorer_keep_fields(struct mtps_scorer *s, const size_t *columns, size_t n, struct error *err)
{
    bool *is_read, has_changed = false;
    ARENA_ARRAY(&s->arena, is_read, s->model->schema->plan->n_columns + 1);
    TRY(arena_status(&s->arena, "scorer", err));
    for (size_t i = 0; i < n; i++)
        if (columns[i] != SIZE_MAX) has_changed = is_read[columns[i]] = true;
    if (!has_changed) return ST_OK;
    deferred_features_destroy(s->deferred);
    return deferred_features_create(s->model, NULL, is_read, &s->deferred, err);
}

void scorer_finish_chunk(struct mtps_scorer *s, float *scores)
{
    chunk_write_scores(&s->chunk, s->logits, scores);
    chunk_empty(&s->chunk);
}

enum status scorer_run_chunk(struct mtps_scorer *s, float *scores, struct error *err)
{
    struct chunk_batch b;
    TRY(embeddings_look_up(&s->embeddings, &b, err));
    if (s->model->shared.split)
        TRY(shared_forward(s, &b, err));
    else if (s->model->tables.projected_width)
        infer_forward_projected(s->model->infer, &b.batch, &b.rows, b.projected, s->work, s->logits);
    else
        infer_forward(s->model->infer, &b.batch, &b.rows, s->work, s->logits);
    scorer_finish_chunk(s, scores);
    return damage_confirm(s->model, ST_OK, err);
}
