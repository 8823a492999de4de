/* Implements mtps_make_keys(): turns raw values into the keys and numbers of each feature,
 * for a caller that scores elsewhere, such as with ONNX Runtime. The scorer owns the
 * arrays and reuses them in the next call. */
#include <assert.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "serve/infer/chunk.h"

struct captured_feature {
    uint64_t *keys;    /* [n_keys] */
    float *weights;    /* [n_keys]; NULL unless the feature is weighted */
    uint32_t *offsets; /* [rows + 1] index of each row's first key */
    float *numbers;    /* [rows, width] of a numeric feature */
    size_t n_keys, max_keys, max_weights, max_offsets, max_numbers;
};

struct capture {
    struct mtps_scorer *scorer;
    size_t row;
    bool out_of_memory;
};

/* A chunk_see callback, which appends one feature of the current row. */
static void append_feature(void *arg, size_t feature, const uint64_t *keys, size_t n,
                           const float *numbers)
{
    /* A missing one-hot value still needs a key, and this one matches no category. */
    static const uint64_t no_category = 0;
    struct capture *c = arg;
    struct captured_feature *to = &c->scorer->captured[feature];
    const struct mtps_feature *f = &c->scorer->model->features[feature];
    assert(c->row + 1 < to->max_offsets);
    if (f->kind == MTPS_FEATURE_NUMBERS) {
        memcpy(to->numbers + c->row * f->width, numbers, f->width * sizeof *numbers);
        return;
    }
    if (!n && !f->is_list) {
        keys = &no_category;
        n = 1;
    }
    /* One spare element keeps the arrays from being NULL when all lists are empty. */
    size_t needed = to->n_keys + n + 1;
    if (!ARRAY_RESERVE(to->keys, to->max_keys, needed) ||
        (f->is_weighted && !ARRAY_RESERVE(to->weights, to->max_weights, needed))) {
        c->out_of_memory = true;
        return;
    }
    if (n) memcpy(to->keys + to->n_keys, keys, n * sizeof *keys);
    if (n && f->is_weighted)
        memcpy(to->weights + to->n_keys, numbers, n * sizeof *numbers);
    to->n_keys += n;
    to->offsets[c->row + 1] = (uint32_t)to->n_keys;
}

/* Empties every feature and reserves its arrays for n_rows rows. */
static bool begin_capture(struct mtps_scorer *s, size_t n_rows)
{
    size_t n = s->model->schema->n_features;
    if (!s->captured) s->captured = mem_zeroed(n, sizeof *s->captured);
    if (!s->captured) return false;
    for (size_t i = 0; i < n; i++) {
        struct captured_feature *to = &s->captured[i];
        size_t floats = n_rows * s->model->features[i].width + 1;
        if (!ARRAY_RESERVE(to->offsets, to->max_offsets, n_rows + 1) ||
            !ARRAY_RESERVE(to->numbers, to->max_numbers, floats))
            return false;
        to->n_keys = 0;
        to->offsets[0] = 0;
    }
    return true;
}

enum status chunk_capture(struct mtps_scorer *s, const struct mtps_value *rows,
                          size_t n_rows, struct mtps_column *columns, float *durations,
                          size_t *row, struct error *err)
{
    struct capture c = {.scorer = s};
    *row = 0;
    if (!begin_capture(s, n_rows)) return mem_error(err, "keys", n_rows);
    for (; c.row < n_rows; c.row++) {
        *row = c.row;
        /* The durations of all tasks go to the unused logits. */
        TRY(chunk_see_values(s, rows + c.row * s->model->n_inputs, append_feature, &c,
                             s->logits, err));
        if (durations)
            chunk_pick_outputs(s->model, s->logits, 1,
                               durations + c.row * s->model->n_outputs);
        if (c.out_of_memory) return mem_error(err, "keys", n_rows);
    }
    for (size_t i = 0; i < s->model->schema->n_features; i++) {
        const struct captured_feature *from = &s->captured[i];
        const struct mtps_feature *f = &s->model->features[i];
        bool numeric = f->kind == MTPS_FEATURE_NUMBERS;
        columns[i] = (struct mtps_column){numeric ? NULL : from->keys,
                                          f->is_list ? from->offsets : NULL,
                                          numeric ? from->numbers : from->weights};
    }
    return ST_OK;
}

void chunk_capture_free(struct mtps_scorer *s)
{
    for (size_t i = 0; s->captured && i < s->model->schema->n_features; i++) {
        mem_free(s->captured[i].keys);
        mem_free(s->captured[i].weights);
        mem_free(s->captured[i].offsets);
        mem_free(s->captured[i].numbers);
    }
    mem_free(s->captured);
}
