/* Surveys a side table's vectors. The table is read as a stream, and only its keys stay in memory. */
#include "cli/init/columns/vector_survey.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "data/feature/values/values.h"
#include "data/feature/vector_tables.h"
#include "data/raw/raw_reader.h"
#include "data/raw/row_sample.h"

enum { KEY_FIELD, VECTOR_FIELD, N_FIELDS };
enum {
    LEAST_MEASURED = 10, /* the fewest vectors that give statistics */
    MOST_MEASURED = 10000,
    LOG_ROWS = 10000,
    OUTLIER_SHARE = 32, /* one in so many elements of a vector may be extreme */
};

struct surveying {
    struct vector_survey *survey;
    struct raw_reader *reader;
    struct key_set keys;
    float *vector;          /* [width] */
    double *mean, *squares; /* [width] running statistics of each element, by Welford's method */
    size_t n_measured, n_unlisted;
};

static uint64_t key_of(const struct surveying *s, const struct raw_field *field)
{
    char room[VALUES_ID];
    const struct text id = values_id_by(&s->survey->data->values, field->v[0], room);
    return hash_id(id.s, id.n);
}

static void measure(struct surveying *s)
{
    const size_t width = s->survey->width;
    if (s->n_measured == MOST_MEASURED || vector_is_zero(s->vector, width)) return;
    s->n_measured++;
    for (size_t i = 0; i < width; i++) {
        const double x = (double)s->vector[i], distance = x - s->mean[i];
        s->mean[i] += distance / (double)s->n_measured;
        s->squares[i] += distance * (x - s->mean[i]);
    }
}

static enum status read_table(struct surveying *s, struct error *err)
{
    struct vector_survey *v = s->survey;
    const struct table_cfg table = {.name = v->column, .dim = v->width, .vectors.text = v->column};
    for (;;) {
        bool got;
        TRY(raw_reader_next(s->reader, &got, err));
        if (!got) return ST_OK;
        const struct raw_field *fields = raw_reader_fields(s->reader);
        if (!fields[KEY_FIELD].n) continue;
        if (vector_of_field(&v->data->values, &table, &fields[VECTOR_FIELD], s->vector, NULL) != ST_OK) break;
        measure(s);
        if (v->reads_log && key_set_add(&s->keys, key_of(s, &fields[KEY_FIELD])) == SET_NONE)
            return mem_error(err, "ids of vectors", s->keys.n * sizeof(uint64_t));
    }
    snprintf(v->first_bad, sizeof v->first_bad, "%.480s:%llu", raw_reader_file(s->reader),
             (unsigned long long)raw_reader_line(s->reader));
    return ST_OK;
}

static int order_falling(const void *a, const void *b)
{
    const double *x = a, *y = b;
    return (*x < *y) - (*x > *y);
}

/* Returns the ratio of a large to a small standard deviation of the elements. Constant elements are left out. */
static double scale_ratio(struct surveying *s)
{
    size_t n = s->survey->width;
    qsort(s->squares, n, sizeof *s->squares, order_falling);
    while (n && s->squares[n - 1] <= 0) n--;
    if (!n || s->n_measured < LEAST_MEASURED) return 1;
    const size_t outliers = (n + OUTLIER_SHARE / 2) / OUTLIER_SHARE;
    return sqrt(s->squares[outliers] / s->squares[n - 1 - outliers]);
}

static enum status count_unlisted(void *surveying, const struct raw_row *row, UNUSED struct error *err)
{
    struct surveying *s = surveying;
    s->n_unlisted += row->fields->n && key_set_find(&s->keys, key_of(s, row->fields)) == SET_NONE;
    return ST_OK;
}

static enum status conclude(struct surveying *s, struct error *err)
{
    struct vector_survey *v = s->survey;
    struct row_sample log = {
        .most_rows = LOG_ROWS, .columns = v->join->keys.v, .n_columns = 1, .visit = count_unlisted, .arg = s};
    v->scale_ratio = scale_ratio(s);
    if (v->reads_log) TRY(row_sample_read(v->data, &log, err));
    if (log.n_rows) v->unlisted = (double)s->n_unlisted / (double)log.n_rows;
    return ST_OK;
}

enum status vector_survey_read(struct vector_survey *s, struct error *err)
{
    const char *const names[N_FIELDS] = {s->join->keys.v[0], s->column};
    const struct list_cfg *const missing[N_FIELDS] = {0};
    const enum column_use uses[N_FIELDS] = {[VECTOR_FIELD] = COLUMN_VECTOR};
    const struct raw_wanted wanted = {
        .source = &s->join->source, .names = names, .missing = missing, .n = N_FIELDS, .uses = uses};
    struct bad_rows malformed = {.max = 1, .max_is_share = true}; /* training reports malformed rows */
    struct surveying work = {.survey = s};
    struct arena arena = {0};
    ARENA_ARRAY(&arena, work.vector, s->width);
    ARENA_ARRAY(&arena, work.mean, s->width);
    ARENA_ARRAY(&arena, work.squares, s->width);
    enum status st = arena_status(&arena, "vectors", err);
    if (st == ST_OK) st = raw_reader_open(&wanted, &malformed, &work.reader, err);
    if (st == ST_OK) st = read_table(&work, err);
    if (st == ST_OK && !*s->first_bad) st = conclude(&work, err);
    raw_reader_close(work.reader);
    key_set_close(&work.keys);
    arena_close(&arena);
    return st;
}
