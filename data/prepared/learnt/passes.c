/* Finds out how much of a pass has been learnt before, from sampled hashes of rows and from checksums of whole
 * passes. The sample of an old pass's hashes is only ever thinned, so a hash that was dropped is never needed again. */
#include "data/prepared/learnt/passes.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/math/divergence.h"

#define WHAT "the rows of a pass"

/* These set the probability that a learnt row's fingerprint stays in the sample. It is the larger of LASTING_HASHES
 * / all learnt rows and RECENT_HASHES / the rows learnt after it. The second rule adds 0.7 * RECENT_HASHES
 * fingerprints whenever the learnt rows double, so a trillion rows need fewer than 400,000. */
static const double LASTING_HASHES = 1 << 18, RECENT_HASHES = 1 << 13;
/* A pass counts as a repeat only if at least LEAST_SHARE of its rows were learnt before, and the probability of so
 * many matches by chance is below exp(-LEAST_EVIDENCE). */
static const double LEAST_SHARE = 0.25, LEAST_EVIDENCE = 14;
enum { LEAST_MATCHES = 20 }; /* a repeated share below LEAST_SHARE is reported only given so many matching rows */

struct own_row {
    uint32_t copies;
    struct row_origin known; /* an earlier pass with this row, the one with the highest sampling rate; or zeros */
};

void pass_search_close(struct pass_search *p)
{
    for (struct pass_rows *s = p->rows; s < p->rows + N_IDENTITIES; s++) {
        mem_free(s->own_rows);
        key_set_close(&s->own);
    }
}

struct learnt_sample *learnt_passes_sample(struct learnt *l, enum identity by)
{
    assert(l->passes && l->n_samples == l->n_earlier_samples + N_IDENTITIES);
    return &l->samples[l->n_earlier_samples + by];
}

static bool has_times(struct learnt *l)
{
    return learnt_passes_sample(l, BY_FEATURES)->head.kind.way == FINGERPRINT_TIMED;
}

enum status learnt_begin_passes(struct learnt *l, const struct fingerprint_kind kinds[N_IDENTITIES], struct error *err)
{
    if (!l->passes) {
        TRY(learnt_hand_on_samples(l, err));
        l->passes = mem_zeroed(1, sizeof *l->passes);
        if (!l->passes) return mem_error(err, WHAT, sizeof *l->passes);
        for (enum identity by = 0; by < N_IDENTITIES; by++) l->samples[l->n_samples++] = learnt_sample_empty(kinds[by]);
    }
    for (enum identity by = 0; by < N_IDENTITIES; by++) learnt_passes_sample(l, by)->head.kind = kinds[by];
    return ST_OK;
}

/* ---- comparing ---- */

/* Lists the distinct hashes of the pass, and measures the share of them that it has more than
 * once. */
static enum status list_own_rows(struct pass_rows *s, const uint64_t *hashes, size_t n, struct error *err)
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

/* Looks up each distinct sampled row of the pass among the fingerprints of the learnt rows. */
static void find_own_rows(struct pass_rows *s, float rate)
{
    const struct learnt_sample *known = s->learnt;
    for (size_t i = 0; i < known->n; i++) {
        if (!fingerprint_is_sampled(known->v[i], rate)) continue;
        uint32_t code = key_set_find(&s->own, known->v[i]);
        if (code != SET_NONE && known->origins[i].rate > s->own_rows[code].known.rate)
            s->own_rows[code].known = known->origins[i];
    }
}

/* `copied` is the share of a pass's rows that equal another row of the same pass by chance. About twice that share
 * will then equal a row of another pass of the same size. Returns the probability that a row matches in this way, or
 * in an independent way that has the probability `chance`. */
double learnt_passes_add_chance(double chance, double copied)
{
    return 1 - (1 - chance) * (1 - copied) * (1 - copied);
}

/* Whether a pass counts as delivered twice, given that `share` of its `compared` rows match learnt ones. The share
 * must be far above the estimated rate of chance matches. That rate is roughly tripled for the test, because a
 * change in the mix of traffic can raise it so much. The higher the rate, the closer to 1 the share must be. */
static bool exceeds_chance(const struct pass_rows *s, double share, double compared)
{
    double fresh = 1 - fmax(s->learnt->head.chance, learnt_passes_add_chance(0, s->copied));
    fresh = fresh * fresh * fresh - 0.02 - 2 / (double)s->own.n;
    if (!(fresh > 0)) return false;
    bool is_nearly_complete = 1 - share <= (1 - LEAST_SHARE) * fresh * fresh;
    return is_nearly_complete && compared * share_divergence(share, 1 - fresh) >= LEAST_EVIDENCE;
}

/* Returns the largest share of a pass's rows that can match learnt rows by chance, in a log with times. In such a
 * log, two different examples match only if their times are equal too, as when the times are mere dates. So the rate
 * of chance matches changes slowly, and is at most about twice its last estimate. A larger share means that rows
 * were delivered twice. */
static double most_by_chance(const struct pass_rows *s)
{
    return 2 * learnt_passes_add_chance(s->learnt->head.chance, s->copied) + 0.02;
}

/* Estimates the share of the pass's rows that were learnt before. This pass is sampled at `rate`. If an earlier pass
 * is sampled more thinly, each match with it is weighted up accordingly. `is_unlikely` says that other evidence
 * rules out chance matches. Then even a pass of only a few rows counts as a repeat if all of them match. */
static struct pass_overlap weigh_matches(struct pass_rows *s, float rate, bool is_unlikely)
{
    struct pass_overlap o = {.first = UINT64_MAX};
    double sum = 0, squares = 0;
    for (size_t i = 0; i < s->own.n; i++) {
        const struct row_origin *r = &s->own_rows[i].known;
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
    if ((is_unlikely && are_all_known) || exceeds_chance(s, share, matches / share)) o.share = share;
    o.is_certain = o.share > 0 && share >= 0.9 - 2 / sqrt(matches);
    s->found = share * matches / (matches + 2);
    if (matches >= LEAST_MATCHES && share > 2 * most_by_chance(s)) o.minor = share;
    return o;
}

/* Whether a pass has enough distinct rows for its checksum to count. With a handful of possible rows, two passes may
 * be equal by chance. */
static bool is_distinctive(const struct pass_search *p, const struct census *c)
{
    size_t n = p->rows[BY_FEATURES].own.n;
    return n >= 32 || (n >= 4 && 2 * n > c->rows);
}

/* Whether the estimate `o` shows a larger learnt share of the pass than `best`. Shares that are too small to count
 * as a repeat (`minor`) are compared only if `best` shows no repeat. */
static bool is_larger(struct pass_overlap o, struct pass_overlap best)
{
    return o.share > best.share || (best.share == 0 && o.minor > best.minor);
}

/* The pass's rows are looked up twice, by fingerprints of their features and of their main ids (enum identity), and
 * the larger learnt share counts. If an earlier pass has the same checksum, this one is an exact repeat, whatever
 * the samples say. */
enum status learnt_find_pass(struct learnt *l, const struct census *c, struct pass_search *p, struct error *err)
{
    struct pass_overlap *out = &p->overlap;
    *out = (struct pass_overlap){0};
    for (enum identity by = 0; by < N_IDENTITIES; by++) {
        p->rows[by].learnt = learnt_passes_sample(l, by);
        TRY(list_own_rows(&p->rows[by], c->hashes[by], c->n[by], err));
        find_own_rows(&p->rows[by], c->rate);
        bool continues_repeat = p->continues && l->passes->was_repeat;
        bool is_rarely_chance = has_times(l) && learnt_passes_sample(l, by)->head.chance < 0.01;
        bool is_unlikely = continues_repeat || is_rarely_chance;
        struct pass_overlap o = weigh_matches(&p->rows[by], c->rate, is_unlikely);
        /* In a log with times, matching rows have equal times too, so they are certainly the same examples. Without
         * times, a small share of matches (`minor`) is no evidence, and is not reported. */
        o.is_certain |= o.share > 0 && has_times(l);
        if (!has_times(l)) o.minor = 0;
        if (is_larger(o, *out)) *out = o;
    }
    for (size_t i = 0; i < l->passes->n && i < LEARNT_MOST_PASSES; i++) {
        const struct learnt_pass *then = &l->passes->v[i];
        if (then->checksum == c->checksum && is_distinctive(p, c))
            *out = (struct pass_overlap){
                .same = true, .share = 1, .is_certain = true, .first = then->pass, .last = then->pass};
    }
    l->passes->was_repeat = out->is_certain;
    return ST_OK;
}

static bool has_rows_of(const struct learnt *l, const struct learnt_split *now, const struct file_entry *f)
{
    for (const struct learnt_file *e = l->files; e < l->files + l->n_earlier; e++) {
        if (e->is_void || !e->hash || e->hash != f->hash || e->bytes != f->bytes) continue;
        if (f->first_row < e->first_row || f->first_row + f->rows > e->end_row) continue;
        const struct learnt_split *then = &l->splits[e->split];
        if (then->command == now->command && (!*then->where || !strcmp(then->where, now->where))) return true;
    }
    return false;
}

bool learnt_has_files(const struct learnt *l, const struct settings *s, struct file_entries files)
{
    const struct learnt_split now = learnt_split_of(s, &s->data.train);
    for (size_t i = 0; i < files.n; i++)
        if (files.v[i].rows && !has_rows_of(l, &now, &files.v[i])) return false;
    return files.n > 0;
}

/* ---- remembering ---- */

/* Lowers the sampling rates to make room for `more` learnt rows, and drops the fingerprints that are no longer
 * sampled. */
static void thin_hashes(struct learnt_sample *s, double more)
{
    size_t kept = 0;
    double lasting = LASTING_HASHES / s->head.rows_of_passes;
    for (size_t i = 0; i < s->n; i++) {
        struct row_origin r = s->origins[i];
        double recent = 1 / (1 / (double)r.rate + more / RECENT_HASHES);
        r.rate = fminf(r.rate, (float)fmax(lasting, recent));
        if (r.rate < s->head.rate) s->head.rate = r.rate;
        s->v[kept] = s->v[i];
        s->origins[kept] = r;
        kept += fingerprint_is_sampled(s->v[i], r.rate);
    }
    s->n = kept;
}

enum status learnt_passes_add_hashes(struct learnt_sample *s, uint64_t pass, const uint64_t *hashes, size_t n,
                                     float rate, struct error *err)
{
    const struct row_origin origin = {rate, (uint32_t)pass};
    if (!n) return ST_OK;
    double rows = (double)n / (double)rate;
    s->head.rows_of_passes += rows;
    s->head.rate = fminf(s->head.rate, rate);
    thin_hashes(s, rows);
    for (size_t i = 0; i < n; i++) TRY(learnt_sample_append(s, &hashes[i], &origin, 1, err));
    return ST_OK;
}

void learnt_passes_add_checksum(struct learnt_passes *to, uint64_t pass, uint64_t checksum)
{
    to->v[to->n++ % LEARNT_MOST_PASSES] = (struct learnt_pass){pass, checksum};
}

enum status learnt_add_found(struct learnt *l, uint64_t pass, const struct census *c, const double times[2],
                             const struct pass_search *p, struct error *err)
{
    learnt_passes_add_checksum(l->passes, pass, c->checksum);
    /* This pass is being learnt, so its matches with earlier rows are taken for coincidences, and update the
     * estimated rate of chance matches. That holds even if it looked like a repeat and the user accepted it. Only
     * the matches of a proven duplicate (is_copy) are left out. */
    bool is_copy = p->overlap.same || (p->overlap.is_certain && has_times(l));
    for (const struct pass_rows *s = p->rows; s < p->rows + N_IDENTITIES; s++) {
        struct learnt_sample_head *h = &s->learnt->head;
        double found = has_times(l) ? fmin(s->found, most_by_chance(s)) : s->found;
        /* Lets the estimated rate of chance matches fall by at most 1 % per pass. The true rate may differ between
         * the partitions of a log, and if the estimate fell quickly, the next partition with a high rate would look
         * like a repeat. */
        h->chance = fmax(0.99 * h->chance, learnt_passes_add_chance(is_copy ? 0 : found, s->copied));
        h->first = fmin(h->first, times[0]);
        h->last = h->usual_last = fmax(h->last, times[1]);
        TRY(learnt_passes_add_hashes(s->learnt, pass, s->own.keys, s->own.n, c->rate, err));
    }
    return ST_OK;
}
