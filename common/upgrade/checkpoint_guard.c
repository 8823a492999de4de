#include "common/upgrade/checkpoint_guard.h"

#include <math.h>
#include <string.h>

/* Reads a guard's state of format version 1. For each of 2,048 passes, it has the 64 smallest hashes of the rows'
 * features. */
static enum status unpack_version_1(struct learnt *l, struct unpacker *u, struct error *err)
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

enum status upgrade_guard_passes(struct learnt *l, uint64_t version, struct unpacker *u, void *ids, size_t ids_bytes,
                                 struct error *err)
{
    if (version == 1) TRY(unpack_version_1(l, u, err));
    const void *passes = version > 1 ? unpack(u, 1, sizeof *l->passes) : NULL;
    if (passes) memcpy(l->passes, passes, sizeof *l->passes);
    const void *stored_ids = unpack(u, 1, ids_bytes);
    if (stored_ids) memcpy(ids, stored_ids, ids_bytes);
    for (enum identity by = 0; version > 1 && by < N_IDENTITIES; by++)
        TRY(unpack_rows(learnt_passes_sample(l, by), u, err));
    return ST_OK;
}

void upgrade_guard_periods(struct periods *p, uint64_t version, struct unpacker *u)
{
    size_t bytes = version > 2 ? sizeof *p : offsetof(struct periods, begun);
    const void *stored = unpack(u, 1, bytes);
    if (stored) memcpy(p, stored, bytes);
    if (version != 2) return;
    for (size_t i = 0; i < PERIODS_KEPT; i++) p->begun[i] = isnan(p->v[i].earliest) ? p->written : p->v[i].earliest;
}

void upgrade_guard_baseline(struct baseline *base, struct unpacker *u)
{
    enum { RING = 64 };
    const uint64_t *ring = unpack(u, RING, sizeof *ring), end = base->turn;
    for (uint64_t turn = end > RING ? end - RING : 0; ring && turn < end; turn++) {
        baseline_add_aside(base, (struct aside_pass){ring[turn % RING], turn, turn});
        base->turn = turn;
    }
}
