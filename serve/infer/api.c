/* The functions of mtps.h but for the making of scorers: thin, so that everything else
 * has one kind of error. */
#include <malloc.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "build_id.h"
#include "common/base/hash.h"
#include "common/base/smaller.h"
#include "serve/infer/damage.h"
#include "serve/infer/scorer.h"
#include "serve/infer/shown.h"
#include "serve/infer/training_profile.h"

/* An argument that cannot be. */
static enum mtps_status misuse(const char *what, struct mtps_error *error)
{
    struct error err;
    enum status st = error_set(&err, ST_USAGE, "%s", what);
    return loaded_fail(st, &err, error);
}

const char *mtps_version(void)
{
    return MTPS_VERSION;
}

enum mtps_status mtps_open(const char *path, unsigned flags, struct mtps_model **model,
                           struct mtps_error *error)
{
    struct error err;
    if (!model) return misuse("mtps_open: model is NULL; it must point to the variable that receives the model", error);
    *model = NULL;
    if (!path) return misuse("mtps_open: path is NULL", error);
    if (flags & ~(unsigned)(MTPS_SKIP_BIG_CHECKS | MTPS_BF16 | MTPS_MMAP))
        return misuse("mtps_open: flags contains bits that this version of the library does not support", error);
    enum status st = loaded_open_to_score(path, flags, NULL, model, &err);
    return st == ST_OK ? MTPS_OK : loaded_fail(st, &err, error);
}

void mtps_close(struct mtps_model *model)
{
    if (!model) return;
    loaded_release(model);
#ifdef __GLIBC__
    /* glibc keeps freed pages, and the large caches of each version use other ones. What a scorer
     * frees later is returned with the next model. */
    malloc_trim(0);
#endif
}

void mtps_describe(const struct mtps_model *model, struct mtps_info *info)
{
    if (!info) return;
    *info = model ? model->info : (struct mtps_info){0};
}

const char *mtps_model_warning(const struct mtps_model *model)
{
    return model ? model->warning : NULL;
}

/* ---- what a row holds ---- */

size_t mtps_n_inputs(const struct mtps_model *model)
{
    return model ? model->inputs.n : 0;
}

const struct mtps_input *mtps_input(const struct mtps_model *model, size_t i)
{
    return model && i < model->inputs.n ? &model->inputs.v[i] : NULL;
}

ptrdiff_t mtps_find_input(const struct mtps_model *model, const char *name)
{
    for (size_t i = 0; model && name && i < model->inputs.n; i++)
        if (!strcmp(model->inputs.v[i].name, name)) return (ptrdiff_t)i;
    return -1;
}

size_t mtps_n_optional_inputs(const struct mtps_model *model)
{
    return model ? model->inputs.n_wide - model->inputs.n : 0;
}

const struct mtps_input *mtps_optional_input(const struct mtps_model *model, size_t i)
{
    return i < mtps_n_optional_inputs(model) ? &model->inputs.v[model->inputs.n + i] : NULL;
}

ptrdiff_t mtps_find_optional_input(const struct mtps_model *model, const char *name)
{
    for (size_t i = 0; name && i < mtps_n_optional_inputs(model); i++)
        if (!strcmp(mtps_optional_input(model, i)->name, name)) return (ptrdiff_t)(model->inputs.n + i);
    return -1;
}

void mtps_scorer_set_wide_rows(struct mtps_scorer *scorer, int wide)
{
    if (scorer) scorer->parser.width = wide ? scorer->model->inputs.n_wide : scorer->model->inputs.n;
}

int mtps_is_time_input(const struct mtps_model *model, size_t i)
{
    return model && i >= model->inputs.first_time && i < model->inputs.n;
}

size_t mtps_n_tasks(const struct mtps_model *model)
{
    return model ? model->outputs.n : 0;
}

const struct mtps_task *mtps_task(const struct mtps_model *model, size_t i)
{
    return model && i < model->outputs.n ? &model->outputs.tasks[i] : NULL;
}

size_t mtps_n_features(const struct mtps_model *model)
{
    return model ? model->schema->n_features : 0;
}

const struct mtps_feature *mtps_feature(const struct mtps_model *model, size_t i)
{
    return model && i < model->schema->n_features ? &model->features[i] : NULL;
}

uint64_t mtps_key(const char *text, size_t bytes)
{
    return hash_id(text ? text : "", text ? bytes : 0);
}

uint64_t mtps_value_key(const struct mtps_value *value)
{
    char digits[32];
    struct value x;
    if (value && (value->kind == MTPS_TEXT || value->kind == MTPS_BYTES))
        return mtps_key(value->u.text, value->n);
    if (value && value->kind == MTPS_INTEGER)
        x = (struct value){.kind = VALUE_INT, .i = value->u.integer};
    else if (value && value->kind == MTPS_REAL && isfinite(value->u.real))
        x = (struct value){.kind = VALUE_FLOAT, .f = value->u.real};
    else
        return feature_missing_key();
    struct text t = value_id_text(&x, digits);
    return hash_id(t.s, t.n);
}

uint64_t mtps_cross_key(uint64_t first, uint64_t second)
{
    return hash_pair(first, second);
}

/* ---- values ---- */

struct mtps_value mtps_text(const char *text)
{
    if (!text) return (struct mtps_value){.kind = MTPS_MISSING};
    return (struct mtps_value){.kind = MTPS_TEXT, .n = strlen(text), .u.text = text};
}

struct mtps_value mtps_integer(int64_t integer)
{
    return (struct mtps_value){.kind = MTPS_INTEGER, .u.integer = integer};
}

struct mtps_value mtps_real(double real)
{
    return (struct mtps_value){.kind = MTPS_REAL, .u.real = real};
}

struct mtps_value mtps_list(const struct mtps_value *values, size_t n)
{
    return (struct mtps_value){.kind = MTPS_LIST, .n = n, .u.list = values};
}

/* ---- events ---- */

size_t mtps_n_event_inputs(const struct mtps_model *model)
{
    return model ? model->history.events.n : 0;
}

const struct mtps_input *mtps_event_input(const struct mtps_model *model, size_t i)
{
    return i < mtps_n_event_inputs(model) ? &model->history.events.inputs[i] : NULL;
}

ptrdiff_t mtps_find_event_input(const struct mtps_model *model, const char *name)
{
    for (size_t i = 0; name && i < mtps_n_event_inputs(model); i++)
        if (!strcmp(mtps_event_input(model, i)->name, name)) return (ptrdiff_t)i;
    return -1;
}

const char *mtps_log_column(const struct mtps_model *model, size_t i)
{
    return model && i < model->history.log_columns.n ? model->history.log_columns.names[i] : NULL;
}

enum mtps_status mtps_scorer_set_events(struct mtps_scorer *scorer, const struct mtps_value *events, size_t n_events,
                                        struct mtps_error *error)
{
    struct error err;
    size_t at = SIZE_MAX;
    if (!scorer) return misuse("mtps_scorer_set_events: scorer is NULL", error);
    row_history_clear_events(&scorer->parser.history);
    if (!n_events) return MTPS_OK;
    if (!events) return misuse("mtps_scorer_set_events: events is NULL", error);
    enum status st = loaded_history_check_events(scorer->model, &err);
    locale_t before = uselocale(scorer->model->plain);
    if (st == ST_OK) st = row_parser_set_events(&scorer->parser, events, n_events, &at, &err);
    uselocale(before);
    if (st == ST_OK) return MTPS_OK;
    if (at != SIZE_MAX) error_wrap(&err, st, "event %zu", at);
    enum mtps_status code = loaded_fail(st, &err, error);
    if (error) error->row = at;
    return code;
}

const char *mtps_scorer_events_warning(const struct mtps_scorer *scorer)
{
    return scorer && scorer->parser.history.n_incomplete_events ? scorer->parser.history.events_warning : NULL;
}

const char *mtps_scorer_counters_warning(struct mtps_scorer *scorer)
{
    if (!scorer) return NULL;
    const char *warning = counter_ages_warning(&scorer->parser.history.ages);
    counter_ages_clear(&scorer->parser.history.ages);
    return warning;
}

/* ---- scoring ---- */

/* One of the two forms of a batch. */
struct rows {
    const struct mtps_value *values;
    const struct mtps_column *columns;
    const float *durations;
};

/* Rows [first, first + n) into the empty chunk, as far as they are well. */
static enum status fill(struct mtps_scorer *s, const struct rows *r, size_t first, size_t n, struct error *err)
{
    if (!r->values) return chunk_fill_keys(&s->chunk, r->columns, r->durations, first, n, err);
    for (size_t row = first; row < first + n; row++) {
        const struct mtps_value *values = r->values + row * s->parser.width;
        /* One row gains nothing from columns. */
        TRY(n == 1 ? row_parser_add(&s->parser, values, NULL, &s->chunk, err) : scorer_add_row(s, values, &s->chunk, err));
        if (s->lacking) training_profile_count_gaps(&s->parser, s->lacking);
    }
    return n == 1 ? ST_OK : scorer_end_rows(s, &s->chunk, err);
}

/* Scores of the chunk, without those of withheld tasks. */
static enum status run(struct mtps_scorer *s, float *scores, struct error *err)
{
    size_t n_rows = s->chunk.n_rows;
    if (s->model->outputs.n == s->model->settings->n_tasks) return scorer_run_chunk(s, scores, err);
    TRY(scorer_run_chunk(s, s->all_scores, err));
    loaded_pick_outputs(s->model, s->all_scores, n_rows, scores);
    return ST_OK;
}

static enum mtps_status score(struct mtps_scorer *s, const struct rows *r, size_t n_rows,
                              float *scores, struct mtps_error *error)
{
    size_t tasks = s->model->outputs.n, row = 0;
    struct error err;
    enum status st = meter_add(&s->parser.meter, METER_MODEL, n_rows * s->parser.meter.per_row, &err);
    locale_t before = uselocale(s->model->plain);
    chunk_empty(&s->chunk);
    for (size_t first = 0; st == ST_OK && first < n_rows; first += CHUNK_ROWS) {
        size_t left = n_rows - first;
        st = fill(s, r, first, left < CHUNK_ROWS ? left : CHUNK_ROWS, &err);
        row = s->first_row + smaller(first + s->chunk.n_rows, n_rows - 1);
        if (st == ST_OK) st = run(s, scores + first * tasks, &err);
    }
    uselocale(before);
    if (st == ST_OK) return MTPS_OK;
    chunk_empty(&s->chunk);
    st = damage_confirm(s->model, st, &err);
    if (st == ST_DATA || st == ST_USAGE) error_wrap(&err, st, "row %zu", row);
    enum mtps_status code = loaded_fail(st, &err, error);
    if (error) error->row = row;
    return code;
}

enum mtps_status mtps_score(struct mtps_scorer *scorer, const struct mtps_value *rows,
                            size_t n_rows, float *scores, struct mtps_error *error)
{
    static const struct mtps_value none;
    if (!scorer) return misuse("mtps_score: scorer is NULL", error);
    if (!rows && n_rows && scorer->parser.width) return misuse("mtps_score: rows is NULL", error);
    if (!scores && n_rows) return misuse("mtps_score: scores is NULL", error);
    return score(scorer, &(struct rows){.values = rows ? rows : &none}, n_rows, scores, error);
}

enum mtps_status mtps_score_keys(struct mtps_scorer *scorer, const struct mtps_column *columns,
                                 const float *durations, size_t n_rows, float *scores,
                                 struct mtps_error *error)
{
    if (!scorer) return misuse("mtps_score_keys: scorer is NULL", error);
    if (!columns && n_rows) return misuse("mtps_score_keys: columns is NULL", error);
    if (!scores && n_rows) return misuse("mtps_score_keys: scores is NULL", error);
    return score(scorer, &(struct rows){.columns = columns, .durations = durations}, n_rows, scores, error);
}

enum mtps_status mtps_make_keys(struct mtps_scorer *scorer, const struct mtps_value *rows, size_t n_rows,
                                struct mtps_column *columns, float *durations, struct mtps_error *error)
{
    static const struct mtps_value none;
    struct error err;
    size_t row;
    if (!scorer) return misuse("mtps_make_keys: scorer is NULL", error);
    if (!rows && n_rows && scorer->parser.width) return misuse("mtps_make_keys: rows is NULL", error);
    if (!columns) return misuse("mtps_make_keys: columns is NULL", error);
    locale_t before = uselocale(scorer->model->plain);
    enum status st = capture_rows(&scorer->capture, &scorer->parser, rows ? rows : &none, n_rows, columns, durations, &row, &err);
    st = damage_confirm(scorer->model, st, &err);
    uselocale(before);
    if (st == ST_OK) return MTPS_OK;
    if (st == ST_DATA) error_wrap(&err, st, "row %zu", row);
    enum mtps_status code = loaded_fail(st, &err, error);
    if (error) error->row = row;
    return code;
}

enum mtps_status mtps_show_features(struct mtps_scorer *scorer, const struct mtps_value *row,
                                    struct mtps_shown *shown, struct mtps_error *error)
{
    static const struct mtps_value none;
    struct error err;
    if (!scorer) return misuse("mtps_show_features: scorer is NULL", error);
    if (!row && scorer->parser.width) return misuse("mtps_show_features: row is NULL", error);
    if (!shown) return misuse("mtps_show_features: shown is NULL", error);
    locale_t before = uselocale(scorer->model->plain);
    enum status st = shown_features(&scorer->parser, row ? row : &none, &scorer->shown, shown, &err);
    st = damage_confirm(scorer->model, st, &err);
    uselocale(before);
    return st == ST_OK ? MTPS_OK : loaded_fail(st, &err, error);
}
