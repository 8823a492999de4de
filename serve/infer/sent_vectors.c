/* Vectors that a request sends become embedding rows by the same functions as those of a side table. */
#include "serve/infer/sent_vectors.h"

#include <math.h>
#include <string.h>

#include "data/feature/vector_tables.h"
#include "model/assemble/tables.h"
#include "serve/infer/loaded_impl.h"

static bool reads_key_of_vectors(const struct mtps_model *m, size_t feature)
{
    const struct schema *s = m->schema;
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->store != STORE_SINGLE || p->from != FROM_COLUMN || !m->kinds->deep[feature]) return false;
    const size_t join = vector_table_join(s, s->features[feature].table);
    return join != SIZE_MAX && join_has_key(&m->settings->data.joins[join], s->plan->columns[p->column].name);
}

enum status sent_vectors_add_columns(struct mtps_model *m, struct error *err)
{
    struct schema *s = m->schema;
    const size_t n_before = s->plan->n_columns;
    size_t *column = m->inputs.vector_of = arena_take(m->arena, s->n_features + 1, sizeof *column);
    if (!column) return loaded_no_memory(err);
    for (size_t f = 0; f < s->n_features; f++) {
        column[f] = SIZE_MAX;
        if (!reads_key_of_vectors(m, f)) continue;
        column[f] = schema_column_add(s, s->tables[s->features[f].table]->vectors.text, NULL, err);
        if (column[f] == SIZE_MAX) return ST_NOMEM;
        /* If the vector's column is new to the schema, it is marked as coming from the request (owner -1), and not
         * from its side table. No feature reads that column directly, so the bundle's copy of the table lacks it. */
        if (column[f] >= n_before) s->plan->columns[column[f]].owner = -1;
    }
    return ST_OK;
}

void sent_vectors_mark_items(struct mtps_model *m)
{
    bool *is_item_input = m->catalogue.is_item_input;
    const struct loaded_column *columns = m->inputs.columns;
    for (size_t f = 0; is_item_input && f < m->schema->n_features; f++) {
        const size_t vector = m->inputs.vector_of[f], key = m->schema->plan->features[f].column;
        if (vector != SIZE_MAX) is_item_input[columns[vector].sent] |= is_item_input[columns[key].sent];
    }
}

bool sent_vectors_is_stored(const struct mtps_model *m, size_t input)
{
    for (size_t c = 0; c < m->schema->plan->n_columns; c++)
        if (m->inputs.columns[c].is_only_sent && m->inputs.columns[c].sent == input) return true;
    return false;
}

static const struct table_cfg *table_of(const struct mtps_model *m, size_t feature)
{
    return m->schema->tables[m->schema->features[feature].table];
}

static enum status copy_row(const struct mtps_model *m, size_t feature, uint64_t key, float *row, struct error *err)
{
    size_t place;
    const struct lookup_request r = {loaded_embeddings(m, feature), &key, 1, &place};
    TRY(pieces_report(lookup_places(&r, 1), err));
    memmove(row, lookup_row(r.table, key, place, row), r.table->dim * sizeof *row);
    return ST_OK;
}

enum status sent_vectors_mean(const struct mtps_model *m, size_t feature, float *mean, struct error *err)
{
    return copy_row(m, feature, VECTOR_MEAN_KEY, mean, err);
}

/* Converts the raw vector that was sent for this row of the chunk into an embedding row, in place. */
static enum status use_sent(struct chunk *to, size_t feature, size_t row, struct error *err)
{
    const struct table_cfg *cfg = table_of(to->model, feature);
    struct chunk_ids *ids = &to->ids[to->model->schema->features[feature].place];
    float *vector = ids->sent + row * cfg->dim, *mean = ids->sent + CHUNK_ROWS * cfg->dim;
    if (vector_is_missing(vector, cfg->dim)) return ST_OK;
    TRY(sent_vectors_mean(to->model, feature, mean, err));
    vector_sent_to_row(cfg, mean, vector);
    if (!ids->has_sent) memset(ids->is_sent, 0, CHUNK_ROWS * sizeof *ids->is_sent);
    ids->has_sent = ids->is_sent[row] = true;
    return ST_OK;
}

enum status sent_vectors_take(struct chunk *to, size_t feature, size_t row, const struct raw_field *fields,
                              struct error *err)
{
    const struct mtps_model *m = to->model;
    const struct table_cfg *cfg = table_of(m, feature);
    const struct raw_field *field = &fields[m->inputs.vector_of[feature]];
    struct chunk_ids *ids = &to->ids[m->schema->features[feature].place];
    if (ids->has_sent) ids->is_sent[row] = false;
    if (!field->n) return ST_OK;
    TRY(vector_of_sent_field(&m->settings->data.values, cfg, field, ids->sent + row * cfg->dim, err));
    return use_sent(to, feature, row, err);
}

/* ---- prepared keys and ONNX ---- */

static bool same_text(const char *a, const char *b)
{
    return a && b ? !strcmp(a, b) : a == b;
}

static bool is_used_as_id(const struct mtps_model *m, size_t feature)
{
    return m->kinds->wide[feature] || same_text(m->settings->calibration.by.text, m->schema->features[feature].name);
}

bool sent_vectors_takes_numbers(const struct mtps_model *m, size_t feature)
{
    return m->inputs.vector_of[feature] != SIZE_MAX && vector_feature_is(m->schema, feature) &&
           (!is_used_as_id(m, feature) || sent_vectors_key_feature(m, feature) != feature);
}

static bool have_same_keys(const struct schema *s, size_t a, size_t b)
{
    const struct feature_plan *p = &s->plan->features[a], *q = &s->plan->features[b];
    const struct feature_cfg *x = s->features[a].cfg, *y = s->features[b].cfg;
    return p->from == FROM_COLUMN && q->from == FROM_COLUMN && p->column == q->column && p->store == q->store &&
           x->key == y->key && x->max_len == y->max_len && !p->skipped == !q->skipped && p->follows == q->follows &&
           (!p->follows || p->leader == q->leader) && x->bucketize == y->bucketize && x->keep == y->keep &&
           same_text(x->split, y->split) && same_text(x->weight_split, y->weight_split);
}

size_t sent_vectors_key_feature(const struct mtps_model *m, size_t feature)
{
    const struct schema *s = m->schema;
    if (!vector_table_is_read_by(s, &s->features[feature])) return feature;
    for (size_t f = 0; f < s->n_features; f++)
        if (have_same_keys(s, feature, f) && m->kinds->deep[f] && !vector_table_is_read_by(s, &s->features[f]))
            return f;
    return feature;
}

/* Reconstructs into v a raw content vector that would convert to the key's stored embedding row. A table with
 * `center` stores only each vector's direction from the mean vector, so the result is mean + distance * direction,
 * with any distance. The distance is chosen larger than the mean's length, or the addition would round away digits
 * of the direction. */
static enum status restore(const struct mtps_model *m, size_t feature, uint64_t key, float *v, struct error *err)
{
    const struct table_cfg *cfg = table_of(m, feature);
    float mean[VECTOR_MAX_DIM], distance = 1;
    TRY(copy_row(m, feature, key, v, err));
    if (!cfg->center || vector_is_zero(v, cfg->dim)) return ST_OK;
    TRY(sent_vectors_mean(m, feature, mean, err));
    for (size_t i = 0; i < cfg->dim; i++) distance += fabsf(mean[i]);
    for (size_t i = 0; i < cfg->dim; i++) v[i] = mean[i] + distance * v[i];
    return ST_OK;
}

enum status sent_vectors_check_keys(const struct mtps_model *m, const struct raw_field *fields, struct error *err)
{
    float vector[VECTOR_MAX_DIM];
    for (size_t f = 0; f < m->schema->n_features; f++) {
        const size_t c = m->inputs.vector_of[f];
        if (c == SIZE_MAX || m->features[f].width || !m->inputs.columns[c].is_only_sent || !fields[c].n) continue;
        const struct table_cfg *cfg = table_of(m, f);
        TRY(vector_of_sent_field(&m->settings->data.values, cfg, &fields[c], vector, err));
        if (vector_is_missing(vector, cfg->dim)) continue;
        error_set(err, ST_DATA,
                  "%s: prepared keys and ONNX graphs cannot take this vector, because feature %s looks it up by id",
                  cfg->vectors.text, m->schema->features[f].name);
        return error_hint(err, ST_DATA, "leave the vector out, or name that feature %s and train again",
                          cfg->vectors.text);
    }
    return ST_OK;
}

enum status sent_vectors_show(const struct mtps_model *m, size_t feature, const struct raw_field *fields, uint64_t key,
                              float *numbers, struct error *err)
{
    const struct table_cfg *cfg = table_of(m, feature);
    TRY(vector_of_sent_field(&m->settings->data.values, cfg, &fields[m->inputs.vector_of[feature]], numbers, err));
    return vector_is_missing(numbers, cfg->dim) ? restore(m, feature, key, numbers, err) : ST_OK;
}

enum status sent_vectors_take_numbers(struct chunk *to, size_t feature, size_t row, const float *numbers,
                                      struct error *err)
{
    const struct schema_feature *f = &to->model->schema->features[feature];
    const struct chunk_ids *ids = &to->ids[f->place];
    float *vector = ids->sent + row * f->width;
    size_t n_same = 0;
    /* If the sent numbers are exactly the raw vector that restore() derives from the key's stored embedding row,
     * that row is used as it is, so that no rounding changes it. */
    TRY(restore(to->model, feature, ids->keys[row], vector, err));
    while (n_same < f->width && vector[n_same] == numbers[n_same]) n_same++;
    if (n_same == f->width) return ST_OK;
    memcpy(vector, numbers, f->width * sizeof *vector);
    return use_sent(to, feature, row, err);
}
