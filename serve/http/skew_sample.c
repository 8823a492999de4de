/* Reads the profile of training from a bundle, and measures requests likewise. */
#include "serve/http/skew_sample.h"

#include <stdio.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/partition.h"
#include "serve/infer/scorer.h"

enum { MOST_ROWS = 16 }; /* of one request */

/* ---- training ---- */

struct stored_arrays {
    const struct bundle *bundle;
    struct named_array found[SKEW_ARRAYS];
    size_t n;
};

static const struct named_array *find_array(void *stored_arrays, const char *name)
{
    struct stored_arrays *from = stored_arrays;
    char path[64];
    snprintf(path, sizeof path, "state/%s", name);
    const struct bundle_section *s = bundle_find(from->bundle, path);
    bool has_type = s && (s->type == SECTION_U64 || s->type == SECTION_F64);
    if (!has_type || !bundle_is_finite(s) || from->n == SKEW_ARRAYS) return NULL;
    enum dtype type = s->type == SECTION_U64 ? DTYPE_U64 : DTYPE_F64;
    from->found[from->n] =
        (struct named_array){name, type, s->rows, s->cols, 0, (void *)s->data};
    return &from->found[from->n++];
}

/* A bundle without a profile still tells two things. An id was never missing if that value has no
 * embedding row, and the mean probability of a task is about its base rate. */
static void deduce_training(struct skew_sampler *s)
{
    const struct mtps_model *m = s->model;
    for (size_t f = 0; f < m->schema->n_features; f++) {
        const struct feature_plan *plan = &m->schema->plan->features[f];
        bool is_plain_id = plan->store == STORE_SINGLE && plan->from == FROM_COLUMN;
        if (is_plain_id && loaded_is_unknown_id(m, f, feature_missing_key()))
            skew_sums_add(&s->training.sums[f][SKEW_MISSING], 0, 1);
    }
    for (size_t k = 0; k < m->settings->n_tasks; k++) {
        const struct task_cfg *task = &m->settings->tasks[k];
        if (task->loss == LOSS_BCE && !task->present.text)
            skew_sums_add(&s->training.sums[skew_task(&s->training, k)][SKEW_SCORE],
                          fit_base(m->fit, k), 1);
    }
}

enum status skew_sampler_open(struct skew_sampler *s, const struct mtps_model *model,
                              struct error *err)
{
    struct stored_arrays stored = {.bundle = model->bundle};
    bool has_profile;
    s->model = model;
    ARENA_ARRAY(&s->arena, s->row, model->inputs.n_wide + 1);
    ARENA_ARRAY(&s->arena, s->durations, model->settings->n_tasks);
    TRY(arena_status(&s->arena, "the sample of requests", err));
    TRY(skew_open(model->schema, &s->request, err));
    TRY(skew_open(model->schema, &s->training, err));
    TRY(skew_read(&s->training, &(struct fit_source){find_array, &stored}, &has_profile,
                  err));
    if (!has_profile) deduce_training(s);
    return ST_OK;
}

void skew_sampler_close(struct skew_sampler *s)
{
    skew_close(&s->training);
    skew_close(&s->request);
    arena_close(&s->arena);
}

/* ---- requests ---- */

static void count_feature(void *sampler, size_t feature, const uint64_t *keys, size_t n,
                          const float *numbers)
{
    struct skew_sampler *s = sampler;
    const struct mtps_model *m = s->model;
    const struct schema_feature *f = &m->schema->features[feature];
    if (m->features[feature].kind == MTPS_FEATURE_NUMBERS) {
        s->n_values += m->features[feature].width;
        skew_add_number(&s->request, feature, numbers[0], s->weight);
        return;
    }
    s->n_values += n ? n : 1;
    if (!skew_add_keys(&s->request, feature, keys, n, s->weight)) return;
    for (size_t i = 0; i < n; i++) {
        bool is_unknown = f->kind == FEATURE_ONE_HOT
                              ? chunk_level(m, f->place, keys[i]) == ONE_HOT_NONE
                              : loaded_is_unknown_id(m, feature, keys[i]);
        skew_sums_add(&s->request.sums[feature][SKEW_UNKNOWN], is_unknown, s->weight);
    }
}

static const struct mtps_value *row_of(struct skew_sampler *s,
                                       const struct scored_request *r, size_t row)
{
    const struct mtps_request *q = r->rank;
    size_t width = r->scorer->parser.width;
    if (!q) return r->rows + row * width;
    for (size_t i = 0; i < width; i++)
        s->row[i] = q->user ? q->user[i] : (struct mtps_value){0};
    for (size_t i = 0; i < q->n_inputs; i++)
        s->row[q->inputs[i]] = q->candidates[row * q->n_inputs + i];
    return s->row;
}

static void count_scores(struct skew_sampler *s, const struct scored_request *r)
{
    const struct loaded_outputs *outputs = &s->model->outputs;
    for (size_t k = 0; k < outputs->n; k++) {
        size_t subject = skew_task(&s->request, outputs->index[k]);
        for (size_t row = 0; row < r->n_rows; row++) {
            double score = (double)r->scores[row * r->scores_per_row + k];
            if (isfinite(score))
                skew_sums_add(&s->request.sums[subject][SKEW_SCORE], score, 1);
        }
    }
}

/* The rows are divided into equal stretches, and one of each stands for its stretch. */
bool skew_sampler_read(struct skew_sampler *s, const struct scored_request *r,
                       uint64_t seed)
{
    struct error err;
    enum status st = ST_OK;
    skew_clear(&s->request);
    s->n_rows = r->n_rows < MOST_ROWS ? r->n_rows : MOST_ROWS;
    s->n_values = 0;
    locale_t before = uselocale(s->model->plain);
    for (size_t i = 0; i < s->n_rows && st == ST_OK; i++) {
        struct range stretch = partition_part(r->n_rows, i, s->n_rows);
        size_t length = stretch.end - stretch.first;
        size_t row = stretch.first + hash_pair(seed, i) % length;
        s->weight = (double)length;
        st = row_parser_show(&r->scorer->parser, row_of(s, r, row), count_feature, s,
                             s->durations, &err);
    }
    uselocale(before);
    count_scores(s, r);
    return st == ST_OK;
}
