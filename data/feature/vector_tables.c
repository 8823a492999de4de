/* Which tables hold vectors, and how a written vector becomes a row (vector_tables.h). */
#include "data/feature/vector_tables.h"

#include <math.h>
#include <string.h>

#include "common/base/bfloat16.h"
#include "common/base/hash.h"
#include "common/base/text/nearest.h"
#include "common/base/text/raw_text.h"
#include "common/config/config.h"
#include "data/feature/schema_index.h"
#include "data/feature/schema_plan.h"
#include "data/feature/values/datum.h"

bool vector_tables_exist(const struct schema *s)
{
    for (size_t t = 0; t < s->n_tables; t++)
        if (vector_table_is(s, t)) return true;
    return false;
}

size_t vector_table_join(const struct schema *s, size_t table)
{
    if (!vector_table_is(s, table)) return SIZE_MAX;
    const int owner = schema_owner(s->plan, s->tables[table]->vectors.text);
    return owner < 0 ? SIZE_MAX : (size_t)owner;
}

bool vector_tables_use_join(const struct schema *s, size_t join)
{
    for (size_t t = 0; t < s->n_tables; t++)
        if (vector_table_join(s, t) == join) return true;
    return false;
}

bool vector_tables_use_column(const struct settings *s, const char *column)
{
    for (const struct table_cfg *t = s->tables; t < s->tables + s->n_tables; t++)
        if (t->vectors.text && !strcmp(t->vectors.text, column)) return true;
    return false;
}

enum key_kind vector_table_key(const struct schema *s, size_t table)
{
    const struct schema_feature *f = s->features;
    while (f->kind != FEATURE_ID || f->table != table) f++; /* each table has a feature */
    return f->cfg->key;
}

/* ---- checks ---- */

static enum status refuse_column(const struct schema *s, const struct table_cfg *cfg, struct error *err)
{
    const struct schema_plan *p = s->plan;
    const char *column = cfg->vectors.text;
    if (name_index_find(&p->index->known, column) != SIZE_MAX) {
        config_fail(err, cfg->vectors.at,
                    "tables.%s.vectors: \"%s\" is a column of the log, but it must come from a side table", cfg->name,
                    column);
        return error_hint(err, ST_USAGE,
                          "move the vectors to a file in data.joins with one row for each id, "
                          "or read the column as a feature with kind: dense and width: %zu",
                          cfg->dim);
    }
    config_fail(err, cfg->vectors.at, "tables.%s.vectors: no side table has the column \"%s\"", cfg->name, column);
    const char *near = nearest_word(column, p->known, p->n_known);
    return near ? error_hint(err, ST_USAGE, "did you mean \"%s\"?", near)
                : error_hint(err, ST_USAGE, "add the file of the vectors to data.joins");
}

static enum status check_join(const struct schema *s, size_t table, struct error *err)
{
    const struct table_cfg *cfg = s->tables[table];
    const size_t j = vector_table_join(s, table);
    if (j == SIZE_MAX) return refuse_column(s, cfg, err);
    const struct join_cfg *join = &s->settings->data.joins[j];
    const char *obstacle = join->keys.n > 1           ? "a key of several columns"
                           : join->as_of.text         ? "`as_of`"
                           : join->events.given       ? "`events`"
                           : join->source.items.given ? "`items`"
                                                      : NULL;
    if (!obstacle) return ST_OK;
    config_fail(err, cfg->vectors.at,
                "tables.%s.vectors: a table keeps one vector for each id, "
                "but the side table of the column %s has %s",
                cfg->name, cfg->vectors.text, obstacle);
    return error_hint(err, ST_USAGE, "put the vectors into a side table with one row for each id");
}

static enum status check_feature(const struct schema *s, size_t feature, struct error *err)
{
    const struct schema_feature *f = &s->features[feature];
    const struct feature_plan *p = &s->plan->features[feature];
    const struct table_cfg *cfg = s->tables[f->table];
    const char *key = s->settings->data.joins[vector_table_join(s, f->table)].key.text;
    const bool reads_vectors = p->from == FROM_COLUMN && !strcmp(s->plan->columns[p->column].name, cfg->vectors.text);
    if (reads_vectors || p->from == FROM_CROSS || f->cfg->bucketize) {
        config_fail(err, f->cfg->at,
                    "feature %s: the table %s is looked up by the ids of %s, but this feature gives %s", f->name,
                    cfg->name, key, reads_vectors ? "the vectors themselves" : "a cross or a bucket");
        return error_hint(err, ST_USAGE, "write {name: %s, column: %s, table: %s}", f->name, key, cfg->name);
    }
    if (f->cfg->key == vector_table_key(s, f->table)) return ST_OK;
    config_fail(err, f->cfg->at, "feature %s: its `key` differs from that of another feature of the table %s", f->name,
                cfg->name);
    return error_hint(err, ST_USAGE, "give all features of a table of vectors the same `key`");
}

enum status vector_tables_check(const struct schema *s, struct error *err)
{
    for (size_t t = 0; t < s->n_tables; t++)
        if (vector_table_is(s, t)) TRY(check_join(s, t, err));
    for (size_t f = 0; f < s->n_features; f++)
        if (vector_table_is_read_by(s, &s->features[f])) TRY(check_feature(s, f, err));
    return ST_OK;
}

/* ---- one vector ---- */

bool vector_is_zero(const float *v, size_t dim)
{
    for (size_t i = 0; i < dim; i++)
        if (v[i] != 0) return false;
    return true;
}

static void center(size_t dim, const float *mean, float *v)
{
    double squares = 0;
    for (size_t i = 0; i < dim; i++) {
        const double d = (double)v[i] - (double)mean[i];
        squares += d * d;
    }
    const double scale = squares > 0 ? 1 / __builtin_sqrt(squares) : 0;
    for (size_t i = 0; i < dim; i++) v[i] = (float)(((double)v[i] - (double)mean[i]) * scale);
}

void vector_to_row(const struct table_cfg *cfg, const float *mean, float *v)
{
    if (cfg->center && !vector_is_zero(v, cfg->dim)) center(cfg->dim, mean, v);
    if (cfg->dtype == ROWS_BF16) bfloat16_round(cfg->dim, v);
}

static enum status bad_element(const struct table_cfg *cfg, size_t number, struct text element, struct error *err)
{
    char shown[160];
    raw_text_print(element, 40, shown, sizeof shown);
    error_set(err, ST_DATA, "%s: element %zu of the vector is %s, but it must be a finite float32 number",
              cfg->vectors.text, number, shown);
    return error_hint(err, ST_DATA, "compute this vector again, or leave the whole cell empty");
}

static enum status read_field(const struct values_cfg *values, const struct table_cfg *cfg,
                              const struct raw_field *field, bool allows_missing, float *v, struct error *err)
{
    size_t n = 0;
    if (field->n && field->typed) {
        n = datum_count(field->typed);
        for (size_t i = 0; n == cfg->dim && i < n; i++) v[i] = datum_element(field->typed, i);
    } else if (field->n) {
        const struct values_vector read = values_vector(values, field->v[0], cfg->dim, v);
        if (read.result != VALUES_OK) return bad_element(cfg, read.n, read.element, err);
        n = read.n;
    }
    for (size_t i = 0; !n && i < cfg->dim; i++) v[i] = allows_missing ? NAN : 0;
    if (n && n != cfg->dim) {
        error_set(err, ST_DATA, "%s: the vector has %zu number%s, but tables.%s.dim is %zu", cfg->vectors.text, n,
                  n == 1 ? "" : "s", cfg->name, cfg->dim);
        return error_hint(err, ST_DATA,
                          "compute this vector again; if all vectors have this length, "
                          "train a model with that dim");
    }
    for (size_t i = 0; i < n; i++) {
        if (isinf(v[i]) || (isnan(v[i]) && !allows_missing))
            return bad_element(cfg, i + 1, raw_text_of("NaN, infinite or empty"), err);
        v[i] += 0.0f; /* not every format keeps the sign of a zero */
    }
    return ST_OK;
}

enum status vector_of_field(const struct values_cfg *values, const struct table_cfg *cfg, const struct raw_field *field,
                            float *v, struct error *err)
{
    return read_field(values, cfg, field, false, v, err);
}

/* ---- vectors that come with a scored row ---- */

bool vector_feature_is(const struct schema *s, size_t feature)
{
    const struct schema_feature *f = &s->features[feature];
    return f->cfg->column && vector_table_is_read_by(s, f) && !f->multi &&
           !strcmp(f->name, s->tables[f->table]->vectors.text);
}

bool vector_feature_is_brought(const struct schema *s, size_t feature)
{
    return s->plan->features[feature].from == FROM_EXPR && vector_feature_is(s, feature);
}

bool vector_table_is_brought(const struct schema *s, size_t table)
{
    for (size_t f = 0; f < s->n_features; f++)
        if (s->features[f].table == table && vector_feature_is_brought(s, f)) return true;
    return false;
}

uint64_t vector_feature_key(const float *v, size_t dim)
{
    return hash_bytes(v, dim * sizeof *v, VECTOR_MEAN_KEY);
}

enum status vector_of_sent_field(const struct values_cfg *values, const struct table_cfg *cfg,
                                 const struct raw_field *field, float *v, struct error *err)
{
    return read_field(values, cfg, field, true, v, err);
}

bool vector_is_missing(const float *v, size_t dim)
{
    for (size_t i = 0; i < dim; i++)
        if (!isnan(v[i])) return false;
    return true;
}

void vector_sent_to_row(const struct table_cfg *cfg, const float *mean, float *v)
{
    for (size_t i = 0; i < cfg->dim; i++)
        if (isnan(v[i])) v[i] = mean[i];
    vector_to_row(cfg, mean, v);
}
