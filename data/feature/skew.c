/* Adds values to the statistics that detect skew, and reads stored ones. Features and tasks are found by their
 * names, so stored statistics outlive a change of the features. */
#include "data/feature/skew.h"

#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/math/fmath.h"
#include "data/feature/feature.h"

#define WHAT "the profile of the features"

enum { SUMS_COLUMNS = SKEW_MEASURES * sizeof(struct skew_sums) / sizeof(double) };

/* The key or number that a single-valued feature gets in a row that lacks all its columns. A feature with this value
 * counts as missing. */
struct skew_blank {
    bool has_key;
    uint64_t key;
    float number;
};

double skew_deviation(struct skew_sums s)
{
    double mean = skew_mean(s);
    return s.w > 0 ? sqrt(fmax(s.wxx / s.w - mean * mean, 0)) : (double)NAN;
}

/* ---- opening ---- */

static enum status find_blank(const struct schema *s, size_t feature, const struct raw_field *none,
                              struct feature_scratch *x, struct skew_blank *out, struct error *err)
{
    const struct feature_plan *plan = &s->plan->features[feature];
    struct skew_blank blank = *out = (struct skew_blank){.number = NAN};
    struct error why;
    enum status st = ST_OK;
    if (plan->store == STORE_SINGLE) {
        st = feature_id(s, feature, none, x, &blank.key, &why);
        blank.has_key = true;
    } else if (plan->store == STORE_ONE_HOT) {
        st = feature_level(s, feature, none, x, &blank.key, &blank.has_key, &why);
    } else if (plan->store == STORE_NUMBER && plan->width == 1) {
        st = feature_numbers(s, feature, none, x, &blank.number, &why);
    }
    /* The feature may reject a row that lacks all columns as a bad row, and *out then stays unset. That does no
     * harm, because bad rows never enter the statistics. */
    if (st == ST_OK) *out = blank;
    return st == ST_NOMEM ? mem_error(err, WHAT, sizeof blank) : ST_OK;
}

static enum status find_blanks(struct skew_profile *p, struct error *err)
{
    const struct schema *s = p->schema;
    struct raw_field *none;
    struct feature_scratch *x = NULL;
    ARENA_ARRAY(&p->arena, none, s->plan->n_columns + 1);
    TRY(arena_status(&p->arena, WHAT, err));
    enum status st = feature_scratch_create(s, &x, err);
    for (size_t f = 0; st == ST_OK && f < s->n_features; f++) st = find_blank(s, f, none, x, &p->blanks[f], err);
    feature_scratch_destroy(x);
    return st;
}

enum status skew_open(const struct schema *s, struct skew_profile *out, struct error *err)
{
    *out = (struct skew_profile){.schema = s, .n = s->n_features + s->settings->n_tasks};
    ARENA_ARRAY(&out->arena, out->subjects, out->n);
    ARENA_ARRAY(&out->arena, out->sums, out->n);
    ARENA_ARRAY(&out->arena, out->blanks, s->n_features + 1);
    TRY(arena_status(&out->arena, WHAT, err));
    for (size_t i = 0; i < out->n; i++) {
        bool is_task = i >= s->n_features;
        const char *name = is_task ? s->settings->tasks[i - s->n_features].name : s->features[i].name;
        out->subjects[i] = hash_bytes(name, strlen(name), is_task);
    }
    out->arrays[0] =
        (struct named_array){.name = SKEW_PREFIX "subjects", .type = DTYPE_U64, .rows = out->n, .data = out->subjects};
    out->arrays[1] = (struct named_array){
        .name = SKEW_PREFIX "sums", .type = DTYPE_F64, .rows = out->n, .cols = SUMS_COLUMNS, .data = out->sums};
    return find_blanks(out, err);
}

void skew_close(struct skew_profile *p)
{
    arena_close(&p->arena);
}

void skew_clear(struct skew_profile *p)
{
    memset(p->sums, 0, p->n * sizeof *p->sums);
}

/* ---- counting ---- */

bool skew_is_blank_key(const struct skew_profile *p, size_t feature, uint64_t key)
{
    return p->blanks[feature].has_key && key == p->blanks[feature].key;
}

bool skew_is_blank_number(const struct skew_profile *p, size_t feature, float x)
{
    return isnan(x) || x == p->blanks[feature].number;
}

bool skew_add_keys(struct skew_profile *p, size_t feature, const uint64_t *keys, size_t n, double weight)
{
    bool is_missing = n == 0 || skew_is_blank_key(p, feature, keys[0]);
    skew_sums_add(&p->sums[feature][SKEW_MISSING], is_missing, weight);
    return !is_missing;
}

void skew_add_number(struct skew_profile *p, size_t feature, float x, double weight)
{
    struct skew_sums *sums = p->sums[feature];
    bool is_missing = skew_is_blank_number(p, feature, x);
    skew_sums_add(&sums[SKEW_MISSING], is_missing, weight);
    if (is_missing) return;
    skew_sums_add(&sums[SKEW_ZERO], x == 0, weight);
    if (x != 0 && isfinite(x)) skew_sums_add(&sums[SKEW_MAGNITUDE], fmath_log2(fabs((double)x)), weight);
}

/* ---- reading ---- */

static bool find_arrays(const struct fit_source *from, const struct named_array **subjects,
                        const struct named_array **sums)
{
    const struct named_array *names = *subjects = from->find(from->arg, SKEW_PREFIX "subjects");
    const struct named_array *values = *sums = from->find(from->arg, SKEW_PREFIX "sums");
    bool has_subjects = names && names->type == DTYPE_U64 && !names->cols;
    return has_subjects && values && values->type == DTYPE_F64 && values->rows == names->rows &&
           values->cols == SUMS_COLUMNS;
}

double skew_stored_missing(const struct fit_source *from, const char *feature)
{
    const struct named_array *subjects, *sums;
    if (!find_arrays(from, &subjects, &sums)) return NAN;
    const uint64_t subject = hash_bytes(feature, strlen(feature), false);
    const struct skew_sums *all = sums->data;
    for (size_t row = 0; row < subjects->rows; row++)
        if (((const uint64_t *)subjects->data)[row] == subject)
            return skew_mean(all[row * SKEW_MEASURES + SKEW_MISSING]);
    return NAN;
}

enum status skew_read(struct skew_profile *p, const struct fit_source *from, bool *found, struct error *err)
{
    const struct named_array *subjects, *sums;
    *found = find_arrays(from, &subjects, &sums);
    if (!*found) return ST_OK;
    struct key_set own = {0};
    bool ok = true;
    for (size_t i = 0; ok && i < p->n; i++) ok = key_set_add(&own, p->subjects[i]) != SET_NONE;
    for (size_t row = 0; ok && row < subjects->rows; row++) {
        uint32_t i = key_set_find(&own, ((const uint64_t *)subjects->data)[row]);
        if (i != SET_NONE) memcpy(p->sums[i], (const double *)sums->data + row * SUMS_COLUMNS, sizeof p->sums[i]);
    }
    key_set_close(&own);
    return ok ? ST_OK : mem_error(err, WHAT, p->n * sizeof *p->subjects);
}
