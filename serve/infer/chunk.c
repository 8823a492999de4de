/* Collects the features of rows for one forward pass, and turns its logits into scores. A row
 * that fails leaves nothing behind. */
#include "serve/infer/chunk.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/kinds/loss.h"
#include "common/math/fmath.h"
#include "model/assemble/calibration.h"
#include "model/assemble/factors.h"

enum status chunk_open(struct chunk *c, const struct mtps_model *m, struct error *err)
{
    const struct schema *schema = m->schema;
    c->model = m;
    ARENA_ARRAY(&c->arena, c->ids, schema->n_ids + 1);
    ARENA_ARRAY(&c->arena, c->one_hot, schema->n_one_hot + 1);
    ARENA_ARRAY(&c->arena, c->dense, CHUNK_ROWS * schema->n_dense);
    ARENA_ARRAY(&c->arena, c->durations, CHUNK_ROWS * m->settings->n_tasks);
    TRY(arena_status(&c->arena, "scorer", err));
    for (size_t i = 0; i < schema->n_ids; i++) {
        const struct schema_feature *f = &schema->features[schema->plan->ids[i]];
        c->ids[i].weighted = f->weighted;
        if (m->inputs.vector_of[schema->plan->ids[i]] == SIZE_MAX) continue;
        ARENA_WITH(mem_array, &c->arena, c->ids[i].sent, (CHUNK_ROWS + 1) * f->width);
        ARENA_ARRAY(&c->arena, c->ids[i].is_sent, CHUNK_ROWS);
    }
    for (size_t k = 0; k < schema->n_one_hot; k++)
        ARENA_ARRAY(&c->arena, c->one_hot[k], CHUNK_ROWS);
    return arena_status(&c->arena, "scorer", err);
}

void chunk_close(struct chunk *c)
{
    for (size_t i = 0; c->ids && i < c->model->schema->n_ids; i++) {
        mem_free(c->ids[i].keys);
        mem_free(c->ids[i].idx);
        mem_free(c->ids[i].projected);
        mem_free(c->ids[i].factor);
    }
    arena_close(&c->arena);
}

void chunk_empty(struct chunk *c)
{
    c->n_rows = 0;
    for (size_t i = 0; i < c->model->schema->n_ids; i++) {
        c->ids[i].n = 0;
        c->ids[i].has_sent = false;
    }
}

/* ---- one row ---- */

void chunk_begin_row(struct chunk *c)
{
    assert(c->n_rows < CHUNK_ROWS);
    for (size_t i = 0; i < c->model->schema->n_ids; i++)
        c->ids[i].off[c->n_rows] = (uint32_t)c->ids[i].n;
}

enum status chunk_end_row(struct chunk *c, enum status st)
{
    c->n_rows++;
    if (st != ST_OK) chunk_take_back_row(c);
    return st;
}

void chunk_take_back_row(struct chunk *c)
{
    c->n_rows--;
    for (size_t i = 0; i < c->model->schema->n_ids; i++)
        c->ids[i].n = c->ids[i].off[c->n_rows];
}

uint64_t *chunk_ids_room(struct chunk_ids *ids, size_t n)
{
    if (!ids->keys || ids->n + n > ids->max) {
        size_t max = 2 * ids->max + n + CHUNK_ROWS;
        if (!ARRAY_RESIZE(ids->keys, max) || !ARRAY_RESIZE(ids->idx, max) ||
            !ARRAY_RESIZE(ids->projected, max) ||
            (ids->weighted && !ARRAY_RESIZE(ids->factor, max)))
            return NULL;
        ids->max = max;
    }
    return ids->keys + ids->n;
}

uint32_t chunk_level(const struct mtps_model *m, size_t one_hot, uint64_t key)
{
    const struct loaded_level *v = m->levels[one_hot];
    size_t low = 0, high = m->fit->n_levels[one_hot];
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (v[middle].key == key) return v[middle].level;
        if (v[middle].key < key)
            low = middle + 1;
        else
            high = middle;
    }
    return ONE_HOT_NONE;
}

void chunk_put_numbers(struct chunk *c, size_t feature, size_t row, const float *numbers)
{
    const struct mtps_model *m = c->model;
    const struct schema_feature *f = &m->schema->features[feature];
    if (f->kind == FEATURE_ID) { /* buckets */
        size_t n = f->cfg->bucketize - 1;
        c->ids[f->place].keys[c->ids[f->place].n++] =
            isnan(numbers[0])
                ? feature_missing_key()
                : feature_bucket_key(fit_bucket(m->fit->borders[feature], n, numbers[0]));
        return;
    }
    float *to = c->dense + row * m->schema->n_dense + f->place;
    for (size_t j = 0; j < f->width; j++)
        to[j] = fit_transform(&m->fit->columns[f->place + j], numbers[j]);
}

/* ---- many rows ---- */

void chunk_fill_blank(struct chunk *c, size_t n)
{
    assert(c->n_rows == 0 && n <= CHUNK_ROWS);
    c->n_rows = n;
}

enum status chunk_copy_list(const struct chunk *c, size_t place, struct chunk_list *to,
                            struct error *err)
{
    const struct chunk_ids *ids = &c->ids[place];
    assert(c->n_rows == 1);
    to->n = ids->n;
    if (to->n == 0) return ST_OK;
    TRY(ARRAY_NEED(to->keys, to->max_keys, to->n, "keys", err));
    memcpy(to->keys, ids->keys, to->n * sizeof *to->keys);
    if (!ids->weighted) return ST_OK;
    TRY(ARRAY_NEED(to->factor, to->max_factors, to->n, "keys", err));
    memcpy(to->factor, ids->factor, to->n * sizeof *to->factor);
    return ST_OK;
}

enum status chunk_repeat_list(struct chunk *c, size_t place,
                              const struct chunk_list *list, struct error *err)
{
    struct chunk_ids *ids = &c->ids[place];
    size_t n = list->n;
    if (!chunk_ids_room(ids, c->n_rows * n))
        return mem_error(err, "keys", c->n_rows * n * sizeof *list->keys);
    for (size_t row = 0; row < c->n_rows; row++, ids->n += n) {
        ids->off[row] = (uint32_t)ids->n; /* blank rows still have an earlier request's */
        if (n == 0) continue;
        memcpy(ids->keys + ids->n, list->keys, n * sizeof *list->keys);
        if (ids->weighted)
            memcpy(ids->factor + ids->n, list->factor, n * sizeof *list->factor);
    }
    return ST_OK;
}

void chunk_list_close(struct chunk_list *list)
{
    mem_free(list->keys);
    mem_free(list->factor);
}

/* ---- from logits to scores ---- */

static uint64_t segment_of(const struct chunk *c, size_t row)
{
    const struct mtps_model *m = c->model;
    if (m->calibration->by == SIZE_MAX) return 0;
    const struct schema_feature *f = &m->schema->features[m->calibration->by];
    if (f->kind == FEATURE_ID) return c->ids[f->place].keys[row];
    return calibration_level_key(m->fit, f->place, c->one_hot[f->place][row]);
}

static void calibrate(const struct chunk *c, float *logits)
{
    const struct calibration *calibration = c->model->calibration;
    factors_shift(c->model->factors, calibration, c->n_rows, logits);
    for (size_t row = 0; calibration && row < c->n_rows; row++)
        calibration_apply(calibration, segment_of(c, row),
                          logits + row * c->model->settings->n_tasks);
}

void chunk_write_scores(const struct chunk *c, float *logits, float *scores)
{
    size_t tasks = c->model->settings->n_tasks;
    calibrate(c, logits);
    fmath_sigmoids(c->n_rows * tasks, logits, scores); /* the link of most tasks */
    for (size_t k = 0; k < tasks; k++) {
        enum loss_kind loss = c->model->settings->tasks[k].loss;
        if (loss_is_binary(loss)) continue;
        for (size_t i = k; i < c->n_rows * tasks; i += tasks) {
            scores[i] = factors_apply(c->model->factors, k, model_link(c->model->model, k, logits[i]));
            if (loss_has_duration(loss)) scores[i] *= c->durations[i];
        }
    }
}
