#include "data/prepared/learnt/min_hashes.h"

#include <math.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/base/smaller.h"
#include "data/prepared/learnt/census.h"
#include "data/prepared/learnt/sample.h"
#include "data/prepared/read/survey.h"

/* The bits of a row's hash: the lowest LABEL_BITS come from the label, and the others from the features. The hash is
 * short for privacy, so that a stored one cannot confirm a guess about an erased user's row. */
enum { HASH_BITS = 40, LABEL_BITS = 4, LABEL_MASK = (1 << LABEL_BITS) - 1 };

/* The index of the first hash that is not below this one. */
static size_t place_of(const struct min_hashes *m, uint64_t hash)
{
    size_t at = 0;
    for (size_t end = m->n; at < end;) {
        const size_t middle = at + (end - at) / 2;
        if (m->v[middle].hash < hash)
            at = middle + 1;
        else
            end = middle;
    }
    return at;
}

/* Whether the set has this hash, but for the `ignored` lowest bits. */
static bool has(const struct min_hashes *m, uint64_t hash, uint64_t ignored)
{
    const size_t at = place_of(m, hash & ~ignored);
    return at < m->n && m->v[at].hash <= (hash | ignored);
}

static void add(struct min_hashes *m, struct min_hash x)
{
    if (m->n == MIN_HASHES && x.hash > m->v[MIN_HASHES - 1].hash) return;
    const size_t at = place_of(m, x.hash);
    if (at < m->n && m->v[at].hash == x.hash) {
        m->v[at].n_rows += x.n_rows;
        return;
    }
    m->n += m->n < MIN_HASHES;
    memmove(m->v + at + 1, m->v + at, (m->n - 1 - at) * sizeof *m->v);
    m->v[at] = x;
}

static void add_packed(struct min_hashes *m, struct unpacker *u)
{
    while (u->left && !u->bad) {
        const uint64_t hash = unpack_u64(u);
        add(m, (struct min_hash){hash, unpack_u64(u)});
    }
}

/* ---- reading the rows ---- */

struct hashing {
    const size_t *features;
    size_t n_features;
    enum { ALL_ROWS, POSITIVE_ROWS, LABELLED_ROWS } rows; /* the rows to sketch; ALL_ROWS ignores labels */
    const struct min_hashes *among; /* if set, only rows whose features occur in this sketch count */
    struct min_hashes *out;
};

/* Returns the lowest LABEL_BITS of a row's hash, which encode its label: 0 unless the label is positive, and
 * otherwise a hash of the label that is never 0. */
static uint64_t bits_of_label(float label)
{
    return label > 0 ? 1 + hash_bytes(&label, sizeof label, 0) % LABEL_MASK : 0;
}

static enum status add_slice(void *hashing, const struct page_slice *all, UNUSED struct error *err)
{
    const struct hashing *h = hashing;
    const struct column *labels = &all->page->columns[all->page->layout->labels];
    uint32_t rows[PAGE_ROWS];
    uint64_t hashes[PAGE_ROWS] = {0};
    struct page_slice chosen = {.page = all->page, .rows = rows};
    for (size_t i = 0; i < all->n; i++) {
        const float label = h->rows == ALL_ROWS ? 0 : column_number(labels, all->rows[i]);
        if (h->rows == POSITIVE_ROWS ? label > 0 : !isnan(label)) rows[chosen.n++] = all->rows[i];
    }
    fingerprint_add_features(&chosen, h->features, h->n_features, hashes);
    for (size_t i = 0; i < chosen.n; i++) {
        uint64_t hash = fingerprint_finish(hashes[i], NAN) >> (64 - HASH_BITS + LABEL_BITS) << LABEL_BITS;
        if (h->rows != ALL_ROWS) hash |= bits_of_label(column_number(labels, rows[i]));
        if (!h->among || has(h->among, hash, LABEL_MASK)) add(h->out, (struct min_hash){hash, 1});
    }
    return ST_OK;
}

static enum status read_segment(void *hashing, struct cursor *c, size_t segment, struct buffer *out, struct error *err)
{
    struct min_hashes own = {0};
    struct hashing h = *(struct hashing *)hashing;
    h.out = &own;
    TRY(cursor_walk_segment(c, segment, add_slice, &h, err));
    pack(out, own.v, own.n * sizeof *own.v);
    return ST_OK;
}

static enum status take_segment(void *hashing, UNUSED size_t segment, struct unpacker *u, UNUSED struct error *err)
{
    add_packed(((struct hashing *)hashing)->out, u);
    return ST_OK;
}

static enum status take(const struct dataset *d, struct hashing h, struct error *err)
{
    struct buffer message = {0};
    h.out->n = 0;
    struct source_hash key = {1, h.rows}; /* the key of cached results; 1 is their format's version */
    source_hash_add(&key, h.features, h.n_features * sizeof *h.features);
    TRY(survey_run_as(d, &(struct survey){h.among ? NULL : &key, read_segment, take_segment, &h}, "hashes", err));
    pack(&message, h.out->v, h.out->n * sizeof *h.out->v);
    const enum status st = team_concatenate(d->spec.team, &message, err);
    struct unpacker u = unpacker_of(&message);
    h.out->n = 0;
    if (st == ST_OK) add_packed(h.out, &u);
    buffer_close(&message);
    return st;
}

enum status min_hashes_of_feature(const struct dataset *d, size_t feature, struct min_hashes *out, struct error *err)
{
    return take(d, (struct hashing){&feature, 1, ALL_ROWS, NULL, out}, err);
}

/* Sketches the data set's rows by the features that come from the log itself. */
static enum status take_rows(const struct dataset *d, struct hashing h, struct error *err)
{
    struct census_taker chosen = {0};
    census_choose_features(&chosen, d->spec.schema);
    h.features = chosen.features;
    h.n_features = chosen.n_features;
    return take(d, h, err);
}

enum status min_hashes_of_positives(const struct dataset *d, struct min_hashes *out, struct error *err)
{
    return take_rows(d, (struct hashing){.rows = POSITIVE_ROWS, .out = out}, err);
}

/* ---- estimates ---- */

/* Returns the hash up to which the sketch is complete. It keeps only the smallest hashes, so it says nothing about
 * larger ones. */
static uint64_t limit_of(const struct min_hashes *m)
{
    return m->n == MIN_HASHES ? m->v[MIN_HASHES - 1].hash : UINT64_C(1) << HASH_BITS;
}

double min_hashes_distinct(const struct min_hashes *m)
{
    return (double)m->n * (double)(UINT64_C(1) << HASH_BITS) / (double)limit_of(m);
}

/* Whether at least two thirds of the rows in the sketch `then` also occur in the sketch `now`. It is false if the
 * matches may be chance: if there are few of them, or if many rows of `now` have equal hashes. */
static bool has_most_of(const struct min_hashes *now, const struct min_hashes *then)
{
    enum { LEAST_FOUND = 40 };
    const uint64_t limit = smaller(limit_of(now), limit_of(then));
    size_t n_then = 0, n_now = 0, n_found = 0, n_alike = 0;
    while (n_then < then->n && then->v[n_then].hash <= limit) n_then++;
    for (size_t old = 0; n_now < now->n && now->v[n_now].hash <= limit; n_now++) {
        while (old < n_then && then->v[old].hash < now->v[n_now].hash) old++;
        n_found += old < n_then && then->v[old].hash == now->v[n_now].hash;
        n_alike += now->v[n_now].n_rows > 1;
    }
    return n_found >= LEAST_FOUND && 3 * n_found >= 2 * n_then && (double)n_alike <= LEARNT_MOST_CHANCE * (double)n_now;
}

/* Whether many rows of an earlier log (sketch `then`) occur in the present one (`now`) with the same features but
 * another label. The two logs then have different examples of the same users and items. A later export of the same
 * log would look different: its dropped rows would be absent under any label. */
static bool has_other_labels(const struct min_hashes *now, const struct min_hashes *then)
{
    /* Changed labels in up to 1 of 50 rows may be mere corrections, and do not indicate a different log. */
    enum { CORRECTED_ONE_IN = 50 };
    size_t n_then = 0, n_gone = 0, n_changed = 0;
    for (; n_then < then->n && then->v[n_then].hash <= limit_of(now); n_then++) {
        if (has(now, then->v[n_then].hash, 0)) continue;
        n_gone++;
        n_changed += has(now, then->v[n_then].hash, LABEL_MASK);
    }
    return CORRECTED_ONE_IN * n_changed > n_then && 3 * n_changed > n_gone;
}

enum status min_hashes_repeat(const struct dataset *d, const struct min_hashes *now, const struct min_hashes *then,
                              bool *out, struct error *err)
{
    struct min_hashes recurring = {0};
    *out = false;
    if (!has_most_of(now, then)) return ST_OK;
    TRY(take_rows(d, (struct hashing){.rows = LABELLED_ROWS, .among = then, .out = &recurring}, err));
    *out = !has_other_labels(&recurring, then);
    return ST_OK;
}
