/* What rows are made of, kept for a caller that scores keys elsewhere. */
#include <string.h>

#include "serve/infer/chunk.h"

struct chunk_made {
    uint64_t *keys;
    size_t n, max;
    uint32_t *offsets; /* [max_made] where the keys of each row begin, and the last end */
    float *numbers;    /* [max_made, width] */
    float *weights;    /* [max] of the keys; NULL: they have none */
};

/* The rows that are being made. */
struct making {
    struct mtps_scorer *s;
    size_t row;
    bool failed; /* without memory */
};

static bool keys_room(struct chunk_made *made, bool weighted, size_t n)
{
    if (made->n + n <= made->max && made->keys) return true;
    size_t max = 2 * (made->n + n) + CHUNK_ROWS;
    uint64_t *keys = mem_resize(made->keys, max, sizeof *keys);
    if (!keys) return false;
    made->keys = keys;
    float *weights = weighted ? mem_resize(made->weights, max, sizeof *weights) : NULL;
    if (weighted && !weights) return false;
    made->weights = weights;
    made->max = max;
    return true;
}

static void take(void *arg, size_t feature, const uint64_t *keys, size_t n,
                 const float *numbers)
{
    static const uint64_t no_level =
        0; /* a level that is missing is no level: nor is this one */
    struct making *m = arg;
    struct chunk_made *made = &m->s->made[feature];
    const struct mtps_feature *f = &m->s->model->features[feature];
    if (f->kind == MTPS_FEATURE_NUMBERS) {
        memcpy(made->numbers + m->row * f->width, numbers, f->width * sizeof *numbers);
        return;
    }
    if (!n && !f->is_list) {
        keys = &no_level;
        n = 1;
    }
    if (!keys_room(made, f->is_weighted, n)) {
        m->failed = true;
        return;
    }
    if (n) memcpy(made->keys + made->n, keys, n * sizeof *keys);
    if (n && f->is_weighted)
        memcpy(made->weights + made->n, numbers, n * sizeof *numbers);
    made->n += n;
    made->offsets[m->row + 1] = (uint32_t)made->n;
}

static bool rows_room(struct mtps_scorer *s, size_t n_rows)
{
    size_t n = s->model->schema->n_features;
    if (!s->made) s->made = mem_zeroed(n + 1, sizeof *s->made);
    for (size_t i = 0; s->made && i < n; i++) {
        struct chunk_made *made = &s->made[i];
        made->n = 0;
        if (n_rows < s->max_made) continue;
        uint32_t *offsets = mem_resize(made->offsets, n_rows + 1, sizeof *offsets);
        if (!offsets) return false;
        made->offsets = offsets;
        float *numbers = mem_resize(
            made->numbers, n_rows * s->model->features[i].width + 1, sizeof *numbers);
        if (!numbers) return false;
        made->numbers = numbers;
    }
    if (s->made && n_rows >= s->max_made) s->max_made = n_rows + 1;
    return s->made != NULL;
}

enum status chunk_make(struct mtps_scorer *s, const struct mtps_value *rows,
                       size_t n_rows, struct mtps_column *columns, float *durations,
                       size_t *row, struct error *err)
{
    struct making m = {.s = s};
    size_t tasks = s->model->settings->n_tasks;
    *row = 0;
    if (!rows_room(s, n_rows)) return mem_error(err, "keys", n_rows);
    for (size_t i = 0; i < s->model->schema->n_features; i++) s->made[i].offsets[0] = 0;
    for (; m.row < n_rows; m.row++) {
        *row = m.row;
        TRY(chunk_see_values(s, rows + m.row * s->model->n_inputs, take, &m,
                             durations ? durations + m.row * tasks : s->logits, err));
        if (m.failed) return mem_error(err, "keys", n_rows);
    }
    for (size_t i = 0; i < s->model->schema->n_features; i++) {
        const struct chunk_made *made = &s->made[i];
        const struct mtps_feature *f = &s->model->features[i];
        bool number = f->kind == MTPS_FEATURE_NUMBERS;
        columns[i] = (struct mtps_column){number ? NULL : made->keys,
                                          f->is_list ? made->offsets : NULL,
                                          number ? made->numbers : made->weights};
    }
    return ST_OK;
}

void chunk_made_free(struct mtps_scorer *s)
{
    for (size_t i = 0; s->made && i < s->model->schema->n_features; i++) {
        mem_free(s->made[i].keys);
        mem_free(s->made[i].offsets);
        mem_free(s->made[i].numbers);
        mem_free(s->made[i].weights);
    }
    mem_free(s->made);
}
