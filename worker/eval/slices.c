#include "worker/eval/slices.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "worker/eval/evaluator.h"
#include "worker/eval/named_scores.h"
#include "worker/eval/recall.h"

/* A bin of at most this many rows is sent whole to one worker. Sharing its sorting would
 * take longer, in rounds of messages, than the sorting itself. */
enum { SMALL_BIN = 16384 };

/* Rows of one value, as scored so far. */
struct bin {
    char *value;
    struct metric *metric;
};

/* Each thread fills bins of its own, whose blocks the first thread's slicing takes at the end. */
struct slicing {
    const struct scorer_spec *spec;
    bool *has_warned; /* of a bad input of the named scores, in any thread */
    struct row_values *by;
    size_t n_scores, n;
    struct bin bins[MAX_SLICES];
    uint64_t n_rows[MAX_SLICES]; /* of each bin, at all workers together */
    struct team team;
    size_t of_row[SCORE_BLOCK];
    float *scores, *logits, *labels; /* [SCORE_BLOCK, n_scores] rows of one bin, packed */
    float *weights;                  /* the same; NULL: all are 1 */
    uint64_t group[SCORE_BLOCK], row[SCORE_BLOCK];
    size_t n_named;
    struct named_scores ranking;
    double *named; /* [SCORE_BLOCK, n_named] */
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
    TRY(evaluator_metric(s->spec->session->spec.settings, s->n_scores, &b->metric, err));
    metric_set_threads(b->metric, threads_size(s->spec->threads));
    metric_set_named(b->metric, s->n_named, s->n_scores);
    return ST_OK;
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
        s->row[n] = b->row[i];
        s->group[n++] = b->group ? b->group[i] : 0;
    }
    if (!n) return ST_OK;
    TRY(metric_add(s->bins[bin].metric, block, n, s->scores, s->logits, s->labels, s->weights,
                   b->group ? s->group : NULL, err));
    if (!s->n_named) return ST_OK;
    TRY(named_scores_of(&s->ranking, s->row, n, s->scores, s->n_scores, s->named, err));
    metric_add_named(s->bins[bin].metric, block, s->named);
    return ST_OK;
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

static enum status warn_of_block(void *arg, UNUSED uint64_t block, UNUSED const struct batch *b,
                                 UNUSED const float *logits, UNUSED struct error *err)
{
    const struct slicing *s = arg;
    named_scores_warn(&s->ranking, s->has_warned);
    return ST_OK;
}

static enum status take_bins(struct slicing *s, const struct slicing *from, struct error *err)
{
    for (const struct bin *b = from->bins; b < from->bins + from->n; b++) {
        size_t bin;
        TRY(bin_of(s, (struct text){b->value, strlen(b->value)}, &bin, err));
        TRY(metric_take_blocks(s->bins[bin].metric, b->metric, err));
    }
    return ST_OK;
}

/* Gives every worker a bin for each value that any worker has met. */
static enum status share_values(struct slicing *s, struct error *err)
{
    const struct team *team = &s->team;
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
        slice->value = mem_strdup(s->bins[*n].value);
        slice->results = mem_zeroed(s->n_scores, sizeof *slice->results);
        *n += 1; /* before the check, so that the caller frees this slice too */
        if (!slice->results || !slice->value) return mem_error(err, "--by", sizeof *slice->results);
    }
    return ST_OK;
}

static void add_own_rows(void *arg, void *state)
{
    const struct slicing *s = arg;
    uint64_t *n_rows = state;
    for (size_t i = 0; i < s->n; i++) n_rows[i] += metric_n_rows(s->bins[i].metric);
}

/* The worker that measures a bin alone, or SIZE_MAX if all do it together. */
static size_t owner_of(const struct slicing *s, size_t bin)
{
    return s->n_rows[bin] <= SMALL_BIN ? bin % s->team.size : SIZE_MAX;
}

static enum status take_small_bins(void *arg, size_t from, struct text bytes, struct error *err)
{
    struct slicing *s = arg;
    if (from == s->team.self) return ST_OK;
    for (size_t i = 0; i < s->n; i++)
        if (owner_of(s, i) == s->team.self) TRY(metric_unpack(s->bins[i].metric, &bytes.s, err));
    return ST_OK;
}

static enum status send_small_bins(struct slicing *s, struct error *err)
{
    struct buffer *out;
    ARENA_ARRAY(&s->arena, out, s->team.size);
    TRY(team_agree(&s->team, arena_status(&s->arena, "--by", err), err));
    for (size_t i = 0; i < s->n; i++) {
        size_t owner = owner_of(s, i);
        if (owner != SIZE_MAX && owner != s->team.self) metric_pack(s->bins[i].metric, &out[owner]);
    }
    enum status st = team_swap(&s->team, out, take_small_bins, s, err);
    for (size_t m = 0; m < s->team.size; m++) buffer_close(&out[m]);
    return st;
}

static enum status measure_small_bins(struct slicing *s, struct slice *slices, struct error *err)
{
    size_t bytes = s->n_scores * sizeof *slices->results;
    struct buffer all = {0};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < s->n; i++) {
        if (owner_of(s, i) != s->team.self) continue;
        st = metric_finalize(s->bins[i].metric, NULL, slices[i].results, err);
        buffer_add(&all, &i, sizeof i);
        buffer_add(&all, slices[i].results, bytes);
    }
    st = team_agree(&s->team, st, err);
    if (st == ST_OK) st = team_concatenate(&s->team, &all, err);
    for (size_t at = 0, i; st == ST_OK && at < all.n; at += sizeof i + bytes) {
        memcpy(&i, all.text + at, sizeof i);
        memcpy(slices[i].results, all.text + at + sizeof i, bytes);
    }
    buffer_close(&all);
    return st;
}

struct slice_rows {
    struct row_values *by;
    const char *value;
};

static enum status is_in_slice(void *slice_rows, uint64_t row, bool *out, struct error *err)
{
    const struct slice_rows *slice = slice_rows;
    struct text value;
    TRY(row_values_text(slice->by, row, &value, err));
    value.n = strnlen(value.s, value.n);
    *out = strlen(slice->value) == value.n && !memcmp(slice->value, value.s, value.n);
    return ST_OK;
}

static enum status measure_retrieval(const struct slicing *s, struct slice *slice, struct error *err)
{
    const struct row_choice rows = {is_in_slice, &(struct slice_rows){s->by, slice->value}};
    return recall_measure_tasks(s->spec, &rows, slice->results, err);
}

static enum status results(struct slicing *s, struct slice **out, size_t *n, struct error *err)
{
    qsort(s->bins, s->n, sizeof *s->bins, by_value);
    TRY(team_agree(&s->team, make_slices(s, out, n, err), err));
    TRY(team_fold(&s->team, s->n_rows, sizeof s->n_rows, add_own_rows, s, err));
    TRY(send_small_bins(s, err));
    TRY(measure_small_bins(s, *out, err));
    for (size_t i = 0; i < s->n; i++) {
        struct metric_result *results = (*out)[i].results;
        if (owner_of(s, i) == SIZE_MAX) TRY(metric_finalize(s->bins[i].metric, &s->team, results, err));
        evaluator_drop_meaningless(s->spec->session->spec.settings, results);
        TRY(measure_retrieval(s, &(*out)[i], err));
    }
    return ST_OK;
}

static enum status make(struct slicing *s, const struct text_cfg *by, struct error *err)
{
    s->team = crew_team(s->spec->crew);
    s->n_scores = s->spec->session->spec.settings->n_scores;
    size_t n = SCORE_BLOCK * s->n_scores;
    ARENA_ARRAY(&s->arena, s->scores, n);
    ARENA_ARRAY(&s->arena, s->logits, n);
    ARENA_ARRAY(&s->arena, s->labels, n);
    if (scorer_weighs(s->spec->session->spec.settings)) ARENA_ARRAY(&s->arena, s->weights, n);
    s->n_named = evaluator_n_named(s->spec->session->spec.settings);
    ARENA_ARRAY(&s->arena, s->named, SCORE_BLOCK * s->n_named);
    TRY(arena_status(&s->arena, "--by", err));
    if (s->n_named) TRY(named_scores_open(s->spec->data, &s->ranking, err));
    return row_values_open(s->spec->data, by, by->at.file, &s->by, err);
}

static void close_slicing(struct slicing *s)
{
    for (size_t i = 0; i < s->n; i++) metric_destroy(s->bins[i].metric);
    row_values_close(s->by);
    named_scores_close(&s->ranking);
    arena_close(&s->arena);
}

enum status evaluate_slices(const struct scorer_spec *spec, const struct text_cfg *by,
                            struct slice **slices, size_t *n, struct error *err)
{
    const size_t n_threads = threads_size(spec->threads);
    struct slicing *s = mem_zeroed(n_threads, sizeof *s);
    *slices = NULL;
    *n = 0;
    if (!s) return mem_error(err, "--by", n_threads * sizeof *s);
    bool has_warned = false;
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n_threads; i++) {
        s[i].spec = spec;
        s[i].has_warned = &has_warned;
        st = make(&s[i], by, err);
    }
    const struct scorer_takers takers = {add_block, warn_of_block, s, sizeof *s};
    if (st == ST_OK) st = scorer_run_in_threads(spec, NULL, &takers, err);
    for (size_t i = 1; st == ST_OK && i < n_threads; i++) st = take_bins(s, &s[i], err);
    st = team_agree(&s->team, st, err);
    if (st == ST_OK) st = share_values(s, err);
    if (st == ST_OK) st = results(s, slices, n, err);
    for (size_t i = 0; i < n_threads; i++) close_slicing(&s[i]);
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
