/* Counts the rows of a pass, and packs a sample of their fingerprints. Checkpoints hold the passes' checksums, so
 * the way in which these are computed must not change. */
#include "data/prepared/learnt/census.h"

#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"

struct row_hashes {
    uint64_t by[N_IDENTITIES];
    uint64_t labelled; /* the row's hash with its labels, for the pass's checksum */
};

unsigned census_column_origin(const struct data_cfg *data, const struct raw_columns *all, const char *name)
{
    unsigned found = 0;
    for (size_t k = 0; k < all->n; k++) {
        const int owner = all->owner[k];
        if (strcmp(all->names[k], name) != 0) continue;
        if (owner == COLUMN_OF_PATH) found |= OF_PATH;
        if (owner == COLUMN_OF_COUNTER) found |= OF_COUNTER;
        if (owner >= 0) found |= data->joins[owner].events.given ? OF_EVENTS : OF_SIDE_TABLE;
    }
    return found;
}

unsigned census_origins(const struct schema *s, const size_t *columns, size_t n)
{
    const struct raw_columns all = schema_columns(s);
    unsigned found = 0;
    for (size_t i = 0; i < n; i++)
        found |= census_column_origin(&s->settings->data, &all, s->plan->columns[columns[i]].name);
    return found;
}

unsigned census_feature_origins(const struct schema *s, size_t feature)
{
    const struct feature_plan *f = &s->plan->features[feature];
    return f->from == FROM_COLUMN ? census_origins(s, &f->column, 1) : census_origins(s, f->expr.inputs, f->expr.n);
}

/* ---- hashing rows ---- */

/* Reads a row's data.time. A time that cannot be read leaves *out as it is; the joins report that. */
static enum status read_time(struct census_taker *t, const struct page *page, size_t row, double *out,
                             struct error *err)
{
    const struct layout *l = page->layout;
    struct moment moment;
    for (size_t i = 0; i < t->time.columns.n; i++) {
        const struct column *c = &page->columns[l->texts + layout_kept(l, t->time.columns.v[i])];
        t->texts[i] = column_text(c, column_code(c, row));
        t->fields[i] = (struct raw_field){.v = &t->texts[i], .n = t->texts[i].s != NULL};
    }
    enum status st = moments_read(&t->time, t->fields, &t->scratch, &moment, err);
    if (st == ST_OK) *out = moment.time;
    return st == ST_DATA ? ST_OK : st;
}

/* Chooses the features that identify a row: the first that come from the log itself, since joined ones may differ
 * when the row is delivered again. The first id columns among them identify it in a second way, which is left out if
 * it would equal the first. */
void census_choose_features(struct census_taker *t, const struct schema *s)
{
    for (size_t f = 0; f < s->n_features && t->n_features < FINGERPRINT_FEATURES; f++) {
        const struct feature_plan *plan = &s->plan->features[f];
        if (plan->from == FROM_CROSS || census_feature_origins(s, f)) continue;
        t->features[t->n_features++] = f;
        bool is_id_column = plan->from == FROM_COLUMN && plan->store == STORE_SINGLE;
        if (is_id_column && t->n_ids < MAIN_IDS) t->ids[t->n_ids++] = f;
    }
    if (t->n_ids == t->n_features) t->n_ids = 0;
}

void census_kinds(const struct schema *s, struct fingerprint_kind out[N_IDENTITIES])
{
    struct census_taker t = {0};
    census_choose_features(&t, s);
    out[BY_FEATURES] = out[BY_MAIN_IDS] =
        (struct fingerprint_kind){.way = s->settings->data.time.text ? FINGERPRINT_TIMED : FINGERPRINT_ALONE};
    for (size_t i = 0; i < t.n_features; i++) out[BY_FEATURES].features[i] = fingerprint_feature_name(s, t.features[i]);
    for (size_t i = 0; i < t.n_ids; i++) out[BY_MAIN_IDS].features[i] = fingerprint_feature_name(s, t.ids[i]);
}

enum status census_open(const struct schema *s, bool with_time, struct census_taker *t, struct error *err)
{
    const struct raw_columns columns = schema_columns(s);
    *t = (struct census_taker){0};
    census_choose_features(t, s);
    if (!with_time || !s->settings->data.time.text) return ST_OK;
    TRY(moments_add_time(&t->time, &s->settings->data, &columns, err));
    ARENA_ARRAY(&t->time.arena, t->fields, t->time.columns.n);
    ARENA_ARRAY(&t->time.arena, t->texts, t->time.columns.n);
    return arena_status(&t->time.arena, "times of rows", err);
}

enum status census_add(void *taker, const struct page_slice *s, struct error *err)
{
    struct census_taker *t = taker;
    const struct layout *l = s->page->layout;
    uint64_t features[PAGE_ROWS] = {0}, ids[PAGE_ROWS] = {0}, labelled[PAGE_ROWS];
    TRY(ARRAY_NEED(t->rows, t->capacity, t->n + s->n, "hashes of rows", err));
    fingerprint_add_features(s, t->features, t->n_features, features);
    fingerprint_add_features(s, t->ids, t->n_ids, ids);
    memcpy(labelled, features, s->n * sizeof *labelled);
    for (size_t k = 0; k < l->weights - l->labels; k++) fingerprint_add_label(s, k, labelled);
    for (size_t i = 0; i < s->n; i++) {
        double time = NAN;
        if (t->time.n) TRY(read_time(t, s->page, s->rows[i], &time, err));
        t->rows[t->n++] = (struct row_hashes){{fingerprint_finish(features[i], time), fingerprint_finish(ids[i], time)},
                                              hash_mix(labelled[i])};
    }
    return ST_OK;
}

void census_close(struct census_taker *t)
{
    moments_close(&t->time);
    moment_scratch_close(&t->scratch);
    mem_free(t->rows);
    *t = (struct census_taker){0};
}

/* ---- storing ---- */

/* The share of a pass's rows whose fingerprints are stored, so that there are about CENSUS_HASHES at most. */
static float rate_of(uint64_t rows)
{
    return rows > CENSUS_HASHES ? (float)(CENSUS_HASHES / (double)rows) : 1;
}

/* Packs the number of sampled row fingerprints, followed by the fingerprints. The inner loop stores every row's
 * fingerprint, but advances only past a sampled one. That avoids a branch, which the processor could not predict. */
static void pack_sample(const struct census_taker *t, size_t n_rows, enum identity by, struct buffer *out)
{
    const float rate = rate_of(t->n);
    const size_t start = out->n;
    pack_u64(out, 0);
    for (size_t first = 0; first < n_rows; first += PAGE_ROWS) {
        uint64_t hashes[PAGE_ROWS];
        size_t n = 0;
        for (size_t i = first; i < n_rows && i < first + PAGE_ROWS; i++) {
            hashes[n] = t->rows[i].by[by];
            n += fingerprint_is_sampled(hashes[n], rate);
        }
        pack(out, hashes, n * sizeof *hashes);
    }
    uint64_t n_sampled = (out->n - start) / sizeof(uint64_t) - 1;
    if (!out->failed) memcpy(out->text + start, &n_sampled, sizeof n_sampled);
}

void census_pack(const struct census_taker *t, struct buffer *out)
{
    uint64_t checksum = 0;
    for (size_t i = 0; i < t->n; i++) checksum += t->rows[i].labelled;
    pack_u64(out, t->n);
    pack_u64(out, checksum);
    pack_sample(t, t->n, BY_FEATURES, out);
    pack_sample(t, t->n_ids ? t->n : 0, BY_MAIN_IDS, out);
}

struct census census_unpack(struct unpacker *u)
{
    struct census c = {.rows = unpack_u64(u)};
    c.checksum = unpack_u64(u);
    c.rate = rate_of(c.rows);
    for (enum identity by = 0; by < N_IDENTITIES; by++) {
        c.n[by] = unpack_u64(u);
        c.hashes[by] = unpack(u, c.n[by], sizeof(uint64_t));
    }
    return c;
}
