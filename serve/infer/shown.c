/* Shows the features of a row. Texts, keys and numbers come from the functions that scoring uses,
 * so what is shown is what is scored. */
#include "data/feature/number_lists.h"
#include "data/feature/vector_tables.h"
#include "serve/infer/shown.h"

#include <math.h>
#include <string.h>

struct showing {
    const struct mtps_model *model;
    struct row_parser *parser; /* the parser that has read the row to show */
    struct arena *arena;
    struct error *err;
};

static enum status no_memory(const struct showing *s)
{
    return arena_status(s->arena, "the values of features", s->err);
}

/* Sets the value to the list of the feature's texts, and copies their weights. */
static enum status show_texts(const struct showing *s, size_t feature, struct mtps_shown *out)
{
    char room[FEATURE_TEXT];
    const struct text *texts;
    const float *weights;
    size_t n;
    TRY(feature_texts(s->model->schema, feature, s->parser->fields, s->parser->scratch, room, &texts, &weights, &n,
                      s->err));
    struct mtps_value *items = arena_take(s->arena, n + 1, sizeof *items);
    float *own_weights = arena_take(s->arena, n + 1, sizeof *own_weights);
    if (!items || !own_weights) return no_memory(s);
    for (size_t i = 0; i < n; i++) {
        const char *text = arena_strndup(s->arena, texts[i].s, texts[i].n);
        if (!text) return no_memory(s);
        items[i] = (struct mtps_value){MTPS_TEXT, texts[i].n, .u.text = text};
        if (weights) own_weights[i] = weights[i];
    }
    *out = (struct mtps_shown){.value = mtps_list(items, n), .is_missing = n == 0};
    if (s->model->schema->features[feature].weighted) out->weights = own_weights;
    return ST_OK;
}

/* Describes the value of a feature with a single id or one-hot value: as a text, or for a feature cross as a list of
 * its two inputs' values. */
static enum status show_single(const struct showing *s, size_t feature, struct mtps_shown *out)
{
    const struct feature_plan *p = &s->model->schema->plan->features[feature];
    if (p->from != FROM_CROSS) {
        TRY(show_texts(s, feature, out));
        out->value = out->is_missing ? mtps_text(NULL) : out->value.u.list[0];
        return ST_OK;
    }
    struct mtps_value *parts = arena_take(s->arena, 2, sizeof *parts);
    if (!parts) return no_memory(s);
    *out = (struct mtps_shown){.value = mtps_list(parts, 2)};
    for (size_t i = 0; i < 2; i++) {
        struct mtps_shown part = {0};
        TRY(show_single(s, p->cross[i], &part));
        parts[i] = part.value;
        out->is_missing |= part.is_missing;
    }
    return ST_OK;
}

static enum status show_id(const struct showing *s, size_t feature, struct mtps_shown *out)
{
    uint64_t key;
    TRY(show_single(s, feature, out));
    TRY(feature_id(s->model->schema, feature, s->parser->fields, s->parser->scratch, &key, s->err));
    bool is_unknown;
    TRY(loaded_find_id(s->model, feature, key, &is_unknown, s->err));
    out->is_unknown = !out->is_missing && is_unknown;
    return ST_OK;
}

static enum status show_level(const struct showing *s, size_t feature, struct mtps_shown *out)
{
    const struct schema *schema = s->model->schema;
    uint64_t key;
    bool present;
    TRY(show_single(s, feature, out));
    TRY(feature_level(schema, feature, s->parser->fields, s->parser->scratch, &key, &present, s->err));
    out->is_unknown = present && chunk_level(s->model, schema->features[feature].place, key) == ONE_HOT_NONE;
    return ST_OK;
}

static enum status show_list(const struct showing *s, size_t feature, struct mtps_shown *out)
{
    struct feature_keys *keys = &s->parser->list;
    TRY(show_texts(s, feature, out));
    TRY(feature_ids(s->model->schema, feature, s->parser->fields, s->parser->scratch, keys, s->err));
    unsigned char *unknown = arena_take(s->arena, keys->n + 1, sizeof *unknown);
    if (!unknown) return no_memory(s);
    for (size_t i = 0; i < keys->n; i++) {
        bool is_unknown;
        TRY(loaded_find_id(s->model, feature, keys->v[i], &is_unknown, s->err));
        unknown[i] = is_unknown;
        out->is_unknown |= unknown[i];
    }
    out->unknown_items = unknown;
    return ST_OK;
}

static enum status show_number_list(const struct showing *s, size_t feature, struct mtps_shown *out)
{
    struct feature_keys *list = &s->parser->list;
    TRY(feature_ids(s->model->schema, feature, s->parser->fields, s->parser->scratch, list, s->err));
    struct mtps_value *items = arena_take(s->arena, list->n + 1, sizeof *items);
    if (!items) return no_memory(s);
    for (size_t i = 0; i < list->n; i++) {
        const float x = number_list_number(list->v[i]);
        if (!isnan(x)) items[i] = mtps_real((double)x);
    }
    *out = (struct mtps_shown){.value = mtps_list(items, list->n), .is_missing = !list->n};
    return ST_OK;
}

/* Shows the numbers of a feature, which the parser holds. */
static enum status show_numbers(const struct showing *s, size_t feature, struct mtps_shown *out)
{
    size_t width = s->model->features[feature].width;
    const float *numbers = s->parser->numbers;
    struct mtps_value *items = arena_take(s->arena, width, sizeof *items);
    if (!items) return no_memory(s);
    *out = (struct mtps_shown){.is_missing = true};
    for (size_t i = 0; i < width; i++) {
        if (isnan(numbers[i])) continue;
        items[i] = mtps_real((double)numbers[i]);
        out->is_missing = false;
    }
    out->value = width > 1 && !out->is_missing ? mtps_list(items, width) : items[0];
    return ST_OK;
}

/* Describes the value of a feature that reads a table of vectors: the vector itself if the request has sent one, and
 * otherwise the id by which the vector is looked up. */
static enum status show_vector(const struct showing *s, size_t feature, struct mtps_shown *out)
{
    const struct mtps_model *m = s->model;
    const struct table_cfg *cfg = m->schema->tables[m->schema->features[feature].table];
    TRY(vector_of_sent_field(&m->settings->data.values, cfg, &s->parser->fields[m->inputs.vector_of[feature]],
                             s->parser->numbers, s->err));
    return (vector_is_missing(s->parser->numbers, cfg->dim) ? show_id : show_numbers)(s, feature, out);
}

static enum status show(const struct showing *s, size_t feature, struct mtps_shown *out)
{
    switch (s->model->schema->plan->features[feature].store) {
    case STORE_SINGLE:
        return (s->model->features[feature].width ? show_vector : show_id)(s, feature, out);
    case STORE_MULTI:
        if (number_list_is(s->model->schema->features[feature].cfg)) return show_number_list(s, feature, out);
        return show_list(s, feature, out);
    case STORE_ONE_HOT:
        return show_level(s, feature, out);
    case STORE_NUMBER:
        TRY(feature_numbers(s->model->schema, feature, s->parser->fields, s->parser->scratch, s->parser->numbers,
                            s->err));
        return show_numbers(s, feature, out);
    }
    return ST_OK;
}

enum status shown_features(struct row_parser *parser, const struct mtps_value *row, struct arena *arena,
                           struct mtps_shown *shown, struct error *err)
{
    const struct showing s = {parser->model, parser, arena, err};
    arena_close(arena);
    TRY(row_parser_read(parser, row, NULL, err));
    for (size_t i = 0; i < s.model->schema->n_features; i++) TRY(show(&s, i, &shown[i]));
    return ST_OK;
}
