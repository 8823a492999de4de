/* Hashes the rows of a pass, so that the guard can tell rows that come again. Checkpoints hold
 * hashes and checksums, so the way in which they are computed must not change. */
#include "data/prepared/follow/census.h"

#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"

struct row_hashes {
    uint64_t by[N_IDENTITIES];
    uint64_t labelled; /* its part of the checksum */
};

unsigned census_origins(const struct schema *s, const size_t *columns, size_t n)
{
    unsigned found = 0;
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < s->plan->n_known; k++) {
            int owner = s->plan->known_owner[k];
            if (strcmp(s->plan->known[k], s->plan->columns[columns[i]].name) != 0)
                continue;
            if (owner == COLUMN_OF_PATH) found |= OF_PATH;
            if (owner == COLUMN_OF_COUNTER) found |= OF_COUNTER;
            if (owner >= 0)
                found |= s->settings->data.joins[owner].events.given ? OF_EVENTS
                                                                     : OF_SIDE_TABLE;
        }
    return found;
}

unsigned census_feature_origins(const struct schema *s, size_t feature)
{
    const struct feature_plan *f = &s->plan->features[feature];
    return f->from == FROM_COLUMN ? census_origins(s, &f->column, 1)
                                  : census_origins(s, f->expr.inputs, f->expr.n);
}

/* ---- hashing rows ---- */

static uint64_t fold(uint64_t hash, uint64_t value)
{
    return (hash ^ hash >> 29 ^ value) * UINT64_C(0x9e3779b97f4a7c15);
}

ALWAYS_INLINE void hash_cells(const struct page_slice *s, struct column c, bool has_keys,
                              size_t code_bytes, uint64_t *restrict hashes)
{
    c.code_bytes = code_bytes;
    for (size_t i = 0; i < s->n; i++) {
        uint32_t code = column_code(&c, s->rows[i]);
        hashes[i] = fold(hashes[i], has_keys ? c.keys[code] : c.words[code]);
    }
}

/* The usual widths of codes get loops of their own. */
ALWAYS_INLINE void hash_column(const struct page_slice *s, const struct column *c,
                               bool has_keys, uint64_t *hashes)
{
    if (c->code_bytes == 1)
        hash_cells(s, *c, has_keys, 1, hashes);
    else if (c->code_bytes == 2)
        hash_cells(s, *c, has_keys, 2, hashes);
    else
        hash_cells(s, *c, has_keys, c->code_bytes, hashes);
}

/* A list is represented by its length and its first and last items. */
static void hash_feature(const struct page_slice *s, size_t feature, uint64_t *hashes)
{
    const struct layout *layout = s->page->layout;
    const struct feature_plan *plan = &layout->schema->plan->features[feature];
    const struct column *c = &s->page->columns[layout_column(layout, feature)];
    if (plan->store == STORE_NUMBER) {
        hash_column(s, c, false, hashes);
    } else if (plan->store != STORE_MULTI) {
        hash_column(s, c, true, hashes);
    } else {
        const uint32_t *starts = page_starts(s->page, plan->at);
        for (size_t i = 0; i < s->n; i++) {
            uint32_t first = starts[s->rows[i]], n = starts[s->rows[i] + 1] - first;
            hashes[i] = fold(hashes[i], n ? column_key(c, first) + n : 0);
            hashes[i] = fold(hashes[i], n ? column_key(c, first + n - 1) : 0);
        }
    }
}

/* Times count in milliseconds, since formats round finer ones differently. A time that cannot
 * be read is missing; the joins report that. */
static enum status hash_time(struct census_taker *t, const struct page *page, size_t row,
                             uint64_t *out, struct error *err)
{
    const struct layout *l = page->layout;
    struct moment moment;
    for (size_t i = 0; i < t->time.columns.n; i++) {
        const struct column *c =
            &page->columns[l->texts + layout_kept(l, t->time.columns.v[i])];
        t->texts[i] = column_text(c, column_code(c, row));
        t->fields[i] = (struct raw_field){.v = &t->texts[i], .n = t->texts[i].s != NULL};
    }
    enum status st = moments_read(&t->time, t->fields, &t->scratch, &moment, err);
    if (st != ST_OK || isnan(moment.time)) return st == ST_DATA ? ST_OK : st;
    double milliseconds = round(1e3 * moment.time);
    *out = hash_bytes(&milliseconds, sizeof milliseconds, 0);
    return ST_OK;
}

/* Chooses the features that identify a row: the first that come from the row itself, since joined
 * ones may differ when it comes again. The first id columns among them are a second identity,
 * which is left out if it would equal the first. */
static void choose_features(struct census_taker *t, const struct schema *s)
{
    for (size_t f = 0; f < s->n_features && t->n_features < HASHED_FEATURES; f++) {
        const struct feature_plan *plan = &s->plan->features[f];
        if (plan->from == FROM_CROSS || census_feature_origins(s, f)) continue;
        t->features[t->n_features++] = f;
        bool is_id_column = plan->from == FROM_COLUMN && plan->store == STORE_SINGLE;
        if (is_id_column && t->n_ids < MAIN_IDS) t->ids[t->n_ids++] = f;
    }
    if (t->n_ids == t->n_features) t->n_ids = 0;
}

enum status census_open(const struct schema *s, bool with_time, struct census_taker *t,
                        struct error *err)
{
    const struct raw_columns columns = schema_columns(s);
    *t = (struct census_taker){0};
    choose_features(t, s);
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
    for (size_t i = 0; i < t->n_features; i++) hash_feature(s, t->features[i], features);
    for (size_t i = 0; i < t->n_ids; i++) hash_feature(s, t->ids[i], ids);
    memcpy(labelled, features, s->n * sizeof *labelled);
    for (size_t k = l->labels; k < l->weights; k++)
        hash_column(s, &s->page->columns[k], false, labelled);
    for (size_t i = 0; i < s->n; i++) {
        uint64_t time = 0;
        if (t->time.n) TRY(hash_time(t, s->page, s->rows[i], &time, err));
        t->rows[t->n++] =
            (struct row_hashes){{hash_mix(features[i] + time), hash_mix(ids[i] + time)},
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

/* The share of the hashes that is stored, so that a pass has about CENSUS_HASHES at most. */
static float rate_of(uint64_t rows)
{
    return rows > CENSUS_HASHES ? (float)(CENSUS_HASHES / (double)rows) : 1;
}

/* Packs the number of sampled hashes, and then those. A row's hash is always stored, and stays if
 * it is sampled: a branch on that could not be predicted. */
static void pack_sample(const struct census_taker *t, size_t n_rows, enum identity by,
                        struct buffer *out)
{
    const float rate = rate_of(t->n);
    const size_t start = out->n;
    pack_u64(out, 0);
    for (size_t first = 0; first < n_rows; first += PAGE_ROWS) {
        uint64_t hashes[PAGE_ROWS];
        size_t n = 0;
        for (size_t i = first; i < n_rows && i < first + PAGE_ROWS; i++) {
            hashes[n] = t->rows[i].by[by];
            n += census_samples(rate, hashes[n]);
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
