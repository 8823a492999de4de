#include "serve/score/file_vectors.h"

#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "data/feature/values/values.h"
#include "data/raw/vectors/vector_changes.h"
#include "serve/infer/sent_vectors.h"

struct comparison {
    struct file_vectors *newer;
    const struct table_cfg *cfg;
    const struct lookup *stored;
    float mean[VECTOR_MAX_DIM];
    struct vector_counts counts;
};

size_t file_vectors_feature(const struct mtps_model *m, size_t input)
{
    const struct schema_feature *features = m->schema->features;
    size_t found = SIZE_MAX;
    for (size_t f = 0; f < m->schema->n_features; f++) {
        const size_t c = m->inputs.vector_of[f];
        if (c == SIZE_MAX || m->inputs.columns[c].sent != input) continue;
        if (!m->inputs.columns[c].is_only_sent) return SIZE_MAX;
        if (found != SIZE_MAX && features[found].table != features[f].table) return SIZE_MAX;
        found = f;
    }
    return found;
}

/* Whether two rows are equal as the bundle would store them, since it may round them. */
static bool are_stored_alike(const struct lookup *l, const float *a, const float *b)
{
    uint16_t packed[2][VECTOR_MAX_DIM];
    float scales[2] = {0};
    if (l->type == SECTION_F32) return !memcmp(a, b, l->dim * sizeof *a);
    lookup_pack(l->type, a, l->dim, packed[0], &scales[0]);
    lookup_pack(l->type, b, l->dim, packed[1], &scales[1]);
    return !memcmp(packed[0], packed[1], l->dim * (l->type == SECTION_I8 ? 1 : 2)) &&
           fabsf(scales[0] - scales[1]) <= 1e-6f * scales[0];
}

static enum status keep(struct file_vectors *v, uint64_t key, const float *vector, struct error *err)
{
    const size_t n = v->keys.n * v->dim;
    TRY(ARRAY_NEED(v->numbers, v->max_numbers, n + v->dim, "new vectors", err));
    if (key_set_add(&v->keys, key) == SET_NONE) return mem_error(err, "ids of new vectors", v->keys.n * sizeof key);
    memcpy(v->numbers + n, vector, v->dim * sizeof *vector);
    return ST_OK;
}

static enum status compare_batch(void *comparison, const struct vector_batch *batch, struct error *err)
{
    struct comparison *c = comparison;
    size_t places[VECTOR_BATCH_ROWS];
    float row[VECTOR_MAX_DIM], room[VECTOR_MAX_DIM];
    const struct lookup_request r = {c->stored, batch->keys, batch->n, places};
    TRY(pieces_report(lookup_places(&r, 1), err));
    for (size_t i = 0; i < batch->n; i++) {
        const float *vector = batch->rows + i * c->cfg->dim;
        memcpy(row, vector, c->cfg->dim * sizeof *row);
        vector_to_row(c->cfg, c->mean, row);
        const float *stored = lookup_row(c->stored, batch->keys[i], places[i], room);
        if (are_stored_alike(c->stored, row, stored)) {
            c->counts.same++;
            continue;
        }
        vector_counts_note(&c->counts, vector_sketch_of(stored, c->cfg->dim), vector_sketch_of(row, c->cfg->dim));
        TRY(keep(c->newer, batch->keys[i], vector, err));
    }
    return ST_OK;
}

enum status file_vectors_read(const struct mtps_model *m, size_t feature, const struct join_cfg *files,
                              struct file_vectors *out, struct error *err)
{
    const struct vector_source source = {
        .schema = m->schema, .table = m->schema->features[feature].table, .files = files};
    struct comparison c = {
        .newer = out, .cfg = m->schema->tables[source.table], .stored = loaded_embeddings(m, feature)};
    *out = (struct file_vectors){.model = m, .feature = feature, .dim = c.cfg->dim};
    enum status st = sent_vectors_mean(m, feature, c.mean, err);
    if (st == ST_OK) st = vector_read(&source, compare_batch, &c, err);
    /* Files with more than half of the bundle's ids are taken for the whole table, and checked as one. Smaller ones
     * are taken for corrections of a few vectors. */
    const bool is_whole = 2 * (c.counts.same + c.counts.changed) > c.stored->keys.n;
    if (st == ST_OK) st = vector_counts_check(&c.counts, &source, is_whole, err);
    if (st != ST_OK) file_vectors_close(out);
    return st;
}

void file_vectors_close(struct file_vectors *v)
{
    key_set_close(&v->keys);
    mem_free(v->numbers);
    *v = (struct file_vectors){0};
}

struct mtps_value file_vectors_find(const struct file_vectors *v, struct text id, struct mtps_value *room)
{
    char digits[VALUES_ID];
    if (!v->keys.n || !id.s) return mtps_text(NULL);
    id = values_id_by(&v->model->settings->data.values, id, digits);
    uint64_t key = hash_id(id.s, id.n);
    if (v->model->schema->features[v->feature].cfg->key == KEY_UINT64 && !feature_number_key(id, &key))
        return mtps_text(NULL);
    const uint32_t at = key_set_find(&v->keys, key);
    if (at == SET_NONE) return mtps_text(NULL);
    for (size_t i = 0; i < v->dim; i++) room[i] = mtps_real((double)v->numbers[at * v->dim + i]);
    return mtps_list(room, v->dim);
}
