/* Finds out how much of a pass has been learnt before, from sampled hashes of rows and from
 * checksums of whole passes. A row's rate of sampling only ever falls, so a dropped hash is never
 * needed again. */
#include "worker/guard/seen.h"

#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "worker/guard/series.h"

#define WHAT "the guard's memory of rows"

/* A row is sampled at the larger of two rates: LASTING_HASHES over all learnt rows, and
 * RECENT_HASHES over those learnt since. The second adds 0.7 * RECENT_HASHES whenever the learnt
 * rows double, so a trillion rows need fewer than 400,000 hashes. */
static const double LASTING_HASHES = 1 << 18, RECENT_HASHES = 1 << 13;
/* A repeat counts from this share on, and if chance gives it less often than e^-14. */
static const double LEAST_SHARE = 0.25, LEAST_EVIDENCE = 14;
enum { LEAST_MATCHES = 20 }; /* for reporting a smaller share */

struct seen_row {
    uint64_t hash;
    float rate; /* at which the rows of its pass are sampled by now */
    uint32_t pass;
};

struct own_row {
    uint32_t copies;
    struct seen_row known; /* the match with the highest rate, or zeros */
};

void seen_close(struct seen *m)
{
    for (struct seen_rows *s = m->rows; s < m->rows + N_IDENTITIES; s++) {
        mem_free(s->v);
        mem_free(s->own_rows);
        key_set_close(&s->own);
    }
}

/* ---- comparing ---- */

/* Lists the distinct hashes of the pass, and measures the share of them that it has more than
 * once. */
static enum status list_own_rows(struct seen_rows *s, const uint64_t *hashes, size_t n,
                                 struct error *err)
{
    size_t copied = 0;
    TRY(ARRAY_NEED(s->own_rows, s->own_capacity, n + 1, WHAT, err));
    memset(s->own_rows, 0, n * sizeof *s->own_rows);
    key_set_clear(&s->own);
    for (size_t i = 0; i < n; i++) {
        uint32_t code = key_set_add(&s->own, hashes[i]);
        if (code == SET_NONE) return mem_error(err, WHAT, n * sizeof *hashes);
        copied += ++s->own_rows[code].copies == 2;
    }
    s->copied = n ? (double)copied / (double)s->own.n : 0;
    return ST_OK;
}

/* Gives each distinct row of the pass its match among the remembered ones. */
static void find_own_rows(struct seen_rows *s, float rate)
{
    for (const struct seen_row *r = s->v; r < s->v + s->n; r++) {
        if (!census_samples(rate, r->hash)) continue;
        uint32_t code = key_set_find(&s->own, r->hash);
        if (code != SET_NONE && r->rate > s->own_rows[code].known.rate)
            s->own_rows[code].known = *r;
    }
}

/* Raises the chance that a row is also in another pass. If the share `copied` repeats within one pass
 * by chance, about twice that share is in another pass of the same size. */
static double add_chance(double chance, double copied)
{
    return 1 - (1 - chance) * (1 - copied) * (1 - copied);
}

/* Whether this share of known rows, among so many that were compared, is a repeat. A change in
 * the mix of traffic may triple the chance. The higher that is, the more nearly complete a repeat
 * must be. */
static bool exceeds_chance(const struct seen_rows *s, double share, double compared)
{
    double fresh = 1 - fmax(s->chance, add_chance(0, s->copied));
    fresh = fresh * fresh * fresh - 0.02 - 2 / (double)s->own.n;
    if (!(fresh > 0)) return false;
    bool is_nearly_complete = 1 - share <= (1 - LEAST_SHARE) * fresh * fresh;
    return is_nearly_complete &&
           compared * share_divergence(share, 1 - fresh) >= LEAST_EVIDENCE;
}

/* With times, rows look alike only while the time stays the same, as within a date. Their share
 * then grows gradually, and what exceeds this has been delivered again. */
static double most_by_chance(const struct seen_rows *s)
{
    return 2 * add_chance(s->chance, s->copied) + 0.02;
}

/* Estimates the share of the pass that is known. A match whose pass is sampled more thinly than
 * this one stands for several. With `is_unlikely`, chance is ruled out otherwise, so a pass of a
 * few rows counts if all are known. */
static struct pass_overlap weigh_matches(struct seen_rows *s, float rate,
                                         bool is_unlikely)
{
    struct pass_overlap o = {.first = UINT64_MAX};
    double sum = 0, squares = 0;
    for (size_t i = 0; i < s->own.n; i++) {
        const struct seen_row *r = &s->own_rows[i].known;
        if (r->rate == 0) continue;
        double weight = fmax((double)(rate / r->rate), 1);
        sum += weight;
        squares += weight * weight;
        if (r->pass < o.first) o.first = r->pass;
        if (r->pass > o.last) o.last = r->pass;
    }
    s->found = 0;
    if (sum == 0) return o;
    double share = fmin(sum / (double)s->own.n, 1), matches = sum * sum / squares;
    bool are_all_known = matches >= (double)s->own.n;
    if ((is_unlikely && are_all_known) || exceeds_chance(s, share, matches / share))
        o.share = share;
    o.is_certain = o.share > 0 && share >= 0.9 - 2 / sqrt(matches);
    s->found = share * matches / (matches + 2);
    if (matches >= LEAST_MATCHES && share > 2 * most_by_chance(s)) o.minor = share;
    return o;
}

/* With a handful of possible rows, two passes may be equal by chance. */
static bool is_distinctive(const struct seen *m, const struct census *c)
{
    size_t n = m->rows[BY_FEATURES].own.n;
    return n >= 32 || (n >= 4 && 2 * n > c->rows);
}

/* A minor overlap counts only while there is no large one. */
static bool is_larger(struct pass_overlap o, struct pass_overlap best)
{
    return o.share > best.share || (best.share == 0 && o.minor > best.minor);
}

/* Rows are looked up under each identity, and the largest overlap counts. An earlier pass with
 * the same checksum overrides that, because all of it has come again. */
enum status seen_compare(struct seen *m, const struct census *c, struct error *err)
{
    struct pass_overlap *out = &m->overlap;
    *out = (struct pass_overlap){0};
    for (enum identity by = 0; by < N_IDENTITIES; by++) {
        TRY(list_own_rows(&m->rows[by], c->hashes[by], c->n[by], err));
        find_own_rows(&m->rows[by], c->rate);
        bool continues_repeat = m->continues && m->tables.was_repeat;
        bool is_rarely_chance = m->has_times && m->rows[by].chance < 0.01;
        bool is_unlikely = continues_repeat || is_rarely_chance;
        struct pass_overlap o = weigh_matches(&m->rows[by], c->rate, is_unlikely);
        /* Rows that match in their times, too, are the same examples. Without times, a few
         * matches mean nothing. */
        o.is_certain |= o.share > 0 && m->has_times;
        if (!m->has_times) o.minor = 0;
        if (is_larger(o, *out)) *out = o;
    }
    for (size_t i = 0; i < m->tables.n_passes && i < SEEN_PASSES; i++) {
        const struct seen_pass *p = &m->tables.passes[i];
        if (p->checksum == c->checksum && is_distinctive(m, c))
            *out = (struct pass_overlap){.same = true,
                                         .share = 1,
                                         .is_certain = true,
                                         .first = p->pass,
                                         .last = p->pass};
    }
    m->tables.was_repeat = out->is_certain;
    return ST_OK;
}

/* ---- remembering ---- */

/* Lowers the rates for so many more rows, and drops the hashes that are no longer sampled. */
static void thin_hashes(struct seen_rows *s, double more)
{
    size_t kept = 0;
    double lasting = LASTING_HASHES / s->learnt;
    for (size_t i = 0; i < s->n; i++) {
        struct seen_row r = s->v[i];
        double recent = 1 / (1 / (double)r.rate + more / RECENT_HASHES);
        r.rate = fminf(r.rate, (float)fmax(lasting, recent));
        if (census_samples(r.rate, r.hash)) s->v[kept++] = r;
    }
    s->n = kept;
}

static enum status add_hashes(struct seen_rows *s, uint64_t pass, const uint64_t *hashes,
                              size_t n, float rate, struct error *err)
{
    if (!n) return ST_OK;
    double rows = (double)n / (double)rate;
    s->learnt += rows;
    thin_hashes(s, rows);
    TRY(ARRAY_NEED(s->v, s->capacity, s->n + n, WHAT, err));
    for (size_t i = 0; i < n; i++)
        s->v[s->n++] = (struct seen_row){hashes[i], rate, (uint32_t)pass};
    return ST_OK;
}

static void add_checksum(struct seen *m, uint64_t pass, uint64_t checksum)
{
    m->tables.passes[m->tables.n_passes++ % SEEN_PASSES] =
        (struct seen_pass){pass, checksum};
}

enum status seen_add_pass(struct seen *m, uint64_t pass, const struct census *c,
                          struct error *err)
{
    add_checksum(m, pass, c->checksum);
    /* A repeat that the user accepts shows what is usual, unless it is a proven copy. */
    bool is_copy = m->overlap.same || (m->overlap.is_certain && m->has_times);
    for (struct seen_rows *s = m->rows; s < m->rows + N_IDENTITIES; s++) {
        double found = m->has_times ? fmin(s->found, most_by_chance(s)) : s->found;
        /* The chance fades slowly, since the partitions of a log may differ in it. */
        s->chance = fmax(0.99 * s->chance, add_chance(is_copy ? 0 : found, s->copied));
        TRY(add_hashes(s, pass, s->own.keys, s->own.n, c->rate, err));
    }
    return ST_OK;
}

/* ---- ids ---- */

static uint16_t fingerprint(uint64_t hash)
{
    return (uint16_t)(hash >> 48 | 1);
}

void seen_add_id(struct seen *m, uint64_t subject, uint64_t id)
{
    uint64_t hash = hash_mix(id + subject);
    m->tables.ids[hash % SEEN_IDS] = fingerprint(hash);
}

bool seen_has_id(const struct seen *m, uint64_t subject, uint64_t id)
{
    uint64_t hash = hash_mix(id + subject);
    return m->tables.ids[hash % SEEN_IDS] == fingerprint(hash);
}

/* ---- storing ---- */

void seen_pack(const struct seen *m, struct buffer *out)
{
    pack(out, &m->tables, sizeof m->tables);
    for (const struct seen_rows *s = m->rows; s < m->rows + N_IDENTITIES; s++) {
        pack(out, (double[]){s->learnt, s->chance}, 2 * sizeof(double));
        pack_u64(out, s->n);
        pack(out, s->v, s->n * sizeof *s->v);
    }
}

/* Version 1 has the 64 smallest hashes BY_FEATURES of each of 2,048 passes. */
static enum status unpack_version_1(struct seen *m, struct unpacker *u, struct error *err)
{
    enum { PASSES = 2048, HASHES = 64 };
    struct seen_rows *s = &m->rows[BY_FEATURES];
    uint64_t n = unpack_u64(u);
    const struct {
        uint64_t pass, checksum;
        float copied;
        uint32_t n;
        uint64_t hashes[HASHES];
    } *passes = unpack(u, PASSES, sizeof *passes), *p;
    const uint16_t *ids = unpack(u, SEEN_IDS, sizeof *ids);
    if (ids) memcpy(m->tables.ids, ids, sizeof m->tables.ids);
    for (uint64_t i = n > PASSES ? n - PASSES : 0; i < n && !u->bad; i++) {
        p = &passes[i % PASSES];
        bool whole = p->n < HASHES;
        float rate = whole ? 1 : (float)((double)p->hashes[HASHES - 1] * 0x1p-64);
        add_checksum(m, p->pass, p->checksum);
        s->chance = add_chance(s->chance, (double)p->copied);
        TRY(add_hashes(s, p->pass, p->hashes, whole ? p->n : HASHES - 1, rate, err));
    }
    return ST_OK;
}

enum status seen_unpack(struct seen *m, uint64_t version, struct unpacker *u,
                        struct error *err)
{
    if (version == 1) return unpack_version_1(m, u, err);
    const struct seen_tables *tables = unpack(u, 1, sizeof *tables);
    if (tables) memcpy(&m->tables, tables, sizeof *tables);
    for (struct seen_rows *s = m->rows; s < m->rows + N_IDENTITIES; s++) {
        const double *numbers = unpack(u, 2, sizeof *numbers);
        uint64_t n = unpack_u64(u);
        const struct seen_row *rows = unpack(u, n, sizeof *rows);
        if (u->bad) break;
        TRY(ARRAY_NEED(s->v, s->capacity, n + 1, WHAT, err));
        memcpy(s->v, rows, n * sizeof *rows);
        s->n = n;
        s->learnt = numbers[0];
        s->chance = numbers[1];
    }
    return ST_OK;
}
