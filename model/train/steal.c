/* Work stealing within a phase (steal.h). */
#include "model/train/steal.h"

#include <assert.h>

#include "common/base/smaller.h"

/* Limits how many neighbours a thread steals from, since looking at another thread's range costs a cache miss. */
enum { MAX_VICTIMS = 4 };

void steal_init(struct steal *s, size_t n_threads, bool steals, struct arena *arena)
{
    s->n_threads = n_threads;
    s->victims = steals ? smaller(n_threads - 1, MAX_VICTIMS) : 0;
    ARENA_ARRAY(arena, s->ranges, n_threads);
}

/* Returns how many units of work a thread takes next. Half of what is left stays for whoever is free first. */
static size_t piece_size(const struct steal *s, struct steal_job job, size_t left)
{
    if (s->n_threads == 1 || left < 2 * job.grain) return smaller(left, job.most);
    return smaller(left / 2, job.most) / job.grain * job.grain;
}

static bool take(const struct steal *s, size_t owner, bool from_front, struct steal_job job, struct range *piece)
{
    const struct range all = partition_part(job.units, owner, s->n_threads);
    _Atomic uint64_t *taken = &s->ranges[owner].taken;
    uint64_t seen = atomic_load(taken), n;
    do {
        *piece = (struct range){all.first + (seen & UINT32_MAX), all.end - (seen >> 32)};
        n = piece_size(s, job, piece->end - piece->first);
        if (n == 0) return false;
    } while (!atomic_compare_exchange_weak(taken, &seen, seen + (from_front ? n : n << 32)));
    if (from_front)
        piece->end = piece->first + n;
    else
        piece->first = piece->end - n;
    return true;
}

bool steal_next(const struct steal *s, size_t thread, struct steal_job job, struct range *piece)
{
    assert(job.units <= UINT32_MAX && job.grain > 0 && job.grain <= job.most);
    for (size_t i = 0; i <= s->victims; i++)
        if (take(s, (thread + i) % s->n_threads, i == 0, job, piece)) return true;
    return false;
}

void steal_reset(const struct steal *s, size_t thread)
{
    atomic_store_explicit(&s->ranges[thread].taken, 0, memory_order_relaxed);
}
