#include "worker/upgrade/guard.h"

#include <math.h>
#include <string.h>

#include "data/prepared/learnt/passes.h"

/* Reads a guard's state of format 1. For each of 2,048 passes, it has the 64 smallest hashes of the rows'
 * features. */
static enum status unpack_format_1(struct learnt *l, struct unpacker *u, struct error *err)
{
    enum { PASSES = 2048, HASHES = 64 };
    struct learnt_sample *s = learnt_passes_sample(l, BY_FEATURES);
    uint64_t n = unpack_u64(u);
    const struct {
        uint64_t pass, checksum;
        float copied;
        uint32_t n;
        uint64_t hashes[HASHES];
    } *passes = unpack(u, PASSES, sizeof *passes), *p;
    for (uint64_t i = n > PASSES ? n - PASSES : 0; i < n && !u->bad; i++) {
        p = &passes[i % PASSES];
        bool whole = p->n < HASHES;
        float rate = whole ? 1 : (float)((double)p->hashes[HASHES - 1] * 0x1p-64);
        learnt_passes_add_checksum(l->passes, p->pass, p->checksum);
        s->head.chance = learnt_passes_add_chance(s->head.chance, (double)p->copied);
        TRY(learnt_passes_add_hashes(s, p->pass, p->hashes, whole ? p->n : HASHES - 1, rate, err));
    }
    return ST_OK;
}

static enum status unpack_rows(struct learnt_sample *s, struct unpacker *u, struct error *err)
{
    const double *numbers = unpack(u, 2, sizeof *numbers);
    uint64_t n = unpack_u64(u);
    const struct {
        uint64_t hash;
        struct row_origin origin;
    } *rows = unpack(u, n, sizeof *rows);
    if (u->bad) return ST_OK;
    s->head.rows_of_passes = numbers[0];
    s->head.chance = numbers[1];
    for (size_t i = 0; i < n; i++) {
        s->head.rate = fminf(s->head.rate, rows[i].origin.rate);
        TRY(learnt_sample_append(s, &rows[i].hash, &rows[i].origin, 1, err));
    }
    return ST_OK;
}

/* The table of known ids lies in the middle of the record of the learnt passes. */
static enum status unpack_passes(struct learnt *l, struct known_ids *ids, uint64_t format, struct unpacker *u,
                                 struct error *err)
{
    if (format == 1) TRY(unpack_format_1(l, u, err));
    const void *passes = format > 1 ? unpack(u, 1, sizeof *l->passes) : NULL;
    if (passes) memcpy(l->passes, passes, sizeof *l->passes);
    const void *tags = unpack(u, 1, sizeof ids->tags);
    if (tags) memcpy(ids->tags, tags, sizeof ids->tags);
    ids->has_passes = l->passes->n > 0;
    for (enum identity by = 0; format > 1 && by < N_IDENTITIES; by++)
        TRY(unpack_rows(learnt_passes_sample(l, by), u, err));
    return ST_OK;
}

/* In format 1 each pass was a period of its own. It stored the last 64 passes, whether set aside or learnt, and all
 * are added as set aside. The learnt ones do no harm: the guard only lets passes be learnt that belong to a series of
 * set-aside passes, and they belong to none. */
static enum status unpack_baseline_1(struct baseline *base, struct unpacker *u, struct error *err)
{
    enum { RING = 64 };
    const uint64_t end = unpack_u64(u), *ring = unpack(u, RING, sizeof *ring);
    for (uint64_t turn = end > RING ? end - RING : 0; ring && turn < end; turn++) {
        baseline_add_aside(base, (struct aside_pass){ring[turn % RING], turn, turn});
        base->turn = turn;
    }
    return baseline_unpack_tracks(base, u, err);
}

/* Format 2 lacks the fields from `begun` on. */
static void unpack_periods_2(struct periods *p, struct unpacker *u)
{
    const void *stored = unpack(u, 1, offsetof(struct periods, begun));
    if (stored) memcpy(p, stored, offsetof(struct periods, begun));
    for (size_t i = 0; i < PERIODS_KEPT; i++) p->begun[i] = isnan(p->v[i].earliest) ? p->written : p->v[i].earliest;
}

enum status upgrade_guard_statistics(struct guard *g, uint64_t format, struct unpacker *u, struct error *err)
{
    TRY(unpack_passes(g->spec.session->learnt, profile_known_ids(g->profile), format, u, err));
    if (format == 1) return unpack_baseline_1(&g->baseline, u, err);
    TRY(baseline_unpack(&g->baseline, u, err));
    if (format == 2)
        unpack_periods_2(&g->periods, u);
    else
        guard_unpack_periods_and_demand(g, u);
    return ST_OK;
}
