/* Reads a sample from all over a data set, counts its values, and scores it. */
#include "worker/skew_meter.h"

#include "common/base/cpu_account.h"
#include "common/base/partition.h"
#include "common/math/fmath.h"
#include "common/store/ckpt/ckpt.h"
#include "data/feature/fit_impl.h"
#include "data/feature/negatives.h"
#include "data/prepared/read/cursor.h"
#include "worker/guard/sample.h"
#include "worker/state/part_functions.h"

#define WHAT "the profile of the features"

enum {
    RUN_ROWS = SAMPLE_ROWS,
    PASS_ROWS = 512,
    /* The sample is drawn from up to MOST_PLACES stretches of the data, each of at most PLACE_ROWS rows. They cover
     * only a small share of the data, because a single worker reads them all. */
    MOST_PLACES = 128,
    PLACES_APART = 32 * PAGE_ROWS,
    PLACE_ROWS = PAGE_ROWS,
    HALF_LIFE_ROWS = 4 * PASS_ROWS /* sampled rows after which earlier passes count half */
};

/* Without held-out rows, the share of unknown ids in future requests is estimated from the training rows. That
 * estimate tends to be too high, so it is discarded if it exceeds this limit. */
#define MOST_ESTIMATED_SHARE 0.25

struct meter {
    struct scorer_spec scorer;
    struct skew_profile profile; /* the statistics of the sampled rows */
    struct sample *sample;
    size_t n;                    /* the rows in the sample so far */
    double weights[SAMPLE_ROWS]; /* how many rows each sampled row stands for */
    /* The current stretch of the data has `span` rows, of which `wanted` are sampled: those at i * span / wanted.
     * `seen` counts its rows so far, and `taken` the sampled ones. */
    uint64_t span, wanted, seen, taken;
    float *logits; /* the model's logits for the sampled rows */
    float *labels; /* scratch for the labels of one row */
    struct arena arena;
};

/* ---- values ---- */

static bool has_level(const struct fit *fit, size_t one_hot, uint64_t key)
{
    for (size_t i = 0; i < fit->n_levels[one_hot]; i++)
        if (fit->levels[one_hot][i] == key) return true;
    return false;
}

static void count_feature(struct meter *m, const struct page *page, uint32_t row, size_t feature, double weight)
{
    const struct schema *s = m->profile.schema;
    const struct feature_plan *plan = &s->plan->features[feature];
    const struct column *c = &page->columns[layout_column(page->layout, feature)];
    if (plan->store == STORE_NUMBER) {
        skew_add_number(&m->profile, feature, column_number(c, row), weight);
        return;
    }
    if (plan->store == STORE_MULTI) {
        const uint32_t *starts = page_starts(page, plan->at) + row;
        skew_sums_add(&m->profile.sums[feature][SKEW_MISSING], starts[0] == starts[1], weight);
        return;
    }
    uint64_t key = column_key(c, row);
    bool is_level = plan->store == STORE_ONE_HOT;
    size_t n_keys = is_level && key == LEVEL_MISSING ? 0 : 1;
    if (!skew_add_keys(&m->profile, feature, &key, n_keys, weight) || !is_level) return;
    bool is_known = has_level(m->scorer.session->fit, s->features[feature].place, key);
    skew_sums_add(&m->profile.sums[feature][SKEW_UNKNOWN], !is_known, weight);
}

/* Returns the rows that a row stands for. A sampled negative stands for those that were dropped, which requests do
 * have. */
static double weight_of(struct meter *m, const struct page *page, uint32_t row)
{
    const struct settings *s = m->profile.schema->settings;
    for (size_t k = 0; k < s->n_tasks; k++) m->labels[k] = column_number(&page->columns[page->layout->labels + k], row);
    bool is_negative = negatives_include(&s->data.negatives, m->labels);
    return is_negative ? (double)dataset_negative_weight(m->scorer.data) : 1;
}

static enum status take_rows(void *meter, const struct page_slice *s, struct error *err)
{
    struct meter *m = meter;
    uint32_t rows[PAGE_ROWS], offsets[PAGE_ROWS];
    struct page_slice chosen = {s->page, rows, 0, s->first_row, offsets};
    for (size_t i = 0; i < s->n; i++, m->seen++) {
        if (m->taken == m->wanted || m->seen != m->taken * m->span / m->wanted) continue;
        double weight = m->weights[m->n++] = weight_of(m, s->page, s->rows[i]);
        for (size_t f = 0; f < m->profile.schema->n_features; f++) count_feature(m, s->page, s->rows[i], f, weight);
        rows[chosen.n] = s->rows[i];
        offsets[chosen.n++] = s->offsets[i];
        m->taken++;
    }
    return sample_add(m->sample, &chosen, err);
}

static size_t count_places(uint64_t n_rows)
{
    uint64_t n = n_rows / PLACES_APART;
    if (n < SKEW_FEWEST_PLACES) return SKEW_FEWEST_PLACES;
    return n < MOST_PLACES ? (size_t)n : MOST_PLACES;
}

static enum status read_sample(struct meter *m, size_t n, struct error *err)
{
    uint64_t n_rows = dataset_rows(m->scorer.data);
    const size_t n_places = count_places(n_rows);
    struct cursor *cursor;
    TRY(sample_begin(m->sample, n, err));
    TRY(cursor_open(m->scorer.data, &cursor, err));
    enum status st = ST_OK;
    for (size_t place = 0; place < n_places && st == ST_OK; place++) {
        struct range picks = partition_part(n, place, n_places);
        if (picks.first == picks.end) continue;
        uint64_t first = partition_part(n_rows, picks.first, n).first;
        uint64_t end = partition_part(n_rows, picks.end - 1, n).end;
        m->wanted = picks.end - picks.first;
        m->span = end - first < PLACE_ROWS ? end - first : PLACE_ROWS;
        m->seen = m->taken = 0;
        st = cursor_walk(cursor, NULL, first, first + m->span, take_rows, m, err);
    }
    cursor_close(cursor);
    return st == ST_OK ? sample_end(m->sample, err) : st;
}

/* ---- scores and unknown ids ---- */

static void count_scores(struct meter *m, const struct batch *b, size_t first)
{
    for (size_t row = 0; row < b->n_rows; row++)
        for (size_t k = 0; k < b->n_tasks; k++) {
            float z = m->logits[(first + row) * b->n_tasks + k];
            float score = scorer_value(m->scorer.session, b, row, k, z);
            if (!isfinite(score)) continue;
            skew_sums_add(&m->profile.sums[skew_task(&m->profile, k)][SKEW_SCORE], (double)score,
                          m->weights[first + row]);
        }
}

/* The ids that occur only once in a batch. Their share estimates how many ids of further rows
 * would be new to a model that has learnt that batch (Good and Turing). */
static uint64_t count_singles(const struct meter *m, size_t feature)
{
    size_t n_batches;
    const struct batch *const *batches = sample_batches(m->sample, &n_batches);
    uint64_t n = 0;
    for (size_t j = 0; j < n_batches; j++) {
        const struct batch_id *ids = &batches[j]->ids[m->profile.schema->features[feature].place];
        for (size_t i = 0; i < ids->n_distinct; i++) n += ids->t_off[i + 1] - ids->t_off[i] == 1;
    }
    return n;
}

static void count_unknown(struct meter *m, size_t feature, bool is_learnt)
{
    struct unseen_count ids = unseen_of(m->scorer.unseen, feature);
    if (m->profile.schema->plan->features[feature].store == STORE_NUMBER || !ids.total) return;
    double total = (double)ids.total, unknown = (double)(ids.total - ids.known);
    if (is_learnt) unknown = fmax(unknown, (double)count_singles(m, feature));
    if (is_learnt && unknown > MOST_ESTIMATED_SHARE * total) return;
    m->profile.sums[feature][SKEW_UNKNOWN] = (struct skew_sums){total, unknown, unknown};
}

static enum status score_sample(struct meter *m, bool is_learnt, struct error *err)
{
    size_t n_batches;
    const struct batch *const *batches = sample_batches(m->sample, &n_batches);
    TRY(unseen_create(m->scorer.session, &m->scorer.unseen, err));
    TRY(scorer_batches(&m->scorer, batches, n_batches, m->logits, err));
    for (size_t j = 0; j < n_batches; j++) count_scores(m, batches[j], j * SAMPLE_BATCH);
    for (size_t f = 0; f < m->profile.schema->n_features; f++) count_unknown(m, f, is_learnt);
    return ST_OK;
}

/* ---- a meter ---- */

/* Counts the values of up to `most` rows of the data, which is not empty. Destroy *out also after
 * a failure. */
static enum status meter_create(const struct scorer_spec *scorer, struct dataset *data, size_t most, struct meter **out,
                                struct error *err)
{
    const struct schema *schema = dataset_schema(data);
    const struct settings *s = schema->settings;
    struct meter *m = *out = mem_zeroed(1, sizeof *m);
    if (!m) return mem_error(err, WHAT, sizeof *m);
    m->scorer = *scorer;
    m->scorer.data = data;
    ARENA_ARRAY(&m->arena, m->logits, most * s->n_tasks);
    ARENA_ARRAY(&m->arena, m->labels, s->n_tasks);
    TRY(arena_status(&m->arena, WHAT, err));
    TRY(skew_open(schema, &m->profile, err));
    TRY(sample_create(schema, scorer->session->fit, &m->sample, err));
    return read_sample(m, dataset_rows(data) < most ? dataset_rows(data) : most, err);
}

static void meter_destroy(struct meter *m)
{
    if (!m) return;
    unseen_destroy(m->scorer.unseen);
    sample_destroy(m->sample);
    skew_close(&m->profile);
    arena_close(&m->arena);
    mem_free(m);
}

/* ---- runs and passes ---- */

/* Returns the held-out rows on which to measure unknown ids and scores, or NULL. data.eval is preferred to
 * data.valid, since its rows usually come later in time, as requests do. It cannot be used with data.one_pass, where
 * it is opened only after the last checkpoint. */
static struct dataset *held_out_rows(const struct session *s)
{
    if (s->eval && dataset_rows(s->eval) && !s->spec.settings->data.one_pass) return s->eval;
    return s->valid && dataset_rows(s->valid) ? s->valid : NULL;
}

enum status skew_measure_run(struct skew_profile *p, const struct scorer_spec *scorer, struct error *err)
{
    struct dataset *held_out = held_out_rows(scorer->session);
    struct meter *learnt = NULL, *held = NULL;
    const enum cpu_growth before = cpu_account_mark(CPU_CAPPED);
    enum status st = meter_create(scorer, scorer->session->train, RUN_ROWS, &learnt, err);
    if (st == ST_OK && held_out) st = meter_create(scorer, held_out, RUN_ROWS, &held, err);
    struct meter *scored = held ? held : learnt;
    if (st == ST_OK) st = score_sample(scored, scored == learnt, err);
    for (size_t i = 0; st == ST_OK && i < p->n; i++)
        for (size_t k = 0; k < SKEW_MEASURES; k++) {
            bool needs_model = k == SKEW_UNKNOWN || k == SKEW_SCORE;
            p->sums[i][k] = (needs_model ? scored : learnt)->profile.sums[i][k];
        }
    meter_destroy(learnt);
    meter_destroy(held);
    cpu_account_mark(before);
    return st;
}

enum status skew_measure_pass(struct skew_profile *p, const struct scorer_spec *scorer, bool is_learnt,
                              struct error *err)
{
    struct meter *m = NULL;
    enum status st = meter_create(scorer, scorer->data, PASS_ROWS, &m, err);
    if (st == ST_OK) st = score_sample(m, is_learnt, err);
    double keep = st == ST_OK ? fmath_exp(-M_LN2 * (double)m->n / HALF_LIFE_ROWS) : 1;
    for (size_t i = 0; st == ST_OK && i < p->n; i++)
        for (size_t k = 0; k < SKEW_MEASURES; k++) skew_sums_merge(&p->sums[i][k], keep, m->profile.sums[i][k]);
    meter_destroy(m);
    return st;
}

static const struct named_array *find_state(void *ckpt, const char *name)
{
    return ckpt_find_state(ckpt, name);
}

enum status load_skew(struct run_parts *state, struct ckpt *from, struct error *err)
{
    bool found;
    return skew_read(state->skew, &(struct fit_source){find_state, from}, &found, err);
}

enum status store_skew(const struct run_parts *state, struct state_arrays *out, UNUSED struct error *err)
{
    state_arrays_copy(out, state->skew->arrays, SKEW_ARRAYS);
    return ST_OK;
}
