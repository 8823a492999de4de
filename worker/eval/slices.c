#include "worker/eval/slices.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "worker/eval/evaluator.h"

/* Rows of one value, as scored so far. */
struct bin {
    char *value;
    struct metric *metric;
};

struct slicing {
    const struct scorer_spec *spec;
    struct row_values *by;
    size_t n_scores, n;
    struct bin bins[MAX_SLICES];
    size_t of_row[SCORE_BLOCK];
    float *scores, *logits, *labels; /* [SCORE_BLOCK, n_scores] rows of one bin, packed */
    float *weights;                  /* the same; NULL: all are 1 */
    uint64_t group[SCORE_BLOCK];
    struct arena arena;
};

static enum status bin_of(struct slicing *s, struct text value, size_t *bin, struct error *err)
{
    value.n = strnlen(value.s, value.n); /* as it is printed */
    for (*bin = 0; *bin < s->n; ++*bin) {
        const char *have = s->bins[*bin].value;
        if (strlen(have) == value.n && !memcmp(have, value.s, value.n)) return ST_OK;
    }
    if (s->n == MAX_SLICES) {
        error_set(err, ST_USAGE,
                  "--by: the expression has more than %d different values", MAX_SLICES);
        return error_hint(err, ST_USAGE,
                          "group by a column or expression with fewer distinct values");
    }
    struct bin *b = &s->bins[s->n];
    b->value = arena_strndup(&s->arena, value.s, value.n);
    if (!b->value) return mem_error(err, "--by", value.n);
    s->n++;
    return evaluator_metric(s->spec->session->spec.settings, s->n_scores, &b->metric, err);
}

static enum status add_bin(struct slicing *s, size_t bin, uint64_t block, const struct batch *b,
                           const float *z, struct error *err)
{
    const struct session *session = s->spec->session;
    size_t n = 0, K = b->n_tasks;
    for (size_t i = 0; i < b->n_rows; i++) {
        if (s->of_row[i] != bin) continue;
        size_t at = n * s->n_scores;
        scorer_scores(session, b, i, z + i * K, s->scores + at, s->logits + at);
        scorer_labels(session->spec.settings, b->labels + i * K, s->labels + at);
        if (s->weights)
            scorer_weights(session->spec.settings, b->weights + i * K, s->weights + at);
        s->group[n++] = b->group ? b->group[i] : 0;
    }
    if (!n) return ST_OK;
    return metric_add(s->bins[bin].metric, block, n, s->scores, s->logits, s->labels,
                      s->weights, b->group ? s->group : NULL, err);
}

static enum status add_block(void *arg, uint64_t block, const struct batch *b, const float *logits,
                             struct error *err)
{
    struct slicing *s = arg;
    for (size_t i = 0; i < b->n_rows; i++) {
        struct text value;
        TRY(row_values_text(s->by, b->row[i], &value, err));
        TRY(bin_of(s, value, &s->of_row[i], err));
    }
    for (size_t bin = 0; bin < s->n; bin++) TRY(add_bin(s, bin, block, b, logits, err));
    return ST_OK;
}

/* Gives every worker a bin for each value that any worker has met. */
static enum status share_values(struct slicing *s, const struct team *team, struct error *err)
{
    struct buffer values = {0};
    for (size_t i = 0; i < s->n; i++)
        buffer_add(&values, s->bins[i].value, strlen(s->bins[i].value) + 1);
    enum status st = team_concatenate(team, &values, err);
    for (size_t at = 0, bin; st == ST_OK && at < values.n;) {
        const struct text value = {values.text + at, strlen(values.text + at)};
        st = bin_of(s, value, &bin, err);
        at += value.n + 1;
    }
    buffer_close(&values);
    return team_agree(team, st, err);
}

static int by_value(const void *a, const void *b)
{
    return strcmp(((const struct bin *)a)->value, ((const struct bin *)b)->value);
}

static enum status make_slices(const struct slicing *s, struct slice **out, size_t *n,
                               struct error *err)
{
    *out = mem_zeroed(s->n, sizeof **out);
    if (!*out) return mem_error(err, "--by", s->n * sizeof **out);
    while (*n < s->n) {
        struct slice *slice = &(*out)[*n];
        slice->results = mem_zeroed(s->n_scores, sizeof *slice->results);
        slice->value = mem_strdup(s->bins[(*n)++].value);
        if (!slice->results || !slice->value) return mem_error(err, "--by", sizeof *slice->results);
    }
    return ST_OK;
}

static enum status results(struct slicing *s, const struct team *team, struct slice **out,
                           size_t *n, struct error *err)
{
    qsort(s->bins, s->n, sizeof *s->bins, by_value);
    TRY(team_agree(team, make_slices(s, out, n, err), err));
    for (size_t i = 0; i < s->n; i++) {
        TRY(metric_finalize(s->bins[i].metric, team, (*out)[i].results, err));
        evaluator_drop_meaningless(s->spec->session->spec.settings, (*out)[i].results);
    }
    return ST_OK;
}

static enum status make(struct slicing *s, const struct text_cfg *by, struct error *err)
{
    size_t n = SCORE_BLOCK * s->n_scores;
    ARENA_ARRAY(&s->arena, s->scores, n);
    ARENA_ARRAY(&s->arena, s->logits, n);
    ARENA_ARRAY(&s->arena, s->labels, n);
    if (scorer_weighs(s->spec->session->spec.settings)) ARENA_ARRAY(&s->arena, s->weights, n);
    TRY(arena_status(&s->arena, "--by", err));
    return row_values_open(s->spec->data, by, by->at.file, &s->by, err);
}

enum status evaluate_slices(const struct scorer_spec *spec, const struct text_cfg *by,
                            struct slice **slices, size_t *n, struct error *err)
{
    struct slicing *s = mem_zeroed(1, sizeof *s);
    *slices = NULL;
    *n = 0;
    if (!s) return mem_error(err, "--by", sizeof *s);
    s->spec = spec;
    s->n_scores = spec->session->spec.settings->n_scores;
    enum status st = make(s, by, err);
    if (st == ST_OK) st = scorer_run(spec, NULL, add_block, s, err);
    const struct team team = crew_team(spec->crew);
    st = team_agree(&team, st, err);
    if (st == ST_OK) st = share_values(s, &team, err);
    if (st == ST_OK) st = results(s, &team, slices, n, err);
    for (size_t i = 0; i < s->n; i++) metric_destroy(s->bins[i].metric);
    row_values_close(s->by);
    arena_close(&s->arena);
    mem_free(s);
    return st;
}

void slices_free(struct slice *slices, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        mem_free(slices[i].value);
        mem_free(slices[i].results);
    }
    mem_free(slices);
}
