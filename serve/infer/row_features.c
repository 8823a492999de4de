/* From the fields of a parsed row to keys and numbers, by the functions that training uses
 * (data/feature/feature.h). */
#include <assert.h>
#include <string.h>

#include "common/kinds/loss.h"
#include "data/feature/item_weights.h"
#include "data/feature/number_lists.h"
#include "serve/infer/row_parser.h"
#include "serve/infer/sent_vectors.h"

/* ---- into a chunk ---- */

static enum status add_ids(struct row_parser *s, size_t feature, struct chunk *to, struct error *err)
{
    const struct schema *schema = s->model->schema;
    const struct schema_feature *f = &schema->features[feature];
    struct chunk_ids *ids = &to->ids[f->place];
    size_t n = 1;
    if (f->multi) {
        TRY(feature_ids(schema, feature, s->fields, s->scratch, &s->list, err));
        n = s->list.n;
        number_list_to_keys(s->model->fit, feature, s->list.v, n);
    }
    uint64_t *keys = chunk_ids_room(ids, n);
    if (!keys) return mem_error(err, "keys", n * sizeof *keys);
    if (!f->multi) TRY(feature_id(schema, feature, s->fields, s->scratch, keys, err));
    if (ids->sent) TRY(sent_vectors_take(to, feature, ids->n, s->fields, err));
    if (f->multi && n) memcpy(keys, s->list.v, n * sizeof *keys);
    if (f->weighted && n) {
        memcpy(ids->factor + ids->n, s->list.weights, n * sizeof *ids->factor);
        item_weights_pool(f->pool, n, ids->factor + ids->n);
    }
    ids->n += n;
    return ST_OK;
}

enum status row_parser_add_feature(struct row_parser *s, size_t feature, size_t row, struct chunk *to,
                                   struct error *err)
{
    const struct schema *schema = s->model->schema;
    const struct schema_feature *f = &schema->features[feature];
    switch (schema->plan->features[feature].store) {
    case STORE_SINGLE:
    case STORE_MULTI:
        return add_ids(s, feature, to, err);
    case STORE_ONE_HOT: {
        uint64_t key;
        bool present;
        TRY(feature_level(schema, feature, s->fields, s->scratch, &key, &present, err));
        to->one_hot[f->place][row] = present ? chunk_level(s->model, f->place, key) : ONE_HOT_NONE;
        return ST_OK;
    }
    case STORE_NUMBER:
        TRY(feature_numbers(schema, feature, s->fields, s->scratch, s->numbers, err));
        if (f->kind == FEATURE_ID && !chunk_ids_room(&to->ids[f->place], 1))
            return mem_error(err, "keys", sizeof(uint64_t));
        chunk_put_numbers(to, feature, row, s->numbers);
        return ST_OK;
    }
    return ST_OK;
}

static enum status add_row(struct row_parser *s, const struct mtps_value *values, const struct row_part *part,
                           struct chunk *to, struct error *err)
{
    const struct mtps_model *m = s->model;
    size_t tasks = m->settings->n_tasks;
    TRY(part->columns ? row_parser_read_part(s, values, part, err) : row_parser_read(s, values, NULL, err));
    for (size_t i = 0; i < m->schema->n_features; i++)
        if (!part->features || part->features[i]) TRY(row_parser_add_feature(s, i, to->n_rows, to, err));
    if (s->meter.limit) TRY(meter_add_keys(&s->meter, to, err));
    if (part->features_only) return ST_OK;
    if (!m->has_durations) return ST_OK;
    for (size_t k = 0; k < tasks; k++)
        if (loss_has_duration(m->settings->tasks[k].loss))
            TRY(feature_duration(m->schema, k, s->fields, s->scratch, &to->durations[to->n_rows * tasks + k], err));
    return ST_OK;
}

enum status row_parser_add(struct row_parser *s, const struct mtps_value *values, const struct row_part *part,
                           struct chunk *to, struct error *err)
{
    static const struct row_part whole = {0};
    assert(to->model == s->model);
    chunk_begin_row(to);
    return chunk_end_row(to, add_row(s, values, part ? part : &whole, to, err));
}

/* ---- showing ---- */

static enum status see_feature(struct row_parser *s, size_t i, row_see *see, void *arg, struct error *err)
{
    const struct schema *schema = s->model->schema;
    uint64_t key;
    bool present;
    switch (schema->plan->features[i].store) {
    case STORE_SINGLE:
        TRY(feature_id(schema, i, s->fields, s->scratch, &key, err));
        if (s->model->features[i].width) TRY(sent_vectors_show(s->model, i, s->fields, key, s->numbers, err));
        see(arg, i, &key, 1, s->model->features[i].width ? s->numbers : NULL);
        break;
    case STORE_MULTI:
        TRY(feature_ids(schema, i, s->fields, s->scratch, &s->list, err));
        number_list_to_keys(s->model->fit, i, s->list.v, s->list.n);
        see(arg, i, s->list.v, s->list.n, s->list.weights);
        break;
    case STORE_ONE_HOT:
        TRY(feature_level(schema, i, s->fields, s->scratch, &key, &present, err));
        see(arg, i, &key, present, NULL);
        break;
    case STORE_NUMBER:
        TRY(feature_numbers(schema, i, s->fields, s->scratch, s->numbers, err));
        see(arg, i, NULL, 0, s->numbers);
        break;
    }
    return ST_OK;
}

/* Reads the columns of a row that features need. It skips the counters that only named scores read, because
 * formatting their values as texts would take longer than all the rest. */
static enum status read_for_features(struct row_parser *s, const struct mtps_value *values, struct error *err)
{
    const struct mtps_model *m = s->model;
    struct row_part part = {.columns = s->chosen};
    for (size_t c = 0; c < m->schema->plan->n_columns; c++) {
        bool is_for_scores = c >= m->named.first_own_column && m->inputs.columns[c].counter;
        if (!is_for_scores && !loaded_catalogue_is_unscored(&m->catalogue, c)) s->chosen[part.n_columns++] = c;
    }
    return row_parser_read_part(s, values, &part, err);
}

enum status row_parser_show(struct row_parser *s, const struct mtps_value *values, row_see *see, void *arg,
                            float *durations, struct error *err)
{
    const struct mtps_model *m = s->model;
    TRY(read_for_features(s, values, err));
    for (size_t i = 0; i < m->schema->n_features; i++) TRY(see_feature(s, i, see, arg, err));
    for (size_t k = 0; k < m->settings->n_tasks; k++) {
        durations[k] = 0;
        if (loss_has_duration(m->settings->tasks[k].loss))
            TRY(feature_duration(m->schema, k, s->fields, s->scratch, &durations[k], err));
    }
    return ST_OK;
}
