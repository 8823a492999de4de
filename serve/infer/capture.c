/* Copies the keys and numbers of each parsed row into arrays for the caller. They are valid until
 * the next call. */
#include "serve/infer/capture.h"

#include <assert.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "serve/infer/sent_vectors.h"

struct captured_feature {
    uint64_t *keys;    /* [n_keys] the feature's embedding keys, row after row */
    float *weights;    /* [n_keys]; NULL unless the feature is weighted */
    uint32_t *offsets; /* [rows + 1] index of each row's first key */
    float *numbers;    /* [rows, width] the values of a numeric feature */
    size_t n_keys, max_keys, max_weights, max_offsets, max_numbers;
};

struct capturing {
    struct capture *capture;
    const struct mtps_model *model;
    size_t row;
    bool out_of_memory;
};

/* A row_see callback, which appends one feature of the current row. */
static void append_feature(void *arg, size_t feature, const uint64_t *keys, size_t n, const float *numbers)
{
    /* A missing one-hot value still needs a key, and this one matches no category. */
    static const uint64_t no_category = 0;
    struct capturing *c = arg;
    struct captured_feature *to = &c->capture->features[feature];
    const struct mtps_feature *f = &c->model->features[feature];
    assert(c->row + 1 < to->max_offsets);
    if (f->kind == MTPS_FEATURE_NUMBERS) {
        memcpy(to->numbers + c->row * f->width, numbers, f->width * sizeof *numbers);
        return;
    }
    if (!n && !f->is_list) {
        keys = &no_category;
        n = 1;
    }
    /* Reserves one element more than needed, so that the caller never gets NULL arrays, even if all lists are empty. */
    size_t needed = to->n_keys + n + 1;
    if (!ARRAY_RESERVE(to->keys, to->max_keys, needed) ||
        (f->is_weighted && !ARRAY_RESERVE(to->weights, to->max_weights, needed))) {
        c->out_of_memory = true;
        return;
    }
    if (n) memcpy(to->keys + to->n_keys, keys, n * sizeof *keys);
    if (n && f->is_weighted) memcpy(to->weights + to->n_keys, numbers, n * sizeof *numbers);
    to->n_keys += n;
    to->offsets[c->row + 1] = (uint32_t)to->n_keys;
}

/* Empties every feature and reserves its arrays for n_rows rows. */
static bool begin_capture(struct capture *capture, const struct mtps_model *m, size_t n_rows)
{
    size_t n = m->schema->n_features;
    if (!capture->features) capture->features = mem_zeroed(n, sizeof *capture->features);
    if (!capture->durations) capture->durations = mem_zeroed(m->settings->n_tasks, sizeof(float));
    if (!capture->features || !capture->durations) return false;
    capture->n_features = n;
    for (size_t i = 0; i < n; i++) {
        struct captured_feature *to = &capture->features[i];
        size_t floats = n_rows * m->features[i].width + 1;
        if (!ARRAY_RESERVE(to->offsets, to->max_offsets, n_rows + 1) ||
            !ARRAY_RESERVE(to->numbers, to->max_numbers, floats))
            return false;
        to->n_keys = 0;
        to->offsets[0] = 0;
    }
    return true;
}

enum status capture_rows(struct capture *capture, struct row_parser *parser, const struct mtps_value *rows,
                         size_t n_rows, struct mtps_column *columns, float *durations, size_t *row, struct error *err)
{
    const struct mtps_model *m = parser->model;
    struct capturing c = {.capture = capture, .model = m};
    *row = 0;
    if (!begin_capture(capture, m, n_rows)) return mem_error(err, "keys", n_rows);
    for (; c.row < n_rows; c.row++) {
        *row = c.row;
        TRY(row_parser_show(parser, rows + c.row * parser->width, append_feature, &c, capture->durations, err));
        TRY(sent_vectors_check_keys(m, parser->fields, err));
        if (durations) loaded_pick_outputs(m, capture->durations, 1, durations + c.row * m->outputs.n);
        if (c.out_of_memory) return mem_error(err, "keys", n_rows);
    }
    for (size_t i = 0; i < m->schema->n_features; i++) {
        const struct captured_feature *from = &capture->features[i];
        const struct mtps_feature *f = &m->features[i];
        bool numeric = f->kind == MTPS_FEATURE_NUMBERS;
        columns[i] = (struct mtps_column){numeric ? NULL : from->keys, f->is_list ? from->offsets : NULL,
                                          numeric ? from->numbers : from->weights};
    }
    return ST_OK;
}

void capture_close(struct capture *capture)
{
    for (size_t i = 0; i < capture->n_features; i++) {
        mem_free(capture->features[i].keys);
        mem_free(capture->features[i].weights);
        mem_free(capture->features[i].offsets);
        mem_free(capture->features[i].numbers);
    }
    mem_free(capture->features);
    mem_free(capture->durations);
}
