#include "data/prepared/learnt/min_hashes.h"

#include <math.h>
#include <string.h>

#include "common/base/smaller.h"
#include "data/prepared/learnt/census.h"
#include "data/prepared/learnt/sample.h"
#include "data/prepared/read/survey.h"

/* A hash has few bits, so that it proves nothing about a guessed row of an erased user. */
enum { HASH_BITS = 36 };

static void add(struct min_hashes *m, struct min_hash x)
{
    if (m->n == MIN_HASHES && x.hash > m->v[MIN_HASHES - 1].hash) return;
    size_t at = 0;
    for (size_t end = m->n; at < end;) {
        const size_t middle = at + (end - at) / 2;
        if (m->v[middle].hash < x.hash)
            at = middle + 1;
        else
            end = middle;
    }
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
    bool only_positives;
    struct min_hashes *out;
};

static enum status add_slice(void *hashing, const struct page_slice *all, UNUSED struct error *err)
{
    const struct hashing *h = hashing;
    const struct column *labels = &all->page->columns[all->page->layout->labels];
    uint32_t rows[PAGE_ROWS];
    uint64_t hashes[PAGE_ROWS] = {0};
    struct page_slice chosen = {.page = all->page, .rows = rows};
    for (size_t i = 0; i < all->n; i++)
        if (!h->only_positives || column_number(labels, all->rows[i]) > 0) rows[chosen.n++] = all->rows[i];
    fingerprint_add_features(&chosen, h->features, h->n_features, hashes);
    for (size_t i = 0; i < chosen.n; i++)
        add(h->out, (struct min_hash){fingerprint_finish(hashes[i], NAN) >> (64 - HASH_BITS), 1});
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
    TRY(survey_run(d, &(struct survey){NULL, read_segment, take_segment, &h}, err));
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
    return take(d, (struct hashing){&feature, 1, false, out}, err);
}

enum status min_hashes_of_positives(const struct dataset *d, struct min_hashes *out, struct error *err)
{
    struct census_taker chosen = {0};
    census_choose_features(&chosen, d->spec.schema);
    return take(d, (struct hashing){chosen.features, chosen.n_features, true, out}, err);
}

/* ---- estimates ---- */

/* The set has no other hashes up to this one. */
static uint64_t limit_of(const struct min_hashes *m)
{
    return m->n == MIN_HASHES ? m->v[MIN_HASHES - 1].hash : UINT64_C(1) << HASH_BITS;
}

double min_hashes_distinct(const struct min_hashes *m)
{
    return (double)m->n * (double)(UINT64_C(1) << HASH_BITS) / (double)limit_of(m);
}

bool min_hashes_repeat(const struct min_hashes *now, const struct min_hashes *then)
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
