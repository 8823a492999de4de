/* Tables of vectors (docs/reference/vectors.md): embedding tables whose rows come from a
 * column of a side table. Id features read them like any other table, so prepared rows keep
 * only the ids. A row of zeros stands for "no vector", and is never stored.
 *
 * Tables are numbered as in the schema. */
#ifndef MTPS_DATA_FEATURE_VECTOR_TABLES_H
#define MTPS_DATA_FEATURE_VECTOR_TABLES_H

#include "data/feature/schema.h"

/* A centred table keeps its mean as the row of this key. The mean thus goes wherever the
 * vectors go: into checkpoints, hot starts and bundles. */
#define VECTOR_MEAN_KEY UINT64_C(0xfffe6d65616e0001)

static inline bool vector_table_is(const struct schema *s, size_t table)
{
    return s->tables[table]->vectors.text != NULL;
}

static inline bool vector_table_is_read_by(const struct schema *s, const struct schema_feature *f)
{
    return f->kind == FEATURE_ID && vector_table_is(s, f->table);
}

bool vector_tables_exist(const struct schema *s);
/* The join that has the table's column, or SIZE_MAX. */
size_t vector_table_join(const struct schema *s, size_t table);
bool vector_tables_use_join(const struct schema *s, size_t join);
/* Whether some table of the settings takes its rows from this column. */
bool vector_tables_use_column(const struct settings *s, const char *column);
/* How the table's features turn ids into keys. */
enum key_kind vector_table_key(const struct schema *s, size_t table);

/* ST_USAGE if a table's column, its join or its features do not fit it. */
enum status vector_tables_check(const struct schema *s, struct error *err) MUST_USE;

bool vector_is_zero(const float *v, size_t dim);
/* Turns a vector v[dim] from the side table's file into its embedding row, in place. Only a centred table reads the
 * mean. */
void vector_to_row(const struct table_cfg *cfg, const float *mean, float *v);
/* Reads a field into v[dim]; a missing or empty one gives zeros. ST_DATA, without file and line, for another length
 * or an element that is not a finite number. */
enum status vector_of_field(const struct values_cfg *values, const struct table_cfg *cfg, const struct raw_field *field,
                            float *v, struct error *err) MUST_USE;

/* ---- vectors that come with a scored row ---- */

enum { VECTOR_MAX_DIM = 4096 };

/* Whether the feature is a *vector feature*: it looks up one id in a table of vectors, and has the name of that
 * table's column. To whoever scores with the model, it looks like a dense feature of that column. */
bool vector_feature_is(const struct schema *s, size_t feature);
/* Whether the input rows may supply this feature's vector themselves, in a column, instead of having it looked up by
 * id in the table of vectors. The schema then treats the feature as an expression that reads both columns, the
 * vector and the id. */
bool vector_feature_is_brought(const struct schema *s, size_t feature);
bool vector_table_is_brought(const struct schema *s, size_t table);
/* Returns the key of a vector that came with a scored row, as vector_of_sent_field() has read it. */
uint64_t vector_feature_key(const float *v, size_t dim);

/* Reads a vector that came with a scored row into v[dim], as vector_of_field() does. But an element may be missing,
 * and is then NaN. An empty field gives NaN for all elements. */
enum status vector_of_sent_field(const struct values_cfg *values, const struct table_cfg *cfg,
                                 const struct raw_field *field, float *v, struct error *err) MUST_USE;
bool vector_is_missing(const float *v, size_t dim);
/* Turns a vector that came with a scored row into the table's row, as vector_to_row() does, with the mean for
 * missing elements. The mean of an uncentred table is zero. */
void vector_sent_to_row(const struct table_cfg *cfg, const float *mean, float *v);

#endif
