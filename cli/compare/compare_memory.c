#include "cli/compare/compare_memory.h"

/* Returns the bytes available to all runs. Other programs may have taken memory since the start. */
static uint64_t available(const struct runs_memory *m)
{
    const uint64_t now = m->free + m->working + m->paused;
    return now < m->at_start ? now : m->at_start;
}

/* A quarter of the available memory is left for the page cache, and for the runs' growth between two measurements. */
uint64_t runs_memory_limit(const struct runs_memory *m)
{
    if (m->at_start == 0) return UINT64_MAX;
    const uint64_t all = available(m) / 4 * 3;
    return all > m->paused ? all - m->paused : 0;
}

size_t runs_memory_jobs(const struct runs_memory *m, size_t most)
{
    const uint64_t n = m->largest ? runs_memory_limit(m) / m->largest : most;
    if (n == 0) return 1;
    return n < most ? (size_t)n : most;
}

int runs_memory_safe_ms(const struct runs_memory *m, size_t cores)
{
    enum { CORE_BYTES_PER_MS = 4 << 20, SHORTEST_MS = 10, LONGEST_MS = 1000 };
    if (m->at_start == 0) return LONGEST_MS;
    const uint64_t all = available(m), held = m->working + m->paused;
    const uint64_t ms = all > held ? (all - held) / cores / CORE_BYTES_PER_MS : 0;
    if (ms < SHORTEST_MS) return SHORTEST_MS;
    return ms < LONGEST_MS ? (int)ms : LONGEST_MS;
}
