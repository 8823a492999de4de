#include "worker/guard/seen.h"

#include <math.h>
#include <string.h>

#include "common/base/hash.h"
#include "common/math/fmath.h"

/* An overlap counts from this share on, and if chance gives it less often than e^-14. */
static const double LEAST_SHARE = 0.25, LEAST_EVIDENCE = 14;

/* ---- the rows of one pass ---- */

void row_sketch_add(struct row_sketch *s, uint64_t features, uint64_t whole)
{
    s->rows++;
    s->checksum += whole;
    if (s->n == SKETCH_ROWS && features > s->hashes[s->n - 1]) return;
    size_t at = 0;
    for (size_t end = s->n; at < end;) {
        size_t middle = (at + end) / 2;
        if (s->hashes[middle] < features)
            at = middle + 1;
        else
            end = middle;
    }
    if (at < s->n && s->hashes[at] == features) {
        s->repeated[at] = true;
        return;
    }
    s->n += s->n < SKETCH_ROWS;
    memmove(s->hashes + at + 1, s->hashes + at, (s->n - 1 - at) * sizeof *s->hashes);
    memmove(s->repeated + at + 1, s->repeated + at,
            (s->n - 1 - at) * sizeof *s->repeated);
    s->hashes[at] = features;
    s->repeated[at] = false;
}

double row_sketch_repeated(const struct row_sketch *s)
{
    size_t n = 0;
    for (size_t i = 0; i < s->n; i++) n += s->repeated[i];
    return s->n ? (double)n / (double)s->n : 0;
}

/* ---- earlier passes ---- */

static size_t passes_kept(const struct seen *m)
{
    return m->n_passes < SEEN_PASSES ? m->n_passes : SEEN_PASSES;
}

void seen_add_pass(struct seen *m, uint64_t pass, const struct row_sketch *s)
{
    struct seen_pass *p = &m->passes[m->n_passes++ % SEEN_PASSES];
    *p = (struct seen_pass){.pass = pass,
                            .checksum = s->checksum,
                            .repeated = (float)row_sketch_repeated(s),
                            .n = (uint32_t)(s->n < SEEN_ROWS ? s->n : SEEN_ROWS)};
    memcpy(p->hashes, s->hashes, p->n * sizeof *p->hashes);
}

/* With a handful of possible rows, two passes may be equal by chance. */
static bool is_distinctive(const struct row_sketch *s)
{
    return s->n >= 32 || (s->n >= 4 && 2 * s->n > s->rows);
}

/* Rows that repeat within a pass also repeat between passes, at a similar rate. */
static bool exceeds_chance(double share, size_t n, double chance)
{
    if (share < LEAST_SHARE || share <= chance) return false;
    double divergence = share * fmath_log(share / chance);
    if (share < 1) divergence += (1 - share) * fmath_log((1 - share) / (1 - chance));
    return (double)n * divergence >= LEAST_EVIDENCE;
}

/* Only the hashes up to the end of both sketches can be compared. */
static double share_in(const struct seen_pass *p, const struct row_sketch *s,
                       double repeated)
{
    size_t n = 0, common = 0;
    for (size_t j = 0; n < s->n && j < p->n;) {
        uint64_t own = s->hashes[n], other = p->hashes[j];
        common += own == other;
        n += own <= other;
        j += other <= own;
    }
    if (!common) return 0;
    if (p->n < SEEN_ROWS) n = s->n;
    double share = (double)common / (double)n;
    double chance = 3 * fmax(repeated, (double)p->repeated) + 0.02 + 2 / (double)s->n;
    return exceeds_chance(share, n, chance) ? share : 0;
}

struct overlap seen_overlap(const struct seen *m, const struct row_sketch *s)
{
    struct overlap most = {0};
    double repeated = row_sketch_repeated(s);
    for (const struct seen_pass *p = m->passes; p < m->passes + passes_kept(m); p++) {
        if (p->checksum == s->checksum && is_distinctive(s))
            return (struct overlap){p->pass, 1, true};
        double share = share_in(p, s, repeated);
        if (share > most.share) most = (struct overlap){p->pass, share, false};
    }
    return most;
}

/* ---- ids ---- */

static uint16_t fingerprint(uint64_t hash)
{
    return (uint16_t)(hash >> 48 | 1);
}

void seen_add_id(struct seen *m, uint64_t subject, uint64_t id)
{
    uint64_t hash = hash_mix(id + subject);
    m->ids[hash % SEEN_IDS] = fingerprint(hash);
}

bool seen_has_id(const struct seen *m, uint64_t subject, uint64_t id)
{
    uint64_t hash = hash_mix(id + subject);
    return m->ids[hash % SEEN_IDS] == fingerprint(hash);
}

/* ---- storing ---- */

void seen_pack(const struct seen *m, struct buffer *out)
{
    pack(out, m, sizeof *m);
}

void seen_unpack(struct seen *m, struct unpacker *u)
{
    const struct seen *stored = unpack(u, 1, sizeof *stored);
    for (size_t i = 0; stored && i < SEEN_PASSES; i++)
        u->bad = u->bad || stored->passes[i].n > SEEN_ROWS;
    if (stored && !u->bad) memcpy(m, stored, sizeof *m);
}
